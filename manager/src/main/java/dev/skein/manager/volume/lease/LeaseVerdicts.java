package dev.skein.manager.volume.lease;

import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.node.NodeStates;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.LeaseVerdict;
import dev.skein.proto.v1.RenewalRequest;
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
    var takeovers =
        VolumeJobs.takingFrom(state, nodeId)
            .filter(job -> !Collections.disjoint(job.getVolumesList(), request.getVolumesList()))
            .toList();
    if (!takeovers.isEmpty()) {
      return takeovers.stream().allMatch(VolumeJobs::isBeforeSwitch)
          ? LeaseVerdict.LEASE_VERDICT_WAIT
          : LeaseVerdict.LEASE_VERDICT_DEPOSED;
    }
    // A restored swarm lacks the failovers since its backup, whose copies may still serve.
    var other = state.node(request.getStandbyNodeId());
    var cluster = state.cluster();
    if (cluster != null && other != null && NodeStates.isUnheardSinceRestore(cluster, other)) {
      return LeaseVerdict.LEASE_VERDICT_WAIT;
    }
    var standby = state.objects(Kinds.VOLUME_JOB).get(request.getStandbyId());
    return standby != null
            && StandbySettings.isStandby(standby)
            && !VolumeJobs.isFinished(standby)
            && standby.getSourceNodeId().equals(nodeId)
        ? LeaseVerdict.LEASE_VERDICT_GRANTED
        : LeaseVerdict.LEASE_VERDICT_RELEASED;
  }
}
