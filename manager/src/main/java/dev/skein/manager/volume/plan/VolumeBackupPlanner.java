package dev.skein.manager.volume.plan;

import dev.skein.manager.access.owner.SnapshotOwners;
import dev.skein.manager.migration.state.OldDefaults;
import dev.skein.manager.plan.DirtyKey;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.Wakeup;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.state.BackupRepositories;
import dev.skein.manager.volume.state.RepositoryCredentials;
import dev.skein.manager.volume.state.VolumeBackupStates;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.cluster.ClusterCopy;
import dev.skein.model.node.NodeStates;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.BackupSettings;
import dev.skein.proto.v1.BackupConsistency;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.VolumeBackupConfig;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.IdSource;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.TreeSet;
import java.util.stream.Stream;

/// Begins the backups of volumes when they are due. The state keeps each replica's latest backup,
/// so no due time has two backups under any leader, and all missed times together get one backup. A
/// backup that has failed is tried again.
public record VolumeBackupPlanner(IdSource ids) implements Planner {
  /// How often a backup that has to wait is checked.
  private static final Duration RETRY = Duration.ofSeconds(2);

  /// How long a backup waits for a task that is starting.
  private static final Duration START_WAIT = Duration.ofMinutes(1);

  /// The number of jobs that schedules leave room for, such as the restores of a lost node.
  private static final int JOBS_LEFT = 1_000;

  /// A backup whose time has come.
  private record Due(Service service, Node node, VolumeGroup group, Instant since) {}

  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    var wakes = new ArrayList<Wakeup>();
    var names = new HashSet<String>();
    var looked = new TreeSet<>(dirty.services());
    if (dirty.volumeJobs()) {
      state.objects(Kinds.VOLUME_JOB).values().stream()
          .filter(VolumeBackupStates::isFailedBySchedule)
          .flatMap(job -> Stream.ofNullable(state.serviceByName(job.getBackupService())))
          .forEach(service -> looked.add(service.getId()));
    }
    for (var id : looked) {
      var service = state.service(id);
      var cron = service == null ? null : VolumeBackupStates.cron(service);
      var next = cron == null ? null : cron.next(now);
      if (service != null && next != null) {
        names.add(service.getSpec().getName());
        wakes.add(new Wakeup(new DirtyKey.OfService(id), next));
      }
    }
    if (names.isEmpty() || ClusterCopy.is(state.cluster())) {
      return new Plan(List.of(), wakes);
    }
    var backups = new VolumeBackupStates(state, now);
    var waiting = new ArrayList<Due>();
    var withOutside =
        VolumeBackupStates.nodesWithOutside(
            state, names.stream().flatMap(name -> Stream.ofNullable(state.serviceByName(name))));
    for (var node : state.nodes().values()) {
      if (node.getVolumeClaimsList().stream().noneMatch(it -> names.contains(it.getService()))
          && !withOutside.contains(node.getId())) {
        continue;
      }
      for (var group : VolumeGroup.ofBackups(state, node.getId())) {
        var service = VolumeBackupStates.backupService(state, group);
        var due = service == null ? null : backups.due(service, group);
        if (service != null && due == null) {
          due = backups.retryAt(service, group);
        }
        if (service == null || due == null) {
          continue;
        }
        if (now.isBefore(due)) {
          wakes.add(new Wakeup(new DirtyKey.OfService(service.getId()), due));
        } else {
          waiting.add(new Due(service, node, group, due));
        }
      }
    }
    return new Plan(begin(state, waiting, now, wakes), wakes);
  }

  /// Begins the backups that have waited longest first, so that the members of a cluster take turns
  /// even if their backups outlast the schedule's interval.
  private List<Change> begin(ClusterState state, List<Due> all, Instant now, List<Wakeup> wakes) {
    var rules = new VolumeJobRules(state, now);
    var freezes = new MemberFreezes(state);
    var changes = new ArrayList<Change>();
    var room = room(state);
    for (var due : all.stream().sorted(Comparator.comparing(Due::since)).toList()) {
      var consistency = BackupSettings.consistency(due.service.getSpec().getVolumeBackup());
      if (changes.size() >= room
          || mustWait(state, due.node, due.group, due.since, now)
          || (consistency != BackupConsistency.BACKUP_CONSISTENCY_COMMAND
              && freezes.mustWait(due.group, due.since, now))) {
        wakes.add(new Wakeup(new DirtyKey.OfService(due.service.getId()), now.plus(RETRY)));
      } else {
        var job = job(state, rules, due.service, due.group, now);
        freezes.add(job);
        changes.add(ChangeSets.create(Kinds.VOLUME_JOB, job));
      }
    }
    return changes;
  }

  /// Returns how many more jobs the leader may begin for schedules and standbys.
  static int room(ClusterState state) {
    return Kinds.VOLUME_JOB.limit() - JOBS_LEFT - state.objects(Kinds.VOLUME_JOB).size();
  }

  private static boolean mustWait(
      ClusterState state, Node node, VolumeGroup group, Instant due, Instant now) {
    return !NodeStates.isReady(node)
        || VolumeJobs.of(state, node.getId(), group.volumes()) != null
        || (now.isBefore(due.plus(START_WAIT))
            && group.tasks().stream().anyMatch(task -> !TaskStates.isRunning(task)));
  }

  /// A backup that can't begin is recorded as failed, so that users see why.
  private VolumeJob job(
      ClusterState state, VolumeJobRules rules, Service service, VolumeGroup group, Instant now) {
    var draft =
        draft(state, group, service.getSpec().getVolumeBackup())
            .setId(ids.next())
            .setOrigin("schedule")
            .setBackupService(service.getSpec().getName());
    try {
      var _ = RepositoryCredentials.of(state, draft.getBackup().getRepository());
      return rules.begin(draft, group);
    } catch (Rejection refused) {
      var phase = VolumeJobPhase.VOLUME_JOB_PHASE_FAILED;
      return VolumeJobs.failed(draft.setSourceDone(phase).build(), refused.getMessage(), now);
    }
  }

  /// Returns a backup job for the group. Its snapshots name their owners, and lack only their ids
  /// and times.
  public static VolumeJob.Builder draft(
      ClusterState state, VolumeGroup group, VolumeBackupConfig config) {
    var consistency = BackupSettings.consistency(config);
    var job =
        VolumeJob.newBuilder()
            .setType(VolumeJobType.VOLUME_JOB_TYPE_BACKUP)
            .setSourceNodeId(group.nodeId())
            .addAllVolumes(group.volumes())
            .addAllClaims(group.claims())
            .putAllOutside(group.outside(state))
            .setBackup(config.toBuilder().setConsistency(consistency));
    var users = VolumeBackupStates.users(state, group);
    if (users.stream().anyMatch(user -> OldDefaults.hasLongPauseLimit(state.cluster(), user))) {
      job.setBackup(OldDefaults.withLongPauseLimit(job.getBackup()));
    }
    var specs = users.stream().map(Service::getSpec).filter(BackupSettings::isSet).toList();
    if (specs.stream()
        .anyMatch(one -> specs.stream().anyMatch(it -> BackupSettings.conflict(one, it)))) {
      // One service's retention must not delete snapshots that another service keeps.
      job.getBackupBuilder().clearKeepLast().clearKeepDaily().clearKeepWeekly().clearKeepMonthly();
    }
    for (var volume : group.volumes()) {
      var claims = VolumeBackupStates.claimsOf(state, group, volume);
      job.addSnapshotsBuilder()
          .setVolume(volume)
          .setNode(VolumeJobs.nodeName(state, group.nodeId()))
          .addAllReplicas(VolumeGroup.replicas(claims))
          .addAllClaims(job.containsOutside(volume) ? List.of() : claims)
          .setSwarm(BackupRepositories.swarm(state))
          .setConsistency(consistency);
    }
    SnapshotOwners.record(state, job);
    return job;
  }
}
