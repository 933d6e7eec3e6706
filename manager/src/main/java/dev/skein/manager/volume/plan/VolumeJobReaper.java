package dev.skein.manager.volume.plan;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.DirtyKey;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.RecordedWait;
import dev.skein.manager.volume.state.OutsideMount;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/// Removes finished jobs. A job stays while one of its nodes has work in it. So do the latest
/// backup and the latest successful backup of each volume, which say when the next one is due. A
/// failover stays for a whole day, and a failed one while its outage lasts, so that a cancel holds.
public final class VolumeJobReaper implements Planner {
  /// How long other jobs are kept, and how many.
  static final Duration HISTORY = Duration.ofDays(1);

  static final int HISTORY_MAX = 1_000;

  /// The number of backups that are kept for volumes without a replica. The managers don't learn
  /// when such a volume is removed.
  private static final int UNUSED_MAX = 2_000;

  private static final Comparator<VolumeJob> LAST_ENDED_FIRST =
      Comparator.comparing(VolumeJob::getPhaseSince, Times::compare)
          .thenComparing(VolumeJobs.BY_AGE)
          .reversed();

  /// Identifies a replica's volume wherever it is, or a node's volume if it has no claim.
  private record Subject(String owner, String volume, int slot) {}

  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    var plan = Plan.builder();
    var jobs = state.objects(Kinds.VOLUME_JOB);
    if (jobs.isEmpty() || !(dirty.volumeJobs() || dirty.cluster() || !dirty.nodes().isEmpty())) {
      return plan.build();
    }
    var claimed = new HashSet<Subject>();
    VolumeClaimHolders.of(state)
        .forEach(node -> claimed.addAll(subjects(node.getVolumeClaimsList())));
    var tried = new HashSet<Subject>();
    var saved = new HashSet<Subject>();
    var history = 0;
    var unused = 0;
    for (var job :
        jobs.values().stream().filter(VolumeJobs::isFinished).sorted(LAST_ENDED_FIRST).toList()) {
      var subjects = backedUp(state, job, claimed);
      var isLatest = tried.addAll(subjects);
      isLatest |= job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_DONE && saved.addAll(subjects);
      var isUsed = subjects.stream().anyMatch(subject -> isUsed(state, subject));
      if (isAwaited(state, job)
          || FailoverRules.isFailureOfOutage(state, job)
          || VolumeJobs.hasSoughtShelter(state, job)
          || (isLatest && (isUsed || ++unused <= UNUSED_MAX))) {
        continue;
      }
      var end = new RecordedWait(Times.instant(job.getPhaseSince()), HISTORY).end(now);
      if ((StandbySettings.isFailover(job) || ++history <= HISTORY_MAX) && now.isBefore(end)) {
        plan.wake(new DirtyKey.OfVolumeJobs(), end);
      } else {
        plan.remove(job);
      }
    }
    return plan.build();
  }

  private static boolean isUsed(ClusterState state, Subject subject) {
    var service = state.serviceByName(subject.owner);
    return service != null && !state.tasksOfSlot(service.getId(), subject.slot).isEmpty();
  }

  /// Whether a node that may return has to undo or complete something on its disk.
  private static boolean isAwaited(ClusterState state, VolumeJob job) {
    return (job.hasStoppedAt() || job.getType() != VolumeJobType.VOLUME_JOB_TYPE_BACKUP)
        && Stream.of(job.getSourceNodeId(), job.getTargetNodeId())
            .anyMatch(
                id -> VolumeJobs.hasWork(job, id) && VolumeClaimHolders.find(state, id) != null);
  }

  private static List<Subject> backedUp(ClusterState state, VolumeJob job, Set<Subject> claimed) {
    if (job.getType() != VolumeJobType.VOLUME_JOB_TYPE_BACKUP) {
      return List.of();
    }
    if (job.getClaimsCount() > 0) {
      var included = job.getClaimsList().stream().filter(it -> OutsideMount.isIncluded(state, it));
      return Stream.concat(
              subjects(job.getClaimsList()).stream().filter(claimed::contains),
              subjects(included.toList()).stream())
          .toList();
    }
    var nodeId = job.getSourceNodeId();
    return state.node(nodeId) == null
        ? List.of()
        : job.getVolumesList().stream().map(name -> new Subject(nodeId, name, 0)).toList();
  }

  private static List<Subject> subjects(List<VolumeClaim> claims) {
    return claims.stream()
        .flatMap(claim ->
            claim.getSlotsList().stream()
                .map(slot -> new Subject(claim.getService(), claim.getVolume(), slot)))
        .toList();
  }
}
