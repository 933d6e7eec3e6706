package dev.skein.manager.plan.rearrange;

import dev.skein.manager.fact.Updates;
import dev.skein.manager.plan.schedule.MoveBoard;
import dev.skein.model.Defaults;
import dev.skein.model.TaskStates;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.RearrangeResponse;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import dev.skein.state.Revisions;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Plans which nodes can be emptied by packing their replicas onto others, by reserved resources.
/// The emptiest nodes come first, and each replica goes to the fullest node with room for it. A
/// node is emptied completely or not at all; one that received replicas stays. A replica without
/// reservations stays, because its needs are unknown, and a service on several nodes stays on at
/// least two. Pure; lives for one plan.
final class ConsolidatePlan {
  private final ClusterState state;
  private final MoveBoard board;
  private final TiedReplicas tied;
  private final RearrangeResponse.Builder plan = RearrangeResponse.newBuilder();

  /// The usable nodes that the plan has not emptied.
  private final List<Node> open;

  /// By node: the sum of its tasks' shares.
  private final Map<String, Double> load = new HashMap<>();

  /// By service.
  private final Map<String, ReplicaCounts> replicas = new HashMap<>();

  /// The nodes that get replicas.
  private final Set<String> packed = new HashSet<>();

  private ConsolidatePlan(ClusterState state, boolean moveVolumes) {
    this.state = state;
    this.board = new MoveBoard(state);
    this.tied = new TiedReplicas(state, moveVolumes);
    this.open = new ArrayList<>(Movable.usableNodes(state));
    state.tasks().values().stream()
        .filter(TaskStates::isPlaced)
        .forEach(task -> count(task, task.getNodeId(), 1));
  }

  /// Returns the moves in order, the nodes that keep only tasks of global services, and the reason
  /// why each other node stays.
  static RearrangeResponse of(ClusterState state, boolean moveVolumes) {
    return new ConsolidatePlan(state, moveVolumes).pack();
  }

  private RearrangeResponse pack() {
    var byLoad = new ArrayList<>(open);
    byLoad.sort(
        Comparator.comparingDouble(this::load)
            .thenComparingInt(node -> board.tasks(node.getId()))
            .thenComparing(Node::getId));
    for (var node : byLoad) {
      var remark = packed.contains(node.getId()) ? "others are packed onto it" : empty(node);
      if (remark == null) {
        plan.addEmptiedNodeIds(node.getId());
        open.remove(node);
      } else {
        plan.addRemarksBuilder().setNodeId(node.getId()).setText(remark);
      }
    }
    return plan.addAllWarnings(Movable.warnings(state, plan.getMovesList())).build();
  }

  /// Empties the node, or returns the reason why it can't.
  private @Nullable String empty(Node node) {
    var tasks = new ArrayList<Task>();
    for (var task : state.tasksOfNode(node.getId())) {
      var service = state.service(task.getServiceId());
      if (service != null
          && TaskStates.isPlaced(task)
          && Defaults.isReplicated(service.getSpec())) {
        var obstacle = obstacle(service, task);
        if (obstacle != null) {
          return obstacle;
        }
        tasks.add(task);
      }
    }
    // The tasks that are hardest to place go first.
    tasks.sort(
        Comparator.comparingDouble((Task task) -> -share(task, node)).thenComparing(Task::getId));
    var targets = new LinkedHashMap<Task, String>();
    for (var task : tasks) {
      var to =
          plan.getMovesCount() + targets.size() < SpreadPlan.MOVES_MAX ? fullestFor(task) : null;
      if (to == null) {
        var reason =
            takers(task).findAny().isPresent()
                ? name(task) + " stays, so that its service is on two nodes"
                : "no other node may take " + name(task);
        targets.reversed().forEach((moved, target) -> move(moved, target, node.getId()));
        return reason;
      }
      move(task, node.getId(), to);
      targets.put(task, to);
    }
    packed.addAll(targets.values());
    targets.forEach((task, to) -> plan.addMoves(tied.move(task, to)));
    return null;
  }

  private @Nullable String obstacle(Service service, Task task) {
    if (Updates.isRolling(service)) {
      return "service " + service.getSpec().getName() + " is being updated";
    }
    if (task.getGenericResourcesCount() > 0) {
      return name(task) + " has generic resources of this node";
    }
    var volumes = tied.obstacle(task);
    if (volumes != null) {
      return volumes;
    }
    if (!Movable.isMovable(task, state)) {
      return name(task) + " does not run, or is being replaced";
    }
    var reserved = Revisions.reservations(state, task);
    return reserved.getNanoCpus() == 0 && reserved.getMemoryBytes() == 0
        ? name(task) + " reserves neither CPU nor memory"
        : null;
  }

  private @Nullable String fullestFor(Task task) {
    return takers(task)
        .filter(node -> !replicas(task).leavesOneNode(task.getNodeId(), node.getId(), 1))
        .max(Comparator.comparingDouble(this::load).thenComparing(Node::getId))
        .map(Node::getId)
        .orElse(null);
  }

  /// Returns the other nodes that may take the task and its volumes.
  private Stream<Node> takers(Task task) {
    return open.stream()
        .filter(node -> !node.getId().equals(task.getNodeId()))
        .filter(node -> board.mayTake(node, task) && tied.fits(node, task));
  }

  private void move(Task task, String from, String to) {
    board.move(task, from, to);
    count(task, from, -1);
    count(task, to, 1);
  }

  private void count(Task task, String nodeId, int sign) {
    replicas(task).add(nodeId, sign);
    var node = state.node(nodeId);
    if (node != null) {
      load.merge(nodeId, sign * share(task, node), Double::sum);
    }
  }

  private ReplicaCounts replicas(Task task) {
    return replicas.computeIfAbsent(task.getServiceId(), _ -> new ReplicaCounts());
  }

  private double load(Node node) {
    return load.getOrDefault(node.getId(), 0.0);
  }

  /// The share of the node's CPU or memory that the task reserves, whichever is larger.
  private double share(Task task, Node node) {
    var has = node.getDescription().getResources();
    var reserved = Revisions.reservations(state, task);
    return Math.max(
        (double) reserved.getNanoCpus() / Math.max(1, has.getNanoCpus()),
        (double) reserved.getMemoryBytes() / Math.max(1, has.getMemoryBytes()));
  }

  private String name(Task task) {
    return Movable.name(state, task.getServiceId(), task.getSlot());
  }
}
