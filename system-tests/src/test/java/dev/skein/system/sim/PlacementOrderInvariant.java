package dev.skein.system.sim;

import static dev.skein.system.sim.CommitInvariants.require;

import dev.skein.manager.service.state.Slot;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ClusterState;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/// A task does not stay pending because less constrained tasks, which were pending at the same
/// time, took its nodes although all would have fit.
///
/// This does not ask for optimal bin packing. Tasks that have the same choice of nodes may still
/// crowd each other out.
final class PlacementOrderInvariant {
  /// The ids of the tasks that replace one on a node that is up. Its capacity is held for them.
  private final Set<String> successors = new TreeSet<>();

  void check(PlannedStep step) {
    var state = step.after();
    for (var task : step.tasks()) {
      if (step.before().task(task.getId()) == null && hasANode(Slot.of(task), step.before())) {
        successors.add(task.getId());
      }
    }
    var placed =
        step.tasks().stream()
            .filter(task -> step.places(task) && isFree(task, state))
            .filter(task -> !successors.contains(task.getId()))
            .toList();
    var pending = state.tasks().values().stream().filter(PlannedStep::isPending).toList();
    if (placed.isEmpty()
        || pending.stream().anyMatch(task -> successors.contains(task.getId()))
        || state.tasks().values().stream().anyMatch(task -> isStopping(task, state))) {
      return;
    }
    for (var task : pending) {
      if (task.getStatus().getState() == TaskState.TASK_STATE_PENDING && isFree(task, state)) {
        wasNotCrowdedOut(task, placed, state);
      }
    }
  }

  private static boolean hasANode(Slot slot, ClusterState state) {
    return slot.tasks(state).stream()
        .filter(task -> TaskStates.wantsToRun(task) && !PlannedStep.isPending(task))
        .anyMatch(task -> !PlannedStep.isLost(task, state));
  }

  private static boolean isStopping(Task task, ClusterState state) {
    var observed = task.getStatus().getState();
    return !TaskStates.wantsToRun(task)
        && !TaskStates.isBefore(observed, TaskState.TASK_STATE_ASSIGNED)
        && !TaskStates.isTerminal(observed)
        && !PlannedStep.isLost(task, state);
  }

  /// Whether nothing but its own current spec decides where the task goes.
  private static boolean isFree(Task task, ClusterState state) {
    var demand = Demand.of(task, state);
    return task.getMovedFrom().isEmpty()
        && demand.version() == demand.service().getSpecVersion()
        && demand.pinnedData().isEmpty()
        && ProgressOracle.companions(demand, state).isEmpty();
  }

  private static void wasNotCrowdedOut(Task pending, List<Task> placed, ClusterState state) {
    var atFirst = new PlacementOracle(state, placed::contains);
    var rivals =
        placed.stream()
            .filter(task -> choices(task, atFirst, state) > choices(pending, atFirst, state))
            .filter(task -> eligible(task, state) > eligible(pending, state))
            .toList();
    var all = Stream.concat(Stream.of(pending), rivals.stream()).toList();
    require(
        rivals.isEmpty()
            || choices(pending, new PlacementOracle(state, _ -> false), state) > 0
            || !new PlacementOracle(state, rivals::contains)
                .fitTogether(all, PlacementOrderInvariant::only),
        "task %s stays pending although all would fit: the less constrained tasks %s took its"
            + " nodes",
        pending.getId(),
        rivals.stream().map(Task::getId).toList());
  }

  private static String only(Task task) {
    return task.getSlot() == 0 ? task.getNodeId() : "";
  }

  private static int choices(Task task, PlacementOracle oracle, ClusterState state) {
    return oracle.places(Demand.of(task, state), only(task)).size();
  }

  private static int eligible(Task task, ClusterState state) {
    return choices(task, new PlacementOracle(state, _ -> true), state);
  }
}
