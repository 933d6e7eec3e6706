package dev.skein.manager.volume.query;

import dev.skein.manager.node.NodeNames;
import dev.skein.manager.volume.plan.DrainMovePlanner;
import dev.skein.manager.volume.state.VolumeBackupStates;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.NodeStates;
import dev.skein.model.Times;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// Describes the problems of the cluster's volumes, and the commands that help. Each list is
/// bounded. Pure.
public record VolumeProblems(ClusterState state, Instant now) {
  private static final int SHOWN_MAX = 10;

  /// The length limit of a reason, which leaves room for the advice in a line of the doctor.
  private static final int REASON_CHARS_MAX = 500;

  private static final Duration STOPPED_LONG = Duration.ofMinutes(10);

  /// Explains the failed and overdue backups, and only counts those beyond the limit.
  public List<String> badBackups(List<VolumeBackupStates.Status> volumes) {
    var bad = volumes.stream().filter(it -> it.health().isBad()).toList();
    var texts = new ArrayList<String>();
    bad.stream().limit(SHOWN_MAX).forEach(it -> texts.add(backup(it, true)));
    if (bad.size() > SHOWN_MAX) {
      texts.add(
          "%d more have failed or are overdue. See \"skein volume ls --cluster\"."
              .formatted(bad.size() - SHOWN_MAX));
    }
    return texts;
  }

  /// Describes a failed or overdue backup.
  ///
  /// @param forAdmin adds the advice and the reason, which may quote a command's output
  public String backup(VolumeBackupStates.Status volume, boolean forAdmin) {
    var node = VolumeJobs.nodeName(state, volume.nodeId());
    var last = volume.last();
    var text =
        "The backup of volume %s on node %s %s%s. %s."
            .formatted(
                volume.volume(),
                node,
                volume.health() == VolumeBackupStates.Health.OVERDUE ? "is " : "",
                forAdmin ? cut(volume.problem()) : volume.problem().split(": ", 2)[0],
                last == null
                    ? "None has succeeded yet"
                    : "The last good one is from " + last.truncatedTo(ChronoUnit.SECONDS));
    return forAdmin ? text + " " + advice(volume, node) : text;
  }

  private String advice(VolumeBackupStates.Status volume, String node) {
    if (VolumeJobs.isLost(state, volume.nodeId())) {
      return volume.last() == null
          ? "Bring the node back."
          : "Bring the node back, or run \"skein volume restore --lost %s\".".formatted(node);
    }
    var job = VolumeJobs.of(state, volume.nodeId(), List.of(volume.volume()));
    return job == null
        ? "Make one with \"skein volume backup %s --node %s\".".formatted(volume.volume(), node)
        : "\"skein volume jobs %s\" follows the job that has the volume.".formatted(job.getId());
  }

  private static String cut(String reason) {
    return reason.length() > REASON_CHARS_MAX
        ? reason.substring(0, REASON_CHARS_MAX) + "…"
        : reason;
  }

  /// Names the volumes without a schedule, first those that have no backup at all, and then those
  /// that wait for their first scheduled backup.
  public List<String> missingBackups(List<VolumeBackupStates.Status> volumes) {
    var texts = new ArrayList<String>();
    var unscheduled =
        volumes.stream()
            .filter(it -> it.health() == VolumeBackupStates.Health.UNSCHEDULED)
            .sorted(Comparator.comparing(it -> it.last() != null))
            .toList();
    if (!unscheduled.isEmpty()) {
      texts.add(
          "none is scheduled for %s. Run %s\"skein service update --backup-schedule @daily %s\"."
              .formatted(
                  names(unscheduled),
                  state.objects(Kinds.REPOSITORY).isEmpty()
                      ? "\"skein volume repository add NAME URL --password-secret SECRET\", then "
                      : "",
                  unscheduled.getFirst().services().stream().findFirst().orElse("SERVICE")));
    }
    var waiting =
        volumes.stream()
            .filter(it -> it.health() == VolumeBackupStates.Health.OK && it.last() == null)
            .toList();
    if (!waiting.isEmpty()) {
      var first = waiting.getFirst();
      texts.add(
          "the first one is still to come for %s. %s"
              .formatted(
                  names(waiting), advice(first, VolumeJobs.nodeName(state, first.nodeId()))));
    }
    return texts;
  }

  private String names(List<VolumeBackupStates.Status> volumes) {
    var more = volumes.size() - SHOWN_MAX;
    return volumes.stream()
            .limit(SHOWN_MAX)
            .map(
                it ->
                    "%s on %s%s"
                        .formatted(
                            it.volume(),
                            VolumeJobs.nodeName(state, it.nodeId()),
                            it.last() == null ? "" : " (has an earlier backup)"))
            .collect(Collectors.joining(", "))
        + (more > 0 ? " and %d more in \"skein volume ls --cluster\"".formatted(more) : "");
  }

  /// The jobs that have kept replicas stopped for long, and the volumes that a drain can't move.
  public List<String> stuck() {
    var jobs =
        VolumeJobs.unfinished(state).stream()
            .filter(job -> job.hasStoppedAt() && !job.getUploading() && job.getClaimsCount() > 0)
            .filter(job -> now.isAfter(Times.instant(job.getStoppedAt()).plus(STOPPED_LONG)))
            .map(this::stopped);
    var drains =
        state.nodes().values().stream()
            .filter(node -> node.getSpec().getMoveVolumes() && !NodeStates.isDown(node))
            .flatMap(this::unmoved);
    return Stream.concat(jobs.limit(SHOWN_MAX), drains.limit(SHOWN_MAX)).toList();
  }

  private String stopped(VolumeJob job) {
    var undo = ", and \"skein volume cancel %s\" undoes it".formatted(job.getId());
    return "%s has kept its replicas stopped for %d min. \"skein volume jobs %s\" shows what it does%s."
        .formatted(
            VolumeJobs.describe(state, job),
            Duration.between(Times.instant(job.getStoppedAt()), now).toMinutes(),
            job.getId(),
            VolumeJobs.isBeforeSwitch(job) ? undo : "");
  }

  private Stream<String> unmoved(Node node) {
    return DrainMovePlanner.groups(state, node, now).stream()
        .mapMulti(
            (group, texts) -> {
              var obstacle = DrainMovePlanner.obstacle(state, node, group, now);
              if (obstacle != null) {
                texts.accept(
                    "the drain of node %1$s can't move volume %2$s: %3$s. Mend that and run \"skein volume move %2$s --from %1$s --to NODE\", or end the drain with \"skein node update --availability active %1$s\"."
                        .formatted(NodeNames.of(node), group.volumes().getFirst(), cut(obstacle)));
              }
            });
  }
}
