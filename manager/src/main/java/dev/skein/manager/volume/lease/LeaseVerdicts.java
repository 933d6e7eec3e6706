package dev.skein.manager.volume.lease;

import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.StandbySettings;
import dev.skein.proto.v1.LeaseVerdict;
import dev.skein.proto.v1.RenewalRequest;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.Collections;

/// The leader's answer to an owner that asks for its lease. Pure.
public final class LeaseVerdicts {
  private LeaseVerdicts() {}

  /// A takeover counts even if the standby has ended, because a failover ends its standby.
  ///
  /// @param state must have every commit from before the request was sent
  public static LeaseVerdict of(ClusterState state, String nodeId, RenewalRequest request) {
    var jobs = state.objects(Kinds.VOLUME_JOB);
    var takeovers = jobs.values().stream().filter(job -> takes(job, nodeId, request)).toList();
    if (!takeovers.isEmpty()) {
      return takeovers.stream().allMatch(VolumeJobs::isBeforeSwitch)
          ? LeaseVerdict.LEASE_VERDICT_WAIT
          : LeaseVerdict.LEASE_VERDICT_DEPOSED;
    }
    var standby = jobs.get(request.getStandbyId());
    return standby != null
            && StandbySettings.isStandby(standby)
            && !VolumeJobs.isFinished(standby)
            && standby.getSourceNodeId().equals(nodeId)
        ? LeaseVerdict.LEASE_VERDICT_GRANTED
        : LeaseVerdict.LEASE_VERDICT_RELEASED;
  }

  /// Whether the job takes volumes from the node without its help, and the node still has its copy.
  /// The state keeps such a job until the node has retired the copy, or is forgotten.
  private static boolean takes(VolumeJob job, String nodeId, RenewalRequest request) {
    return job.getSourceLost()
        && job.getSourceNodeId().equals(nodeId)
        && job.getPhase() != VolumeJobPhase.VOLUME_JOB_PHASE_FAILED
        && job.getSourceDoneValue() < VolumeJobPhase.VOLUME_JOB_PHASE_SWITCHING_VALUE
        && !Collections.disjoint(job.getVolumesList(), request.getVolumesList());
  }
}
