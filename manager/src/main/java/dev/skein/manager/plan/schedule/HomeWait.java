package dev.skein.manager.plan.schedule;

import dev.skein.common.time.Times;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.volume.state.VolumeBackupStates;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.model.node.NodeStates;
import dev.skein.model.volume.NodePaths;
import dev.skein.model.volume.StandbyText;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Explains why a task waits for the node that has its data, and what the user can do. Pure.
record HomeWait(ClusterState state, Task task, VolumeLocator.Home home) {
  /// The beginning of every explanation.
  String text() {
    return "waiting for node %s, which has its %s"
        .formatted(NodeNames.of(home.node()), NodePaths.describe(volume()));
  }

  private String volume() {
    return home.volume(state, task.getSlot());
  }

  /// Returns the rest of the explanation, or null if only the node's filters remain to be asked.
  ///
  /// @param isOpen whether the node's availability lets it take this task
  @Nullable String obstacle(NodeRequirements requirements, boolean isOpen) {
    var node = home.node();
    var volume = volume();
    var isRemoved = state.node(node.getId()) == null;
    var heir = VolumeClaimHolders.heir(state, node);
    var violated = requirements.violated(node);
    var abandon = home.abandonAdvice(task.getSlot());
    var failover = heir == null ? failoverAdvice(node, volume) : null;
    if (failover != null) {
      return failover;
    } else if (heir == null
        && NodeStates.isDown(node)
        && VolumeBackupStates.isBackedUp(state, task)) {
      return " (%s); if it is lost, \"skein volume restore --lost %s\" %s, and %s"
          .formatted(
              isRemoved ? "the node was removed" : "1 node not ready",
              NodeNames.of(node),
              NodePaths.isPath(volume)
                  ? "says what its backups have"
                  : "restores the latest backup",
              abandon);
    } else if (isRemoved) {
      return " (the node was removed); join its machine again with its volumes, or " + abandon;
    } else if (NodeStates.isDown(node)) {
      return " (1 node not ready); if it is lost, " + abandon;
    } else if (!violated.isEmpty() && !home.isMoving(state, task.getSlot())) {
      return " (the node violates the constraint '%s'); %s"
          .formatted(violated, home.exclusionAdvice(state, task.getSlot()));
    } else if (NodeRequirements.isDrained(node)
        && canMoveInDrain()
        && !VolumeJobs.shelters(state, node, task)
        && !VolumeJobs.drainMoves(state, node, List.of(volume))) {
      return " (1 node not available for new tasks); \"skein node update --move-volumes %s\" moves the volume"
          .formatted(NodeNames.of(node));
    } else if (node.getSpec().getAvailability() == NodeAvailability.NODE_AVAILABILITY_DRAIN
        && !canMoveInDrain()) {
      return " (1 node not available for new tasks); \"skein node update --availability active %s\" ends the drain, and %s"
          .formatted(NodeNames.of(node), abandon);
    } else if (!isOpen && !home.isMoving(state, task.getSlot())) {
      return " (1 node not available for new tasks); \"skein node update --availability active %s\" lets it start there"
          .formatted(NodeNames.of(node));
    }
    return null;
  }

  /// A drain moves no bind mount, and no volume that an existing service has yet to claim.
  private boolean canMoveInDrain() {
    return !NodePaths.isPath(volume())
        && home.node().getVolumeClaimsList().stream()
            .filter(claim -> claim.getVolume().equals(home.claim().getVolume()))
            .anyMatch(claim -> VolumeClaimHolders.isInUse(state, claim));
  }

  /// The text is stored, so it gives the standby's age at a fixed time.
  private @Nullable String failoverAdvice(Node owner, String volume) {
    var standby =
        NodeStates.isDown(owner) ? VolumeStandbys.best(state, owner.getId(), volume) : null;
    if (standby == null
        || !standby.hasRound()
        || VolumeJobs.isLost(state, standby.getTargetNodeId())) {
      return null;
    }
    return "; \"skein volume failover %s\" takes the standby on node %s, which was %s old when the node was lost"
        .formatted(
            volume,
            VolumeJobs.nodeName(state, standby.getTargetNodeId()),
            StandbyText.time(
                StandbyText.age(standby, Times.instant(owner.getStatus().getSince()))));
  }
}
