package dev.skein.manager.volume.plan;

import dev.skein.manager.service.state.DisruptionBudget;
import dev.skein.manager.service.state.WorkloadGroups;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.proto.v1.BackupConsistency;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/// Lets scheduled backups pause only one member of a clustered workload at a time. A node decides
/// when it freezes its tasks, so the whole backup counts as the pause. Made for one planning call.
final class MemberFreezes {
  private final ClusterState state;

  /// The keys of the workloads that have a backup under way.
  private final Set<String> busy = new HashSet<>();

  MemberFreezes(ClusterState state) {
    this.state = state;
    VolumeJobs.unfinished(state).forEach(this::add);
  }

  /// Counts a job that has begun.
  void add(VolumeJob job) {
    if (job.getType() == VolumeJobType.VOLUME_JOB_TYPE_BACKUP
        && job.getBackup().getConsistency() != BackupConsistency.BACKUP_CONSISTENCY_COMMAND
        && !job.getUploading()
        && !VolumeJobs.isFinished(job)
        && !VolumeJobs.isLost(state, job.getSourceNodeId())) {
      members(job.getClaimsList()).map(WorkloadGroups::key).forEach(busy::add);
    }
  }

  /// Whether a freeze of the group's tasks must wait. A missing member delays it only for a while,
  /// because a degraded cluster needs its backups most.
  boolean mustWait(VolumeGroup group, Instant due, Instant now) {
    var isPatient =
        now.isBefore(due.plus(VolumeJobPlanner.PATIENCE))
            && group.tasks().stream().anyMatch(task -> DisruptionBudget.isAvailable(task, state));
    return members(group.claims())
        .anyMatch(member ->
            busy.contains(WorkloadGroups.key(member)) || (isPatient && isDegraded(member)));
  }

  private boolean isDegraded(Service member) {
    var budget = DisruptionBudget.of(state, member);
    return budget.unavailable() > 0 && budget.left() == 0;
  }

  private Stream<Service> members(List<VolumeClaim> claims) {
    return claims.stream()
        .flatMap(claim -> Stream.ofNullable(state.serviceByName(claim.getService())))
        .filter(WorkloadGroups::isClustered);
  }
}
