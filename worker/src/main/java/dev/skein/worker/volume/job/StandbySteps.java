package dev.skein.worker.volume.job;

import static dev.skein.worker.volume.job.JobStep.APPLY;
import static dev.skein.worker.volume.job.JobStep.AWAIT_LEASE;
import static dev.skein.worker.volume.job.JobStep.AWAIT_ROUND;
import static dev.skein.worker.volume.job.JobStep.COMMIT;
import static dev.skein.worker.volume.job.JobStep.DISCARD;
import static dev.skein.worker.volume.job.JobStep.FETCH;
import static dev.skein.worker.volume.job.JobStep.FORGET;
import static dev.skein.worker.volume.job.JobStep.PLACE;
import static dev.skein.worker.volume.job.JobStep.PROMISE;
import static dev.skein.worker.volume.job.JobStep.REFUSE;
import static dev.skein.worker.volume.job.JobStep.RESERVE;
import static dev.skein.worker.volume.job.JobStep.RESUME;
import static dev.skein.worker.volume.job.JobStep.SERVE;
import static dev.skein.worker.volume.job.JobStep.SHELVE;

import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeOrder;
import java.util.ArrayList;
import java.util.List;

/// Lists the [JobStep]s of standbys, and of the moves and failovers that take a standby's copy.
public final class StandbySteps {
  /// The standby's node repeats these steps.
  static final List<JobStep> ROUND = List.of(APPLY, AWAIT_ROUND, FETCH, COMMIT);

  private StandbySteps() {}

  /// Returns whether the job is a standby that has not ended.
  static boolean repeats(VolumeJob job) {
    return StandbySettings.isStandby(job) && !JobStep.isDecided(job);
  }

  /// The owner checks the volumes and holds its lease in each round, so [JobStep#PROMISE] precedes
  /// the lease. Its spool is swept when the job is gone.
  static List<JobStep> ofStandby(VolumeJob job, String nodeId) {
    if (!job.getTargetNodeId().equals(nodeId)) {
      return repeats(job) ? List.of(SERVE) : List.of();
    }
    return repeats(job)
        ? inheriting(job, PROMISE, APPLY, AWAIT_ROUND, FETCH, COMMIT)
        : List.of(FORGET, SHELVE);
  }

  private static List<JobStep> inheriting(VolumeJob job, JobStep... steps) {
    var all = new ArrayList<>(List.of(steps));
    if (!job.getBaseId().isEmpty()) {
      all.add(all.indexOf(APPLY), JobStep.INHERIT);
    }
    return all;
  }

  /// Returns the order with which a job's target holds the lease of the next standby.
  public static VolumeOrder next(VolumeOrder order) {
    var job = order.getJob();
    var standby =
        VolumeJob.newBuilder()
            .setId(job.getNextStandby().getId())
            .setSourceNodeId(job.getTargetNodeId())
            .setTargetNodeId(job.getNextStandby().getNodeId())
            .addAllVolumes(job.getVolumesList())
            .setBaseId(job.getNextStandby().getBaseId());
    return VolumeOrder.newBuilder()
        .setJob(standby)
        .setSourceName(order.getTargetName())
        .setTargetName(order.getNextStandbyName())
        .build();
  }

  /// Returns the target's steps in a move or a failover.
  static List<JobStep> ofTaker(VolumeJob job) {
    var phase = job.getPhase();
    if (phase == VolumeJobPhase.VOLUME_JOB_PHASE_FAILED) {
      return StandbySettings.isFailover(job) ? List.of(RESUME, DISCARD) : List.of(DISCARD);
    } else if (JobStep.isDecided(job)) {
      return JobStep.hasPlaced(job) ? List.of() : List.of(APPLY, PLACE);
    } else if (StandbySettings.isFailover(job)) {
      return phase == VolumeJobPhase.VOLUME_JOB_PHASE_COPYING
          ? inheriting(job, RESERVE, REFUSE, APPLY, AWAIT_LEASE)
          : List.of();
    }
    return phase == VolumeJobPhase.VOLUME_JOB_PHASE_STOPPING
        ? List.of()
        : inheriting(job, RESERVE, APPLY, FETCH, COMMIT, APPLY);
  }
}
