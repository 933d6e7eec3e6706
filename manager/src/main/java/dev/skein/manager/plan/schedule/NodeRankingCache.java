package dev.skein.manager.plan.schedule;

import dev.skein.manager.node.state.SickNodes;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Resources;
import dev.skein.state.ClusterState;
import dev.skein.state.PersistentMap;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// All nodes in one order that all services share: by their use alone. Little changes from one
/// service to the next, so that sorting again takes one pass. A cache: the order does not depend on
/// earlier ones. Owned by the planning thread.
final class NodeRankingCache {
  private final PersistentMap<Node> nodes;
  private final List<RankedNode> candidates = new ArrayList<>();
  private final Map<List<String>, List<List<String>>> places = new HashMap<>();
  private @Nullable Boolean shunsSick;

  NodeRankingCache(PersistentMap<Node> nodes, ClusterOccupancy occupancy) {
    this.nodes = nodes;
    for (var node : nodes.values()) {
      candidates.add(new RankedNode(node, occupancy.of(node.getId()), candidates.size()));
    }
  }

  /// Whether tasks avoid the sick nodes.
  ///
  /// @param state has these nodes
  boolean shunsSick(ClusterState state) {
    if (shunsSick == null) {
      shunsSick = !SickNodes.areMost(state);
    }
    return shunsSick;
  }

  boolean isOf(PersistentMap<Node> others) {
    return nodes == others;
  }

  /// The nodes, best first for a service that has neither tasks nor failures on any. Valid until
  /// the next call.
  List<RankedNode> sortedFor(Resources wanted, boolean packs) {
    for (var candidate : candidates) {
      candidate.rank(wanted, packs, 0, 0);
    }
    candidates.sort(null);
    return candidates;
  }

  /// The combinations of values that the nodes have for these labels.
  List<List<String>> places(List<String> labels) {
    return places.computeIfAbsent(
        labels,
        _ ->
            nodes.values().stream()
                .map(node -> SpreadLabels.values(node, labels))
                .distinct()
                .toList());
  }
}
