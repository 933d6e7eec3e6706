package dev.skein.manager.volume.query;

import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_FAILED_OVER;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_FREEZE_RISK;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_NODE_DOWN;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_STANDBY_BEHIND;

import dev.skein.common.time.Times;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.Problems;
import dev.skein.manager.upgrade.state.Reboots;
import dev.skein.manager.volume.plan.FailoverRules;
import dev.skein.manager.volume.state.DeletedVolumes;
import dev.skein.manager.volume.state.OwnerOutage;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.model.node.NodeStates;
import dev.skein.model.volume.StandbySettings;
import dev.skein.model.volume.StandbyText;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.StandbyStatus;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Finds the standbys that are missing or behind, and the recent failovers. Pure.
public record StandbyProblems(ClusterState state, Instant now) {
  /// How long a completed failover is listed.
  public static final Duration FAILOVER_SHOWN = Duration.ofHours(1);

  public static List<Problem> of(Observation seen) {
    var finder = new StandbyProblems(seen.state(), seen.now());
    var health = new StandbyHealth(seen.state(), seen.progress(), seen.now());
    var behind =
        seen.state().nodes().values().stream()
            .filter(node -> !NodeStates.isDown(node))
            .flatMap(node -> VolumeStandbys.wantedOn(seen.state(), node).stream())
            .flatMap(wanted -> finder.behind(wanted.group(), health, seen));
    return Stream.of(behind, finder.failovers(), finder.freezeRisks()).flatMap(it -> it).toList();
  }

  /// The standby's node and the quorum are the two that renew a lease, and here they fail together.
  private Stream<Problem> freezeRisks() {
    if (!Reboots.hasNoSpareManager(state)) {
      return Stream.empty();
    }
    return VolumeStandbys.all(state).stream()
        .filter(job -> job.hasRound() && job.getClaimsCount() > 0)
        .filter(job ->
            state.managers().stream().anyMatch(it -> it.getId().equals(job.getTargetNodeId())))
        .map(this::freezeRisk);
  }

  private Problem freezeRisk(VolumeJob standby) {
    var owner = VolumeJobs.nodeName(state, standby.getSourceNodeId());
    var service = standby.getClaims(0).getService();
    var cause =
        "If node %s fails, service %s is frozen on node %s, because %1$s holds its standby and the quorum can't spare %1$s."
            .formatted(VolumeJobs.nodeName(state, standby.getTargetNodeId()), service, owner);
    var repair =
        "Have three managers. The third can be a small machine as a witness: run \"skein node"
            + " update --availability drain --label-add skein.witness=true NODE\" and \"skein node"
            + " promote NODE\".";
    var name = owner + "/" + standby.getVolumes(0);
    return Problems.degraded(PROBLEM_TYPE_FREEZE_RISK, "volume", name, cause, repair)
        .setService(service)
        .build();
  }

  /// Makes at most one problem for a group, since its volumes share their standby.
  private Stream<Problem> behind(VolumeGroup group, StandbyHealth health, Observation seen) {
    for (var volume : group.volumes()) {
      var status = health.of(group, volume);
      if (status.getProblem().isEmpty()) {
        continue;
      }
      var job = state.objects(Kinds.VOLUME_JOB).get(status.getJobId());
      var isLost = job != null && VolumeJobs.isLost(state, job.getTargetNodeId());
      // Rounds go on without a leader, so a new one judges only after the node has reported.
      if (job == null || isLost || seen.stats().containsKey(job.getTargetNodeId())) {
        var cause = isLost ? Problems.id(PROBLEM_TYPE_NODE_DOWN, status.getNode()) : "";
        return Stream.of(behind(group, volume, status, isLost).setCausedBy(cause).build());
      }
    }
    return Stream.empty();
  }

  private Problem.Builder behind(
      VolumeGroup group, String volume, StandbyStatus status, boolean isLost) {
    var service = group.claims().getFirst().getService();
    var has =
        status.hasRound()
            ? "a standby on node %s that is %s old"
                .formatted(status.getNode(), StandbyText.time(Times.duration(status.getAge())))
            : "no standby";
    var owner = VolumeJobs.nodeName(state, group.nodeId());
    var cause =
        "Volume %s on node %s has %s: %s.".formatted(volume, owner, has, status.getProblem());
    var repair =
        status.getJobId().isEmpty() || isLost
            ? "Make sure that another node can run the service, or run \"skein service update --standby=false %s\"."
                .formatted(service)
            : "Fix that, and watch \"skein volume jobs %s\". If rounds need longer, raise --standby-freeze-limit or --standby-every of service %s."
                .formatted(status.getJobId(), service);
    return Problems.degraded(
            PROBLEM_TYPE_STANDBY_BEHIND, "volume", owner + "/" + volume, cause, repair)
        .setService(service);
  }

  /// The latest come first, because an id keeps its first problem.
  private Stream<Problem> failovers() {
    return state.objects(Kinds.VOLUME_JOB).values().stream()
        .filter(StandbySettings::isFailover)
        .filter(job -> job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_DONE)
        .filter(job -> now.isBefore(Times.instant(job.getPhaseSince()).plus(FAILOVER_SHOWN)))
        .filter(job -> !isObsolete(job))
        .sorted(VolumeJobs.BY_AGE.reversed())
        .map(this::failedOver);
  }

  /// Whether the failover's services are gone, and its volumes deleted. A new service of the same
  /// name has new volumes of the same names, so it ends the problem too.
  private boolean isObsolete(VolumeJob failover) {
    var services =
        failover.getClaimsList().stream()
            .flatMap(claim -> Stream.ofNullable(state.serviceByName(claim.getService())))
            .toList();
    if (!services.isEmpty()) {
      return services.stream()
          .allMatch(it -> Times.compare(it.getCreatedAt(), failover.getPhaseSince()) > 0);
    }
    // The lost node still lists its outdated copy. The others count with their last report, so that
    // the problem does not return when one of them fails.
    return state.nodes().values().stream()
        .filter(node -> !node.getId().equals(failover.getSourceNodeId()))
        .noneMatch(node ->
            failover.getVolumesList().stream().anyMatch(it -> DeletedVolumes.isListed(node, it)));
  }

  private Problem failedOver(VolumeJob job) {
    var owner = VolumeJobs.nodeName(state, job.getSourceNodeId());
    var volume = job.getVolumes(0);
    var cause =
        (job.getVolumesCount() == 1
                ? "Volume %s has failed over from node %s to node %s, and lacks %s."
                : "The volumes %s have failed over from node %s to node %s, and lack %s.")
            .formatted(
                String.join(", ", job.getVolumesList()),
                owner,
                VolumeJobs.nodeName(state, job.getTargetNodeId()),
                StandbyText.loss(job, owner));
    var repair = StandbyText.rescue(job, owner);
    return Problems.degraded(
            PROBLEM_TYPE_FAILED_OVER, "volume", owner + "/" + volume, cause, repair)
        .setService(job.getClaimsCount() == 0 ? "" : job.getClaims(0).getService())
        .setSince(job.getPhaseSince())
        .build();
  }

  /// Says why a task that waits for a lost node does not start on its standby, and what a user can
  /// do. Returns null if the task has no such standby, or the leader fails over.
  public @Nullable String advice(Task task) {
    for (var job : VolumeStandbys.all(state)) {
      var owner = job.getSourceNodeId();
      if (OwnerOutage.of(state, owner) != null && VolumeJobs.concerns(state, job, task)) {
        var group = VolumeGroup.of(state, owner, job.getVolumesList());
        if (group.tasks().contains(task)) {
          return advice(group, job.getVolumes(0));
        }
      }
    }
    return null;
  }

  private @Nullable String advice(VolumeGroup group, String volume) {
    var reason = FailoverRules.whyNotAutomatic(state, group.nodeId(), volume, now);
    if (reason == null) {
      return null;
    }
    var standby = new StandbyHealth(state, Map::of, now).of(group, volume);
    var byHand =
        ", or run \"skein volume failover %s\" to take the standby on node %s, which is %s old"
            .formatted(
                volume, standby.getNode(), StandbyText.time(Times.duration(standby.getAge())));
    return "The leader does not fail over: %s. Bring node %s back%s."
        .formatted(
            reason,
            VolumeJobs.nodeName(state, group.nodeId()),
            standby.getCanFailOver() ? byHand : "");
  }
}
