package dev.skein.manager.volume.state;

import com.google.protobuf.Timestamp;
import dev.skein.common.time.Times;
import dev.skein.manager.service.cron.CronSchedule;
import dev.skein.model.volume.BackupSettings;
import dev.skein.proto.v1.Schedule;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Says when volumes were backed up, and whether their backups need attention. A volume's history
/// is that of its replicas, so it follows a move. Made for one state and one time; pure.
public final class VolumeBackupStates {
  /// A backup is overdue after one more interval of its schedule, within these bounds.
  private static final Duration GRACE_MIN = Duration.ofMinutes(1);

  private static final Duration GRACE_MAX = Duration.ofHours(1);

  /// A time further ahead comes from a wrong clock, and must not suspend backups.
  private static final Duration AHEAD_MAX = Duration.ofMinutes(1);

  /// How long a failed manual backup is reported, if no service has a setting for the volume.
  private static final Duration FAILURE_BY_HAND = Duration.ofDays(1);

  private static final List<Duration> RETRY_PAUSES =
      List.of(
          Duration.ofMinutes(2), Duration.ofMinutes(10), Duration.ofHours(1), Duration.ofHours(4));

  /// The health of a volume's backups.
  public enum Health {
    OK,
    UNSCHEDULED,
    OVERDUE,
    FAILED;

    public boolean isBad() {
      return this == OVERDUE || this == FAILED;
    }
  }

  /// The backups of one volume.
  ///
  /// @param services the names of the present services that use it
  /// @param replicas as `db.1`
  /// @param last when the latest backup that the managers know was made; null if there is none
  /// @param problem a sentence that begins with "failed" or "overdue"; empty if there is none
  public record Status(
      String nodeId,
      String volume,
      List<String> services,
      List<String> replicas,
      @Nullable Instant last,
      Health health,
      String problem) {}

  private final ClusterState state;
  private final Instant now;
  private final Map<List<?>, List<VolumeJob>> jobs = new HashMap<>();

  public VolumeBackupStates(ClusterState state, Instant now) {
    this.state = state;
    this.now = now;
    for (var job : state.objects(Kinds.VOLUME_JOB).values()) {
      if (job.getType() == VolumeJobType.VOLUME_JOB_TYPE_BACKUP && isPast(job.getCreatedAt())) {
        keys(job.getSourceNodeId(), job.getVolumesList(), job.getClaimsList())
            .forEach(key -> jobs.computeIfAbsent(key, _ -> new ArrayList<>()).add(job));
      }
    }
  }

  private static Stream<List<?>> keys(String nodeId, List<String> names, List<VolumeClaim> claims) {
    return claims.isEmpty()
        ? names.stream().map(name -> List.of(nodeId, name))
        : claims.stream()
            .flatMap(claim ->
                claim.getSlotsList().stream()
                    .map(slot -> List.of(claim.getService(), claim.getVolume(), slot)));
  }

  /// The volumes of all present replicas, also on nodes that are down or removed.
  public List<Status> all() {
    var all = new ArrayList<Status>();
    var withOutside = nodesWithOutside(state, state.services().values().stream());
    for (var node : VolumeClaimHolders.of(state)) {
      if (node.getVolumeClaimsCount() == 0 && !withOutside.contains(node.getId())) {
        continue;
      }
      for (var group : VolumeGroup.ofBackups(state, node.getId())) {
        if (group.obstacle(VolumeGroup.Need.READ) == null && !users(state, group).isEmpty()) {
          group.volumes().forEach(volume -> all.add(of(group, volume)));
        }
      }
    }
    return all;
  }

  /// Returns the nodes on which these services have data that no claim shows, and back it up.
  public static Set<String> nodesWithOutside(ClusterState state, Stream<Service> services) {
    return services
        .filter(service -> service.getSpec().getVolumeBackup().getIncludeCount() > 0)
        .flatMap(service -> state.tasksOfService(service.getId()).stream())
        .map(Task::getNodeId)
        .collect(Collectors.toSet());
  }

  /// Returns the status of one volume of a group, which need not have replicas.
  public Status of(VolumeGroup group, String volume) {
    var claims = claimsOf(state, group, volume);
    var history = history(group.nodeId(), List.of(volume), claims);
    var done = latest(history, job -> job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_DONE);
    var ended = latest(history, job -> VolumeJobs.isFinished(job) && !VolumeJobs.isCancelled(job));
    var service = backupService(state, group);
    var health = service == null || cron(service) == null ? Health.UNSCHEDULED : Health.OK;
    var problem = "";
    if (ended != null && ended.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_FAILED) {
      var where =
          ended.getSourceNodeId().equals(group.nodeId())
              ? ""
              : ", when it was on node " + VolumeJobs.nodeName(state, ended.getSourceNodeId());
      problem =
          "failed at %s%s: %s".formatted(seconds(ended.getPhaseSince()), where, ended.getMessage());
      var isRecent = now.isBefore(Times.instant(ended.getPhaseSince()).plus(FAILURE_BY_HAND));
      if (service != null || (isRecent && ended.getOrigin().isEmpty())) {
        health = Health.FAILED;
      }
    } else if (service != null) {
      problem = overdue(service, group, done);
      health = problem.isEmpty() ? health : Health.OVERDUE;
    }
    return new Status(
        group.nodeId(),
        volume,
        claims.stream()
            .map(VolumeClaim::getService)
            .filter(name -> state.serviceByName(name) != null)
            .distinct()
            .toList(),
        VolumeGroup.replicas(claims),
        done == null ? null : madeAt(done),
        health,
        problem);
  }

  private static Instant madeAt(VolumeJob job) {
    return Times.instant(
        job.getSnapshotsCount() > 0 ? job.getSnapshots(0).getTime() : job.getCreatedAt());
  }

  private static Instant seconds(Timestamp time) {
    return Times.instant(time).truncatedTo(ChronoUnit.SECONDS);
  }

  private String overdue(Service service, VolumeGroup group, @Nullable VolumeJob done) {
    var cron = cron(service);
    var due = cron == null ? null : cron.next(since(service, group, done));
    if (cron == null || due == null || due.isAfter(now)) {
      return "";
    }
    if (VolumeJobs.isLost(state, group.nodeId())) {
      return "overdue since %s: node %s is down"
          .formatted(due, VolumeJobs.nodeName(state, group.nodeId()));
    }
    var interval = Duration.between(due, Objects.requireNonNullElse(cron.next(due), due));
    var grace = Math.clamp(interval.toSeconds(), GRACE_MIN.toSeconds(), GRACE_MAX.toSeconds());
    if (now.isBefore(due.plusSeconds(grace))) {
      return "";
    }
    var busy = VolumeJobs.of(state, group.nodeId(), group.volumes());
    return "overdue since "
        + due
        + (busy == null ? "" : ": " + VolumeJobs.describe(state, busy) + " has not ended");
  }

  /// The first time of the service's schedule for which no backup of the group has begun; null if
  /// it has not come.
  public @Nullable Instant due(Service service, VolumeGroup group) {
    var cron = cron(service);
    var begun = latest(history(group.nodeId(), group.volumes(), group.claims()), _ -> true);
    var due = cron == null ? null : cron.next(since(service, group, begun));
    return due == null || due.isAfter(now) ? null : due;
  }

  /// Returns when the group's latest scheduled backup, which has failed, is tried again; null if it
  /// is not. Each try may freeze the tasks, so the pauses grow, and the tries end.
  public @Nullable Instant retryAt(Service service, VolumeGroup group) {
    var newestFirst =
        history(group.nodeId(), group.volumes(), group.claims()).stream()
            .distinct()
            .sorted(VolumeJobs.BY_AGE.reversed())
            .toList();
    var cron = cron(service);
    if (cron == null || newestFirst.isEmpty()) {
      return null;
    }
    var last = newestFirst.getFirst();
    var lastAt = Times.instant(last.getCreatedAt());
    // The tries of one scheduled time have no other scheduled time between them.
    var failures =
        newestFirst.stream()
            .takeWhile(VolumeBackupStates::isFailedBySchedule)
            .map(job -> cron.next(Times.instant(job.getCreatedAt())))
            .filter(next -> next == null || next.isAfter(lastAt))
            .count();
    return failures == 0 || failures > RETRY_PAUSES.size()
        ? null
        : Times.instant(last.getPhaseSince()).plus(RETRY_PAUSES.get((int) failures - 1));
  }

  public static boolean isFailedBySchedule(VolumeJob job) {
    return job.getType() == VolumeJobType.VOLUME_JOB_TYPE_BACKUP
        && job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_FAILED
        && !job.getOrigin().isEmpty()
        && !VolumeJobs.isCancelled(job);
  }

  /// Times before the schedule was set, or before the replica existed, are not due.
  private Instant since(Service service, VolumeGroup group, @Nullable VolumeJob job) {
    var begun =
        job != null
            ? Stream.of(job.getCreatedAt())
            : group.claims().stream()
                .flatMap(claim -> tasksOf(state, claim))
                .map(Task::getCreatedAt)
                .min(Times::compare)
                .stream();
    return Stream.concat(Stream.of(service.getBackupsSince()), begun)
        .filter(this::isPast)
        .map(Times::instant)
        .max(Comparator.naturalOrder())
        .orElse(Instant.EPOCH);
  }

  private boolean isPast(Timestamp time) {
    return Times.instant(time).isBefore(now.plus(AHEAD_MAX));
  }

  private List<VolumeJob> history(String nodeId, List<String> names, List<VolumeClaim> claims) {
    return keys(nodeId, names, claims)
        .flatMap(key -> jobs.getOrDefault(key, List.of()).stream())
        .toList();
  }

  private static @Nullable VolumeJob latest(List<VolumeJob> jobs, Predicate<VolumeJob> counts) {
    return jobs.stream().filter(counts).max(VolumeJobs.BY_AGE).orElse(null);
  }

  /// The schedule of a service's backups; null if it has none that this program understands.
  public static @Nullable CronSchedule cron(Service service) {
    var setting = service.getSpec().getVolumeBackup();
    var schedule =
        Schedule.newBuilder()
            .setExpression(setting.getSchedule())
            .setTimezone(setting.getTimezone());
    return setting.getSchedule().isEmpty() ? null : CronSchedule.orNull(schedule.build());
  }

  /// The service whose setting applies to the whole group: by name, the first with a schedule, or
  /// else the first with a setting. Own settings come before the stack's. Null if none has one.
  public static @Nullable Service backupService(ClusterState state, VolumeGroup group) {
    return users(state, group).stream()
        .filter(service -> BackupSettings.isSet(service.getSpec()))
        .min(
            Comparator.comparing((Service it) -> cron(it) == null)
                .thenComparing(it -> it.getSpec().getVolumeBackup().getInherited())
                .thenComparing(it -> it.getSpec().getName()))
        .orElse(null);
  }

  /// The services whose present replicas use the group.
  public static List<Service> users(ClusterState state, VolumeGroup group) {
    return group.claims().stream()
        .filter(claim -> tasksOf(state, claim).findAny().isPresent())
        .map(claim -> Objects.requireNonNull(state.serviceByName(claim.getService())))
        .toList();
  }

  /// Claims outlive their services, their mounts and their slots.
  private static Stream<Task> tasksOf(ClusterState state, VolumeClaim claim) {
    var service = state.serviceByName(claim.getService());
    return service == null
            || !(VolumeLocator.mounts(service, claim.getVolume())
                || OutsideMount.isIncluded(state, claim))
        ? Stream.empty()
        : claim.getSlotsList().stream()
            .flatMap(slot -> state.tasksOfSlot(service.getId(), slot).stream());
  }

  /// The group's claims to one of its volumes.
  public static List<VolumeClaim> claimsOf(ClusterState state, VolumeGroup group, String volume) {
    var claims = new ArrayList<VolumeClaim>();
    for (var claim : group.claims()) {
      var slots =
          claim.getSlotsList().stream()
              .filter(slot -> VolumeGroup.name(state, group.nodeId(), claim, slot).equals(volume))
              .toList();
      if (!slots.isEmpty()) {
        claims.add(claim.toBuilder().clearSlots().addAllSlots(slots).build());
      }
    }
    return claims;
  }

  /// Whether a task's replica may have a backup, either by its service's setting or a manual one.
  public static boolean isBackedUp(ClusterState state, Task task) {
    var spec =
        Objects.requireNonNullElse(state.service(task.getServiceId()), Service.getDefaultInstance())
            .getSpec();
    var replica = spec.getName() + "." + task.getSlot();
    return BackupSettings.isSet(spec)
        || state.objects(Kinds.VOLUME_JOB).values().stream()
            .filter(job -> job.getType() == VolumeJobType.VOLUME_JOB_TYPE_BACKUP)
            .filter(job -> job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_DONE)
            .anyMatch(job -> VolumeGroup.replicas(job.getClaimsList()).contains(replica));
  }
}
