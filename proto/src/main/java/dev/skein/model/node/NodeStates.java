package dev.skein.model.node;

import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeState;

/// Tests a node's state, which the leader observes, and its availability, which users set.
public final class NodeStates {
  /// How the status message of a node begins whose daemon has announced a restart.
  public static final String RESTART_MESSAGE = "the daemon restarts";

  /// The status message of a node that is down after an orderly shutdown.
  public static final String SHUTDOWN_MESSAGE = "the machine was shut down";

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
    return isDown(node) && node.getStatus().getMessage().equals(SHUTDOWN_MESSAGE);
  }

  /// Whether the node's daemon has announced a restart, and the leader still waits for it.
  public static boolean isRestarting(Node node) {
    return node.getStatus().hasRestartUntil()
        && node.getStatus().getState() == NodeState.NODE_STATE_DISCONNECTED;
  }

  /// Whether the node is down, or its daemon has said that it stops. While a manager is older, only
  /// the message tells of that.
  public static boolean isDownOrStopped(Node node) {
    return isDown(node) || node.getStatus().getMessage().startsWith(RESTART_MESSAGE);
  }

  /// The address from which the leader sees the node. Behind NAT, that is not the advertised one.
  public static String outerAddress(Node node) {
    var status = node.getStatus();
    return status.getSeenAddr().isEmpty() ? status.getAddr() : status.getSeenAddr();
  }

  public static boolean isActive(Node node) {
    return node.getSpec().getAvailability() == NodeAvailability.NODE_AVAILABILITY_ACTIVE;
  }
}
