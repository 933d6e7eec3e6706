package dev.skein.model;

import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeState;

/// Tests a node's state, which the leader observes, and its availability, which users set.
public final class NodeStates {
  private NodeStates() {}

  public static boolean isReady(Node node) {
    return node.getStatus().getState() == NodeState.NODE_STATE_READY;
  }

  /// Whether the leader has given the node up. A disconnected node is neither ready nor down.
  public static boolean isDown(Node node) {
    return node.getStatus().getState() == NodeState.NODE_STATE_DOWN;
  }

  /// Whether the node's daemon has announced a restart, and the leader still waits for it.
  public static boolean isRestarting(Node node) {
    return node.getStatus().hasRestartUntil()
        && node.getStatus().getState() == NodeState.NODE_STATE_DISCONNECTED;
  }

  public static boolean isActive(Node node) {
    return node.getSpec().getAvailability() == NodeAvailability.NODE_AVAILABILITY_ACTIVE;
  }
}
