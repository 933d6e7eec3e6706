package dev.skein.manager.capacity.report;

import dev.skein.manager.node.NodeNames;
import dev.skein.manager.plan.schedule.HostPort;
import dev.skein.manager.plan.schedule.NodeRequirements;
import dev.skein.manager.volume.state.Replicas;
import dev.skein.model.service.Defaults;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Resources;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.UpdateOrder;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/// The nodes' unreserved resources, for trying out new reservations. Pure; lives for one report.
final class FreeResources {
  private record Free(long nanoCpus, long memoryBytes) {
    Free plus(Resources resources, int sign) {
      return new Free(
          nanoCpus + sign * resources.getNanoCpus(),
          memoryBytes + sign * resources.getMemoryBytes());
    }
  }

  private static final Free NOTHING = new Free(0, 0);

  private final ClusterState state;
  private Map<String, Free> free = new HashMap<>();

  FreeResources(ClusterState state) {
    this.state = state;
    for (var node : state.nodes().values()) {
      add(free, node.getId(), node.getDescription().getResources(), 1);
      state.tasksOfNode(node.getId()).stream()
          .filter(TaskStates::isPlaced)
          .forEach(task -> add(free, node.getId(), SpecRevisions.reservations(state, task), -1));
    }
  }

  /// Replaces the replicas as an update would. If a replica finds no node, nothing changes.
  ///
  /// @return why the reservations don't fit; empty if they do
  String take(Service service, List<Task> replicas, Resources wanted) {
    var spec = service.getSpec();
    var asked = NodeRequirements.of(service);
    var isTied = Replicas.traits(state, service).isPinned() || !Defaults.isReplicated(spec);
    // The service's other replicas may keep such a replica off all other nodes.
    var stays =
        isTied || asked.maxReplicasPerNode() > 0 || !HostPort.of(spec.getEndpointSpec()).isEmpty();
    var overlaps =
        Defaults.updateOrder(spec.getUpdateConfig()) == UpdateOrder.UPDATE_ORDER_START_FIRST;
    var after = new HashMap<>(free);
    for (var task : replicas) {
      var home = state.node(task.getNodeId());
      add(after, task.getNodeId(), SpecRevisions.reservations(state, task), overlaps ? 0 : 1);
      var others = stays ? Stream.<Node>empty() : state.nodes().values().stream();
      var to =
          Stream.concat(Stream.ofNullable(home), others)
              .filter(node -> fits(after, node, wanted) && asked.refusalOf(node) == null)
              .findFirst();
      if (to.isEmpty()) {
        return stays && home != null
            ? "a replica is tied to node %s, which could not take it with these reservations"
                .formatted(NodeNames.of(home))
            : "the nodes have no room for all its replicas with these reservations";
      }
      add(after, to.get().getId(), wanted, -1);
      add(after, task.getNodeId(), SpecRevisions.reservations(state, task), overlaps ? 1 : 0);
    }
    free = after;
    return "";
  }

  private static boolean fits(Map<String, Free> free, Node node, Resources wanted) {
    var left = free.getOrDefault(node.getId(), NOTHING).plus(wanted, -1);
    return left.nanoCpus >= 0 && left.memoryBytes >= 0;
  }

  private static void add(Map<String, Free> free, String nodeId, Resources resources, int sign) {
    free.put(nodeId, free.getOrDefault(nodeId, NOTHING).plus(resources, sign));
  }
}
