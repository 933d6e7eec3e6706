package dev.skein.manager.volume.lease;

import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.node.NodeStates;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.LeaseVerdict;
import dev.skein.proto.v1.RenewalRequest;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.Collections;
import org.jspecify.annotations.Nullable;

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
    if (standby == null && isAnnounced(state, nodeId, request.getStandbyId())) {
      return LeaseVerdict.LEASE_VERDICT_GRANTED;
    }
    return standby != null
            && StandbySettings.isStandby(standby)
            && !VolumeJobs.isFinished(standby)
            && standby.getSourceNodeId().equals(nodeId)
        ? LeaseVerdict.LEASE_VERDICT_GRANTED
        : LeaseVerdict.LEASE_VERDICT_RELEASED;
  }

  /// The target of a job takes the lease of the next standby before the leader has begun that.
  private static boolean isAnnounced(ClusterState state, String nodeId, String standbyId) {
    return VolumeJobs.unfinished(state).stream()
        .filter(job -> job.hasNextStandby() && job.getTargetNodeId().equals(nodeId))
        .anyMatch(job -> job.getNextStandby().getId().equals(standbyId));
  }

  /// Returns the standby with one more long lease, or null if the owner can't get one. After its
  /// commit, a verdict of GRANTED counts as EXTENDED: each later failover tells the standby's node
  /// of it.
  public static @Nullable VolumeJob extended(
      ClusterState state, String nodeId, RenewalRequest request) {
    var standby = state.objects(Kinds.VOLUME_JOB).get(request.getStandbyId());
    var owner = state.node(nodeId);
    var target = standby == null ? null : state.node(standby.getTargetNodeId());
    return standby == null
            || owner == null
            || target == null
            || of(state, nodeId, request) != LeaseVerdict.LEASE_VERDICT_GRANTED
        ? null
        : standby.toBuilder().setLeaseExtensions(standby.getLeaseExtensions() + 1).build();
  }
}
