package dev.skein.manager.capacity.pack;

import java.util.HashMap;
import java.util.Map;

/// Counts one service's replicas by node, so that a consolidation keeps the service on two nodes.
final class ReplicaSpreadRule {
  private final Map<String, Integer> byNode = new HashMap<>();

  /// Adds replicas to a node; a negative number removes them.
  void add(String nodeId, int replicas) {
    byNode.merge(nodeId, replicas, (a, b) -> a + b == 0 ? null : a + b);
  }

  /// Returns whether moving so many replicas would gather the service on one node.
  boolean leavesOneNode(String from, String to, int replicas) {
    return byNode.size() == 2 && byNode.containsKey(to) && byNode.getOrDefault(from, 0) == replicas;
  }
}
