package dev.skein.model.node;

import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeCode;
import dev.skein.proto.v1.NodeState;

/// Tests a node's state, which the leader observes, and its availability, which users set.
public final class NodeStates {
  /// How many of its last returns a node's status has.
  public static final int RETURNS_KEPT = 3;

  private NodeStates() {}

  public static boolean isReady(Node node) {
    return node.getStatus().getState() == NodeState.NODE_STATE_READY;
  }

  /// Whether the leader has given the node up. A disconnected node is neither ready nor down.
  public static boolean isDown(Node node) {
    return node.getStatus().getState() == NodeState.NODE_STATE_DOWN;
  }

  /// Whether a restored swarm still waits for the node to rejoin.
  public static boolean isUnheardSinceRestore(Cluster cluster, Node node) {
    return cluster.hasRestoration()
        && node.getStatus().getState() == NodeState.NODE_STATE_UNKNOWN
        && node.getStatus().getSince().equals(cluster.getRestoration().getRestoredAt());
  }

  public static boolean wasShutDown(Node node) {
    return isDown(node) && node.getStatus().getMessageCode() == NodeCode.NODE_CODE_SHUT_DOWN;
  }

  /// Whether the node is down although its machine still answers the leader.
  public static boolean hostAnswers(Node node) {
    return isDown(node) && node.getStatus().getHostAnswers();
  }

  /// Whether the node's daemon has announced a restart, and the leader still waits for it.
  public static boolean isRestarting(Node node) {
    return node.getStatus().hasRestartUntil()
        && node.getStatus().getState() == NodeState.NODE_STATE_DISCONNECTED;
  }

  /// Whether the node is down, or its daemon has said that it stops.
  public static boolean isDownOrStopped(Node node) {
    return isDown(node) || node.getStatus().getMessageCode() == NodeCode.NODE_CODE_RESTARTING;
  }

  /// The address from which the leader sees the node. Behind NAT, that is not the advertised one.
  public static String outerAddress(Node node) {
    var status = node.getStatus();
    return status.getSeenAddr().isEmpty() ? status.getAddr() : status.getSeenAddr();
  }

  /// Returns the node as it would be if it were neither paused nor drained.
  public static Node asActive(Node node) {
    var spec =
        node.getSpec().toBuilder().setAvailability(NodeAvailability.NODE_AVAILABILITY_ACTIVE);
    return node.toBuilder().setSpec(spec).build();
  }

  public static boolean isActive(Node node) {
    return node.getSpec().getAvailability() == NodeAvailability.NODE_AVAILABILITY_ACTIVE;
  }
}
