package dev.skein.manager.volume.query;

import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_BACKUP_FAILED;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_BACKUP_MISSING;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_NODE_DOWN;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_REPOSITORY_FAILING;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_VOLUME_JOB_STUCK;

import dev.skein.common.time.Times;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.Problems;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.plan.DrainMovePlanner;
import dev.skein.manager.volume.state.OutsideMount;
import dev.skein.manager.volume.state.RepositoryHealth;
import dev.skein.manager.volume.state.VolumeBackupStates;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.cluster.ClusterCopy;
import dev.skein.model.node.NodeStates;
import dev.skein.model.service.Defaults;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.TreeMap;
import java.util.function.BiFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// Finds the problems of volumes, of their backups and of repositories. Pure.
public record VolumeProblems(ClusterState state, Instant now) {
  private static final int SHOWN_MAX = 10;

  private static final Duration STOPPED_LONG = Duration.ofMinutes(10);

  /// The owner of a new service has this long to set up its backups.
  private static final Duration UNPROTECTED_MAX = Duration.ofHours(1);

  public static List<Problem> of(Observation seen) {
    var finder = new VolumeProblems(seen.state(), seen.now());
    if (ClusterCopy.is(seen.state().cluster())) {
      // A copy makes no backups, and would refuse the advice.
      return finder.stuck().toList();
    }
    var volumes = new VolumeBackupStates(seen.state(), seen.now()).all();
    return Stream.of(
            byService(volumes.stream().filter(it -> it.health().isBad()), finder::failed),
            byService(volumes.stream().filter(finder::isUnprotected), finder::missing),
            finder.missingOutside(volumes),
            finder.repositories(),
            finder.stuck())
        .flatMap(problems -> problems)
        .toList();
  }

  /// Makes one problem for each service, however many of its volumes have it. The services that
  /// share a volume share the cause.
  private static Stream<Problem> byService(
      Stream<VolumeBackupStates.Status> volumes,
      BiFunction<String, List<VolumeBackupStates.Status>, Problem.Builder> describer) {
    var byService = new TreeMap<String, List<VolumeBackupStates.Status>>();
    volumes.forEach(volume ->
        volume
            .services()
            .forEach(name -> byService.computeIfAbsent(name, _ -> new ArrayList<>()).add(volume)));
    return byService.entrySet().stream()
        .map(each -> {
          var problem = describer.apply(each.getKey(), each.getValue());
          var first = each.getValue().getFirst().services().getFirst();
          if (!first.equals(each.getKey())) {
            problem.setCausedBy(Problems.id(problem.getType(), first));
          }
          return problem.setService(each.getKey()).build();
        });
  }

  private Problem.Builder failed(String service, List<VolumeBackupStates.Status> volumes) {
    var volume = volumes.getFirst();
    var node = VolumeJobs.nodeName(state, volume.nodeId());
    var last = volume.last();
    var cause =
        "The backup of volume %s on node %s %s%s."
            .formatted(
                volume.volume(),
                node,
                volume.health() == VolumeBackupStates.Health.OVERDUE ? "is " : "",
                volume.problem());
    var repair =
        "%s. %s%s"
            .formatted(
                last == null
                    ? "None has succeeded yet"
                    : "The last good one is from " + last.truncatedTo(ChronoUnit.SECONDS),
                advice(volume, node),
                volumes.size() == 1
                    ? ""
                    : " %d more have failed or are overdue. See \"skein volume ls --cluster\"."
                        .formatted(volumes.size() - 1));
    var isLost = volumes.stream().allMatch(it -> VolumeJobs.isLost(state, it.nodeId()));
    return Problems.degraded(PROBLEM_TYPE_BACKUP_FAILED, "service", service, cause, repair)
        .setCausedBy(isLost ? Problems.id(PROBLEM_TYPE_NODE_DOWN, node) : "");
  }

  /// Whether the volume has data, no backup and no schedule.
  private boolean isUnprotected(VolumeBackupStates.Status volume) {
    var node = state.node(volume.nodeId());
    return volume.health() == VolumeBackupStates.Health.UNSCHEDULED
        && volume.last() == null
        && node != null
        && node.getDescription().getVolumes().getWithDataList().contains(volume.volume())
        && volume.services().stream()
            .flatMap(name -> Stream.ofNullable(state.serviceByName(name)))
            .anyMatch(it -> now.isAfter(Times.instant(it.getCreatedAt()).plus(UNPROTECTED_MAX)));
  }

  private Problem.Builder missing(String service, List<VolumeBackupStates.Status> volumes) {
    var outside = uncovered(service);
    var places =
        Stream.concat(
                Stream.of(names(volumes)).filter(_ -> !volumes.isEmpty()),
                outside.stream().map(OutsideMount::describe))
            .collect(Collectors.joining(", "));
    var cause = "Service %s has data without a backup, in %s.".formatted(service, places);
    var repair =
        "%s If the data is only a cache, run \"skein alert mute %s\"."
            .formatted(scheduling(service), Problems.id(PROBLEM_TYPE_BACKUP_MISSING, service));
    return Problems.degraded(PROBLEM_TYPE_BACKUP_MISSING, "service", service, cause, repair);
  }

  /// Finds the services that have no such problem for their volumes, but for other mounts.
  private Stream<Problem> missingOutside(List<VolumeBackupStates.Status> volumes) {
    var named =
        volumes.stream().filter(this::isUnprotected).flatMap(it -> it.services().stream()).toList();
    return state.services().values().stream()
        .filter(it -> now.isAfter(Times.instant(it.getCreatedAt()).plus(UNPROTECTED_MAX)))
        .map(service -> service.getSpec().getName())
        .filter(name -> !uncovered(name).isEmpty() && !named.contains(name))
        .map(name -> missing(name, List.of()).setService(name).build());
  }

  /// Returns the binds and volumes with driver options of a running service that no schedule
  /// covers.
  private List<OutsideMount> uncovered(String name) {
    var service = state.serviceByName(name);
    if (service == null
        || service.getSpec().getTaskTemplate().getContainerSpec().getMountsCount() == 0
        || !Defaults.isReplicated(service.getSpec())
        || state.tasksOfService(service.getId()).stream().noneMatch(TaskStates::isRunning)) {
      return List.of();
    }
    return OutsideMount.of(service.getSpec()).stream()
        .filter(mount ->
            !OutsideMount.isExcluded(service.getSpec(), mount.target()) && !isCovered(mount))
        .toList();
  }

  /// One of the services that share the files is enough.
  private boolean isCovered(OutsideMount mount) {
    return state.services().values().stream()
        .filter(service -> !service.getSpec().getVolumeBackup().getSchedule().isEmpty())
        .flatMap(service -> OutsideMount.included(service.getSpec()).stream())
        .anyMatch(other -> other.describe().equals(mount.describe()));
  }

  private String scheduling(String name) {
    var service = state.serviceByName(name);
    var flags = new ArrayList<String>();
    if (service == null || VolumeBackupStates.cron(service) == null) {
      flags.add("--backup-schedule @daily");
    }
    var spec = service == null ? ServiceSpec.getDefaultInstance() : service.getSpec();
    // A new schedule is refused unless it also excludes what other services back up.
    OutsideMount.of(spec).stream()
        .filter(mount -> !OutsideMount.isIncluded(spec, mount.target()))
        .filter(mount -> !OutsideMount.isExcluded(spec, mount.target()))
        .map(mount ->
            "--backup-%s-add %s"
                .formatted(isCovered(mount) ? "exclude" : "include", mount.target()))
        .forEach(flags::add);
    return "Run %s\"skein service update %s %s\"%s."
        .formatted(
            state.objects(Kinds.REPOSITORY).isEmpty()
                ? "\"skein volume repository add NAME URL --password-secret SECRET\", then "
                : "",
            String.join(" ", flags),
            name,
            service != null && Stacks.isInProject(state, service) && !spec.hasVolumeBackup()
                ? ", or cover the whole stack with a schedule in its file's top-level"
                    + " x-skein.backup"
                : "");
  }

  private Stream<Problem> repositories() {
    return RepositoryHealth.all(state, now).stream()
        .filter(it -> it.health().isBad())
        .map(it ->
            Problems.degraded(
                    PROBLEM_TYPE_REPOSITORY_FAILING,
                    "repository",
                    it.name(),
                    it.cause(),
                    it.repair())
                .build());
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

  /// Names the volumes without a schedule, first those that have no backup at all, and then those
  /// that wait for their first scheduled backup.
  public List<String> missingBackups(List<VolumeBackupStates.Status> volumes) {
    if (ClusterCopy.is(state.cluster())) {
      return List.of("a copy of a cluster makes none");
    }
    var texts = new ArrayList<String>();
    var unscheduled =
        volumes.stream()
            .filter(it -> it.health() == VolumeBackupStates.Health.UNSCHEDULED)
            .sorted(Comparator.comparing(it -> it.last() != null))
            .toList();
    if (!unscheduled.isEmpty()) {
      texts.add(
          "none is scheduled for %s. %s"
              .formatted(
                  names(unscheduled),
                  scheduling(
                      unscheduled.getFirst().services().stream().findFirst().orElse("SERVICE"))));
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
            .map(it ->
                "%s on %s%s"
                    .formatted(
                        it.volume(),
                        VolumeJobs.nodeName(state, it.nodeId()),
                        it.last() == null ? "" : " (has an earlier backup)"))
            .collect(Collectors.joining(", "))
        + (more > 0 ? " and %d more in \"skein volume ls --cluster\"".formatted(more) : "");
  }

  /// The jobs that have kept replicas stopped for long, and the volumes that a drain can't move.
  private Stream<Problem> stuck() {
    var jobs =
        VolumeJobs.unfinished(state).stream()
            .filter(job -> job.hasStoppedAt() && !job.getUploading() && job.getClaimsCount() > 0)
            .filter(job -> now.isAfter(Times.instant(job.getStoppedAt()).plus(STOPPED_LONG)))
            .map(this::stopped);
    var drains =
        state.nodes().values().stream()
            .filter(node -> node.hasDrainStartedAt() && !NodeStates.isDown(node))
            .flatMap(this::unmoved);
    return Stream.concat(jobs, drains);
  }

  private Problem stopped(VolumeJob job) {
    var undo = ", and \"skein volume cancel %s\" undoes it".formatted(job.getId());
    var cause =
        "Replicas have been stopped since %s for %s."
            .formatted(
                Times.instant(job.getStoppedAt()).truncatedTo(ChronoUnit.SECONDS),
                VolumeJobs.describe(state, job));
    var repair =
        "\"skein volume jobs %s\" shows what it does%s."
            .formatted(job.getId(), VolumeJobs.isBeforeSwitch(job) ? undo : "");
    var problem =
        Problems.degraded(PROBLEM_TYPE_VOLUME_JOB_STUCK, "volume", job.getId(), cause, repair);
    Stream.of(job.getSourceNodeId(), job.getTargetNodeId())
        .filter(id -> !id.isEmpty() && VolumeJobs.isLost(state, id))
        .map(id -> Problems.id(PROBLEM_TYPE_NODE_DOWN, VolumeJobs.nodeName(state, id)))
        .forEach(problem::setCausedBy);
    return problem.build();
  }

  private Stream<Problem> unmoved(Node node) {
    var name = NodeNames.of(node);
    return DrainMovePlanner.moving(state, node, now).stream()
        .mapMulti((group, problems) -> {
          var obstacle = DrainMovePlanner.obstacle(state, node, group, now);
          var volume = group.volumes().getFirst();
          if (obstacle != null) {
            problems.accept(
                Problems.degraded(
                        PROBLEM_TYPE_VOLUME_JOB_STUCK,
                        "volume",
                        name + "/" + volume,
                        "The drain of node %s can't move volume %s: %s."
                            .formatted(name, volume, obstacle),
                        "Fix that and run \"skein volume move %2$s --from %1$s --to NODE\", or end the drain with \"skein node update --availability active %1$s\"."
                            .formatted(name, volume))
                    .build());
          }
        });
  }
}
