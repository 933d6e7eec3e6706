package dev.skein.manager.plan.rearrange;

import dev.skein.manager.fact.Lineage;
import dev.skein.manager.fact.Updates;
import dev.skein.manager.plan.schedule.MoveBoard;
import dev.skein.model.Defaults;
import dev.skein.model.TaskStates;
import dev.skein.model.Vms;
import dev.skein.proto.v1.Move;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeRemark;
import dev.skein.proto.v1.Resources;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import dev.skein.state.Revisions;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Plans which nodes can be emptied by packing their replicas onto others, by reserved resources.
/// The emptiest nodes come first, and each replica goes to the fullest node with room for it. A
/// node is emptied completely or not at all; one that received replicas stays. A replica without
/// reservations stays, because its needs are unknown, and a service on several nodes stays on at
/// least two. Pure; lives for one plan.
///
/// @param moves the moves, in order
/// @param emptied ids of the nodes left with only tasks of global services
/// @param remarks why each of the other nodes stays
record ConsolidatePlan(List<Move> moves, List<String> emptied, List<NodeRemark> remarks) {
  static ConsolidatePlan of(ClusterState state, boolean moveVolumes) {
    return new Packing(state, moveVolumes).pack();
  }

  private static final class Packing {
    private final ClusterState state;
    private final MoveBoard board;
    private final TiedReplicas tied;
    private final List<Node> nodes;
    private final Map<String, Double> load = new HashMap<>();
    private final Set<String> packed = new HashSet<>();
    private final Set<String> gone = new HashSet<>();
    // The nodes of each service's replicas, after the moves planned so far.
    private final Map<String, Map<String, Integer>> places = new HashMap<>();
    private final List<Move> moves = new ArrayList<>();
    private final List<String> emptied = new ArrayList<>();
    private final List<NodeRemark> remarks = new ArrayList<>();

    private record Step(Task task, String to) {}

    Packing(ClusterState state, boolean moveVolumes) {
      this.tied = new TiedReplicas(state, moveVolumes);
      this.state = state;
      this.board = new MoveBoard(state);
      this.nodes = Movable.usableNodes(state);
      for (var task : state.tasks().values()) {
        if (isThere(task)) {
          place(task.getServiceId(), task.getNodeId(), 1);
          weigh(task, task.getNodeId(), 1);
        }
      }
    }

    ConsolidatePlan pack() {
      var byLoad = new ArrayList<>(nodes);
      byLoad.sort(
          Comparator.comparingDouble(this::load)
              .thenComparingInt(node -> board.tasks(node.getId()))
              .thenComparing(Node::getId));
      for (var node : byLoad) {
        var remark = packed.contains(node.getId()) ? "others are packed onto it" : empty(node);
        if (remark != null) {
          remarks.add(NodeRemark.newBuilder().setNodeId(node.getId()).setText(remark).build());
        }
      }
      return new ConsolidatePlan(List.copyOf(moves), List.copyOf(emptied), List.copyOf(remarks));
    }

    /// Empties the node, or returns the reason why it can't.
    private @Nullable String empty(Node node) {
      var tasks = new ArrayList<Task>();
      for (var task : state.tasksOfNode(node.getId())) {
        var service = state.service(task.getServiceId());
        if (service == null || !isThere(task) || !Defaults.isReplicated(service.getSpec())) {
          continue;
        }
        var obstacle = obstacle(service, task);
        if (obstacle != null) {
          return obstacle;
        }
        tasks.add(task);
      }
      // The tasks that are hardest to place go first.
      tasks.sort(
          Comparator.comparingDouble((Task task) -> -share(task, node)).thenComparing(Task::getId));
      var steps = new ArrayList<Step>();
      gone.add(node.getId());
      for (var task : tasks) {
        var to = moves.size() + steps.size() < SpreadPlan.MOVES_MAX ? fullestFor(task, node) : null;
        if (to == null) {
          var reason = refusal(task);
          steps.reversed().forEach(step -> move(step.task, step.to, node.getId()));
          gone.remove(node.getId());
          return reason;
        }
        move(task, node.getId(), to);
        steps.add(new Step(task, to));
      }
      for (var step : steps) {
        packed.add(step.to);
        moves.add(tied.move(step.task, step.to));
      }
      emptied.add(node.getId());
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
      var reserved = reserved(task);
      return reserved.getNanoCpus() == 0 && reserved.getMemoryBytes() == 0
          ? name(task) + " reserves neither CPU nor memory"
          : null;
    }

    private @Nullable String fullestFor(Task task, Node from) {
      return nodes.stream()
          .filter(node -> !gone.contains(node.getId()))
          .filter(node -> mayTake(node, task))
          .filter(node -> staysOnTwo(task, from.getId(), node.getId()))
          .max(Comparator.comparingDouble(this::load).thenComparing(Node::getId))
          .map(Node::getId)
          .orElse(null);
    }

    private boolean mayTake(Node node, Task task) {
      return board.mayTake(node, task) && tied.fits(node, task);
    }

    /// Why the task can't be moved.
    private String refusal(Task task) {
      var hasRoom =
          nodes.stream().anyMatch(node -> !gone.contains(node.getId()) && mayTake(node, task));
      return hasRoom
          ? name(task) + " stays, so that its service is on two nodes"
          : "no other node may take " + name(task);
    }

    private boolean staysOnTwo(Task task, String from, String to) {
      var now = places.getOrDefault(task.getServiceId(), Map.of());
      var after = new HashSet<>(now.keySet());
      after.add(to);
      if (now.getOrDefault(from, 0) == 1) {
        after.remove(from);
      }
      return now.size() < 2 || after.size() >= 2;
    }

    private void move(Task task, String from, String to) {
      board.move(task, from, to);
      place(task.getServiceId(), from, -1);
      place(task.getServiceId(), to, 1);
      weigh(task, from, -1);
      weigh(task, to, 1);
    }

    private void weigh(Task task, String nodeId, int sign) {
      var node = state.node(nodeId);
      if (node != null) {
        load.merge(nodeId, sign * share(task, node), Double::sum);
      }
    }

    private void place(String serviceId, String nodeId, int sign) {
      places
          .computeIfAbsent(serviceId, id -> new HashMap<>())
          .merge(nodeId, sign, (a, b) -> a + b == 0 ? null : a + b);
    }

    private double load(Node node) {
      return load.getOrDefault(node.getId(), 0.0);
    }

    private static boolean isThere(Task task) {
      return TaskStates.isLive(task) && !Lineage.wasNeverAssigned(task);
    }

    private Resources reserved(Task task) {
      var service = state.service(task.getServiceId());
      var revision = service == null ? null : Revisions.find(service, task.getSpecVersion());
      return revision == null
          ? Resources.getDefaultInstance()
          : Vms.reservations(revision.getTask());
    }

    /// The share of the node's CPU or memory that the task reserves, whichever is larger.
    private double share(Task task, Node node) {
      var has = node.getDescription().getResources();
      var reserved = reserved(task);
      return Math.max(
          (double) reserved.getNanoCpus() / Math.max(1, has.getNanoCpus()),
          (double) reserved.getMemoryBytes() / Math.max(1, has.getMemoryBytes()));
    }

    private String name(Task task) {
      return Movable.name(state, task.getServiceId(), task.getSlot());
    }
  }
}
