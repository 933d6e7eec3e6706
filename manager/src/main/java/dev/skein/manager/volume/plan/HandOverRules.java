package dev.skein.manager.volume.plan;

import com.google.protobuf.Timestamp;
import dev.skein.common.time.Times;
import dev.skein.manager.node.state.SickNodes;
import dev.skein.manager.plan.RecordedWait;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.node.NodeConditions;
import dev.skein.model.node.NodeStates;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Instant;
import java.util.Collections;
import org.jspecify.annotations.Nullable;

/// Decides when the leader moves a replica with automatic failover to its standby's node, because
/// its own node is about to stop serving but can still send a last round. Pure.
final class HandOverRules {
  private static final String SHUTDOWN = "shutdown";
  private static final String FULL_DISK = "full-disk";

  private HandOverRules() {}

  /// Why a node gives its volumes up.
  ///
  /// @param origin that of the moves
  /// @param cause a clause about the node
  record Occasion(String origin, String cause, Timestamp since) {}

  /// Returns the node's occasion, or null if it has none.
  static @Nullable Occasion occasion(ClusterState state, String nodeId) {
    var node = state.node(nodeId);
    if (node == null || !NodeStates.isReady(node)) {
      return null;
    } else if (node.getStatus().getShuttingDown()) {
      return new Occasion(SHUTDOWN, "its machine shuts down", node.getStatus().getSince());
    }
    var full = NodeConditions.fullDisk(node);
    return full == null || SickNodes.areMost(state)
        ? null
        : new Occasion(FULL_DISK, full.getMessage(), full.getSince());
  }

  static boolean isHandOver(VolumeJob job) {
    return job.getOrigin().equals(SHUTDOWN) || job.getOrigin().equals(FULL_DISK);
  }

  /// Returns when the group's next hand-over may begin, or null if it gets none. A replica that has
  /// filled one disk does not tour the others.
  static @Nullable Instant dueAt(
      ClusterState state, VolumeGroup group, Occasion occasion, Instant now) {
    var earlier =
        state.objects(Kinds.VOLUME_JOB).values().stream()
            .filter(job -> job.getOrigin().equals(occasion.origin))
            .filter(job -> !Collections.disjoint(job.getVolumesList(), group.volumes()))
            .sorted(VolumeJobs.BY_AGE)
            .toList();
    var hasFled =
        occasion.origin.equals(FULL_DISK)
            && earlier.stream()
                .filter(job -> job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_DONE)
                .anyMatch(job -> job.getTargetNodeId().equals(group.nodeId()));
    var failures =
        earlier.stream()
            .filter(job -> job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_FAILED)
            .filter(job -> job.getSourceNodeId().equals(group.nodeId()))
            .filter(job -> Times.compare(job.getCreatedAt(), occasion.since) >= 0)
            .toList();
    if (hasFled || DrainMovePlanner.isGivenUp(failures)) {
      return null;
    }
    return failures.isEmpty()
        ? now
        : new RecordedWait(
                Times.instant(failures.getLast().getPhaseSince()), DrainMovePlanner.PAUSE)
            .end(now);
  }
}
