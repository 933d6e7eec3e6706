package dev.skein.manager.capacity.rearrange;

import dev.skein.manager.plan.schedule.NamespaceAffinity;
import dev.skein.manager.plan.schedule.TrialPlacement;
import dev.skein.manager.service.state.DisruptionBudget;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.vm.plan.MigrationRules;
import dev.skein.manager.vm.state.Migrations;
import dev.skein.manager.volume.state.Replicas;
import dev.skein.model.node.NodeConditions;
import dev.skein.model.node.NodeStates;
import dev.skein.model.replica.ReplicaTraits;
import dev.skein.model.replica.ReplicaTraits.MoveKind;
import dev.skein.model.replica.ReplicaTraits.Trait;
import dev.skein.model.service.Defaults;
import dev.skein.proto.v1.Move;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;

/// Decides which tasks may be moved: running replicas that are alone in their slot.
public final class MovableTasks {
  private MovableTasks() {}

  /// Whether the service's replicas may be moved at all. Tasks of global services belong to their
  /// nodes. For replicas with volumes, ask [VolumeBoundReplicas] too.
  static boolean isMovable(Service service) {
    return ServiceStates.getsTasks(service)
        && ReplicaTraits.of(service.getSpec()).mayMove(MoveKind.WITH_VOLUMES);
  }

  /// Whether a task on another node may take over from this task now.
  public static boolean isMovable(Task task, ClusterState state) {
    if (!DisruptionBudget.isAvailable(task, state)
        || task.getSlot() == 0
        // Only the scheduler can assign another node's generic resources.
        || task.getGenericResourcesCount() > 0
        || Migrations.isMigrating(state, task)) {
      return false;
    }
    var service = state.service(task.getServiceId());
    return service != null
        && ServiceStates.getsTasks(service)
        && Replicas.traits(state, service, task).mayMove(MoveKind.WITH_VOLUMES)
        && !NamespaceAffinity.isJoined(state, service, task)
        && SlotHistory.of(state, Slot.of(task)).filling().size() == 1;
  }

  /// Whether the task [is movable][#isMovable(Task, ClusterState)], and its traits allow this kind
  /// of move.
  static boolean isMovable(Task task, ClusterState state, MoveKind kind) {
    var service = state.service(task.getServiceId());
    return service != null
        && isMovable(task, state)
        && Replicas.traits(state, service, task).mayMove(kind);
  }

  /// The number of wanted replicas that do not run.
  static long missing(Service service, ClusterState state) {
    var running = new HashSet<Integer>();
    for (var task : state.tasksOfService(service.getId())) {
      if (DisruptionBudget.isAvailable(task, state)) {
        running.add(task.getSlot());
      }
    }
    return Math.max(0, Defaults.replicas(service.getSpec()) - running.size());
  }

  /// Returns the task's move, which is a live migration if possible.
  public static Move move(ClusterState state, Task task, String toNodeId) {
    var target = Objects.requireNonNull(state.node(toNodeId));
    return Move.newBuilder()
        .setLive(task.getStatus().hasVm() && MigrationRules.whyNot(state, task, target) == null)
        .setTaskId(task.getId())
        .setServiceId(task.getServiceId())
        .setSlot(task.getSlot())
        .setFromNodeId(task.getNodeId())
        .setToNodeId(toNodeId)
        .build();
  }

  /// Says which VMs the moves restart, and which replicas stop first or leave their data behind.
  public static List<String> warnings(ClusterState state, List<Move> moves) {
    var warnings = new ArrayList<String>();
    for (var move : moves) {
      var task = state.task(move.getTaskId());
      var target = state.node(move.getToNodeId());
      var why =
          task != null && task.getStatus().hasVm() && !move.getLive() && target != null
              ? MigrationRules.whyNot(state, task, target)
              : null;
      if (task != null && why != null) {
        warnings.add(MigrationRules.warning(state, task, why));
      }
      if (task != null && !move.getLive() && move.getVolumesCount() == 0) {
        warnings.addAll(dataWarnings(state, task));
      }
    }
    return warnings;
  }

  private static List<String> dataWarnings(ClusterState state, Task task) {
    var service = Objects.requireNonNull(state.service(task.getServiceId()));
    var traits = Replicas.traits(state, service, task);
    var name = name(state, service.getId(), task.getSlot());
    var warnings = new ArrayList<String>();
    if (traits.has(Trait.LOCAL_DATA)) {
      warnings.add(
          "%s %s, and moves without it".formatted(name, traits.describe(Trait.LOCAL_DATA)));
    }
    if (traits.mustStopFirst()) {
      warnings.add(
          "%s %s, so it stops before its new task starts".formatted(name, traits.whyStopFirst()));
    }
    return warnings;
  }

  /// The nodes that are ready, active and not sick.
  public static List<Node> usableNodes(ClusterState state) {
    return state.nodes().values().stream()
        .filter(NodeStates::isReady)
        .filter(NodeStates::isActive)
        .filter(node -> !NodeConditions.isSick(node))
        .toList();
  }

  /// Orders the targets of a task's move: the fewest tasks of its service, then the fewest tasks.
  static Comparator<Node> leastLoaded(TrialPlacement board, Task task) {
    return Comparator.comparingInt((Node node) -> board.tasksOf(task.getServiceId(), node.getId()))
        .thenComparingInt(node -> board.tasks(node.getId()));
  }

  /// A replica's name for users, for example `web.3`.
  public static String name(ClusterState state, String serviceId, int slot) {
    var service = state.service(serviceId);
    return (service == null ? serviceId : service.getSpec().getName()) + "." + slot;
  }
}
