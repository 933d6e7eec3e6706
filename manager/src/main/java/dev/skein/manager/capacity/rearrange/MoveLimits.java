package dev.skein.manager.capacity.rearrange;

import dev.skein.manager.service.state.SlotFailures;
import dev.skein.proto.v1.Move;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;

/// Decides which replicas one rebalance may move, and where to, apart from the nodes' capacity.
/// Lives for one plan.
final class MoveLimits {
  private final VolumeBoundReplicas tied;
  private final Function<String, Set<String>> avoidedOfService;
  private final Map<String, Set<String>> avoided = new HashMap<>();
  private final Set<String> moved = new HashSet<>();

  private MoveLimits(VolumeBoundReplicas tied, Function<String, Set<String>> avoidedOfService) {
    this.tied = tied;
    this.avoidedOfService = avoidedOfService;
  }

  /// For a user's rebalance. The user may have just repaired a node on which the service failed.
  static MoveLimits requested(ClusterState state, boolean moveVolumes) {
    return new MoveLimits(new VolumeBoundReplicas(state, moveVolumes), _ -> Set.of());
  }

  /// For a rebalance that no user has asked for.
  static MoveLimits automatic(ClusterState state, Instant now) {
    return new MoveLimits(
        VolumeBoundReplicas.automatic(state), id -> SlotFailures.nodesOf(state, id, now));
  }

  /// Whether a [movable][MovableTasks#isMovable] task may leave its node. Each moves only once.
  boolean mayLeave(Task task) {
    return !moved.contains(task.getId()) && tied.obstacle(task) == null;
  }

  boolean mayGoTo(Node node, Task task) {
    return !avoided.computeIfAbsent(task.getServiceId(), avoidedOfService).contains(node.getId())
        && tied.fits(node, task);
  }

  /// Returns the task's move, which is part of the plan from now on.
  Move move(Task task, String toNodeId) {
    moved.add(task.getId());
    return tied.move(task, toNodeId);
  }
}
