package dev.skein.manager.node.state;

import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.service.state.Slot;
import dev.skein.model.node.NodeConditions;
import dev.skein.model.node.NodeStates;
import dev.skein.proto.v1.Node;
import dev.skein.state.ClusterState;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/// The brake on every remedy for sick nodes. When most nodes look sick, the fault is more likely in
/// what they share, and the healthy rest could not carry their work. Pure.
public final class SickNodes {
  private SickNodes() {}

  /// Whether more than half of the ready nodes are sick. One sick node is never too many.
  public static boolean areMost(ClusterState state) {
    var sick = of(state).size();
    return sick > 1 && 2L * sick > ready(state).count();
  }

  /// The ready nodes that are sick.
  public static List<Node> of(ClusterState state) {
    return ready(state).filter(NodeConditions::isSick).toList();
  }

  /// The changed slots, and after any node's change also those of the sick nodes. Such a change may
  /// give their replicas a target, or decide whether [most nodes are sick][#areMost].
  public static Set<Slot> slotsToLookAt(ClusterState state, DirtyKeys dirty) {
    var sick = dirty.nodes().isEmpty() ? List.<Node>of() : of(state);
    if (sick.isEmpty()) {
      return dirty.slots();
    }
    var slots = new LinkedHashSet<>(dirty.slots());
    for (var node : sick) {
      state.tasksOfNode(node.getId()).forEach(task -> slots.add(Slot.of(task)));
    }
    return slots;
  }

  private static Stream<Node> ready(ClusterState state) {
    return state.nodes().values().stream().filter(NodeStates::isReady);
  }
}
