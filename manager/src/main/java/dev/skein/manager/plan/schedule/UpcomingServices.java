package dev.skein.manager.plan.schedule;

import dev.skein.manager.service.state.TaskChangeRules;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.service.Defaults;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// The services that a deployment has yet to create, and that only one node can run. They wait for
/// their dependencies, so [PlacementOrder] can't put them first. Made for one state.
final class UpcomingServices {
  private final ClusterState state;
  private final ClusterOccupancy occupancy;
  // What each task of these services needs, by stack and node id.
  private final Map<String, Map<String, List<NodeRequirements>>> stacks = new HashMap<>();

  UpcomingServices(ClusterState state, ClusterOccupancy occupancy) {
    this.state = state;
    this.occupancy = occupancy;
  }

  /// Returns a test of whether one more task of a service would take capacity on a node that an
  /// upcoming service of its stack needs.
  Predicate<Node> displacedBy(@Nullable Service service, NodeRequirements asked) {
    var upcoming =
        service == null || !asked.needsRoom()
            ? Map.<String, List<NodeRequirements>>of()
            : stacks.computeIfAbsent(Stacks.owner(Kinds.SERVICE, service), this::find);
    return node -> {
      var others = upcoming.get(node.getId());
      return others != null && !occupancy.of(node.getId()).hasRoomBeside(node, asked, others);
    };
  }

  private Map<String, List<NodeRequirements>> find(String name) {
    var found = new HashMap<String, List<NodeRequirements>>();
    var stack = state.byName(Kinds.STACK, name);
    if (stack == null || !Stacks.isDeploying(stack)) {
      return found;
    }
    var revision = Stacks.latest(stack);
    for (var wanted : Stacks.deployed(Stacks.definition(state, revision), revision)) {
      var spec = wanted.getSpec();
      if (state.serviceByName(spec.getName()) != null) {
        continue;
      }
      var asked = NodeRequirements.of(TaskChangeRules.revision(spec));
      var nodes =
          state.nodes().values().stream()
              .filter(node -> asked.refusalOf(node) == null && asked.hasGenericResources(node))
              .limit(2)
              .toList();
      if (asked.needsRoom() && nodes.size() == 1) {
        var replicas = Defaults.isReplicated(spec) ? Defaults.replicas(spec) : 1;
        var onNode = found.computeIfAbsent(nodes.getFirst().getId(), _ -> new ArrayList<>());
        for (var i = 0; i < Math.min(replicas, NodeReservations.STARTING_MAX); i++) {
          onNode.add(asked);
        }
      }
    }
    return found;
  }
}
