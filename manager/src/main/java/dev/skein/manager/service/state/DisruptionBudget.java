package dev.skein.manager.service.state;

import dev.skein.model.service.Defaults;
import dev.skein.model.service.Mode;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;

/// Counts how many more replicas of a service may be taken down on purpose now. Updates and
/// evictions ask here first, so that together they respect the service's `max_unavailable`: a
/// replica that one of them took down, or that failed, counts for both.
///
/// Derived from the tasks alone, so it survives a change of leader. A replica is available while a
/// task of its slot runs and is wanted. Two kinds of slots count neither as available nor as
/// missing: those whose task ended and is not to be replaced, and a global service's on a node that
/// is down.
///
/// Made for one planning call, on the state that the earlier planners left; owned by its thread.
public final class DisruptionBudget {
  private final long unavailableMax;
  private final long movesMax;
  private final Set<Slot> available = new HashSet<>();
  private long unavailable;
  private long moving;

  private DisruptionBudget(long unavailableMax, long movesMax) {
    this.unavailableMax = unavailableMax;
    this.movesMax = movesMax;
  }

  /// The budget that the service's tasks leave.
  public static DisruptionBudget of(ClusterState state, Service service) {
    var spec = service.getSpec();
    var parallelism = Defaults.updateParallelism(spec.getUpdateConfig());
    var budget =
        new DisruptionBudget(
            spec.hasMaxUnavailable() ? spec.getMaxUnavailable() : Long.MAX_VALUE,
            parallelism == 0 ? Long.MAX_VALUE : parallelism);
    var slots = new TreeMap<Slot, List<Task>>();
    for (var task : state.tasksOfService(service.getId())) {
      if (TaskStates.wantsToRun(task)) {
        slots.computeIfAbsent(Slot.of(task), slot -> new ArrayList<>(1)).add(task);
      }
    }
    slots.forEach((slot, filling) -> budget.count(slot, filling, state));
    if (Mode.of(spec) == Mode.REPLICATED) {
      // Replicas that the reconciler has not created yet are missing too.
      budget.unavailable += Math.max(0, Defaults.replicas(spec) - slots.size());
    }
    return budget;
  }

  private void count(Slot slot, List<Task> filling, ClusterState state) {
    if (filling.size() > 1) {
      moving++;
    }
    if (filling.stream().anyMatch(task -> isAvailable(task, state))) {
      available.add(slot);
    } else if (filling.stream().anyMatch(task -> isMissing(slot, task, state))) {
      unavailable++;
    }
  }

  /// Whether the task serves as a replica.
  public static boolean isAvailable(Task task, ClusterState state) {
    return TaskStates.isRunning(task)
        && TaskStates.wantsToRun(task)
        && !SlotHistory.isLost(task, state);
  }

  private static boolean isMissing(Slot slot, Task task, ClusterState state) {
    return !TaskStates.isTerminal(task.getStatus().getState())
        && !(slot.isOfGlobalService() && SlotHistory.isLost(task, state));
  }

  /// How many replicas are missing.
  public long unavailable() {
    return unavailable;
  }

  /// How many more available replicas may be taken down; practically unlimited if the service sets
  /// no `max_unavailable`.
  public long left() {
    return Math.max(0, unavailableMax - unavailable);
  }

  /// Takes down a slot's replica if the budget allows it. An unavailable replica costs nothing.
  ///
  /// @return whether it may be taken down
  public boolean takeDown(Slot slot) {
    if (!available.contains(slot)) {
      return true;
    }
    if (left() == 0) {
      return false;
    }
    available.remove(slot);
    unavailable++;
    return true;
  }

  /// Moves a slot's replica to another node if the budget allows it. Without `max_unavailable`, the
  /// update's parallelism limits the moves.
  ///
  /// @param startFirst whether the replica stays until its replacement runs. It is then never
  ///     missing, and only the parallelism limits the moves
  /// @return whether it may be moved now
  public boolean move(Slot slot, boolean startFirst) {
    if (!available.contains(slot)) {
      return true;
    }
    if (startFirst || unavailableMax == Long.MAX_VALUE) {
      if (unavailable + moving >= movesMax) {
        return false;
      }
      if (startFirst) {
        moving++;
        return true;
      }
    }
    return takeDown(slot);
  }
}
