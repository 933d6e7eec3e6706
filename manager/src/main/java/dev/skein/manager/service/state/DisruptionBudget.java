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
import org.jspecify.annotations.Nullable;

/// Counts how many more replicas of a service may be taken down on purpose now. Updates and
/// evictions ask here first, so that together they respect the service's `max_unavailable`: a
/// replica that one of them took down, or that failed, counts for both.
///
/// Derived from the tasks alone, so it survives a change of leader. A replica is available while a
/// task of its slot runs and is wanted. Two kinds of slots count neither as available nor as
/// missing: those whose task ended and is not to be replaced, and a global service's on a node that
/// is down.
///
/// The members of a clustered workload share one budget, by default of one replica. A slot whose
/// task is not replaced counts as missing there, because its cluster still counts on it. So does a
/// member whose last health check has failed. Unlike members that are down, such members are taken
/// down only within the budget, because all checks fail together when a cluster loses its quorum.
///
/// Made for one planning call, on the state that the earlier planners left; owned by its thread.
public final class DisruptionBudget {
  private final long unavailableMax;
  private final long movesMax;
  private final Set<Slot> available = new HashSet<>();
  // The members that run, but fail their health checks. They count as unavailable too.
  private final Set<Slot> failing = new HashSet<>();
  private long unavailable;
  private long moving;
  // The first slot that is missing, or else being moved.
  private @Nullable Slot disrupted;

  private DisruptionBudget(long unavailableMax, long movesMax) {
    this.unavailableMax = unavailableMax;
    this.movesMax = movesMax;
  }

  /// The budget that the tasks of the service, or of its workload group, leave.
  public static DisruptionBudget of(ClusterState state, Service service) {
    if (!WorkloadGroups.isClustered(service)) {
      return ofOwnTasks(state, service);
    }
    var members = WorkloadGroups.members(state, service);
    var limit =
        members.stream()
            .map(Service::getSpec)
            .mapToLong(spec -> spec.hasMaxUnavailable() ? spec.getMaxUnavailable() : 1)
            .min()
            .orElse(1);
    var budget = new DisruptionBudget(limit, Math.max(1, limit));
    members.forEach(member -> budget.count(member, true, state));
    return budget;
  }

  /// How many of the service's own replicas are missing.
  public static long missing(ClusterState state, Service service) {
    return ofOwnTasks(state, service).unavailable;
  }

  /// Whether the service limits its unavailable replicas at all.
  public static boolean isLimited(Service service) {
    return service.getSpec().hasMaxUnavailable() || WorkloadGroups.isClustered(service);
  }

  private static DisruptionBudget ofOwnTasks(ClusterState state, Service service) {
    var spec = service.getSpec();
    var parallelism = Defaults.updateParallelism(spec.getUpdateConfig());
    var budget =
        new DisruptionBudget(
            spec.hasMaxUnavailable() ? spec.getMaxUnavailable() : Long.MAX_VALUE,
            parallelism == 0 ? Long.MAX_VALUE : parallelism);
    budget.count(service, false, state);
    return budget;
  }

  private void count(Service service, boolean isClustered, ClusterState state) {
    var slots = new TreeMap<Slot, List<Task>>();
    for (var task : state.tasksOfService(service.getId())) {
      if (TaskStates.wantsToRun(task)) {
        slots.computeIfAbsent(Slot.of(task), slot -> new ArrayList<>(1)).add(task);
      }
    }
    slots.forEach((slot, filling) -> {
      if (filling.size() > 1) {
        countMove(slot);
      }
      if (filling.stream().anyMatch(task -> isAvailable(task, state))) {
        available.add(slot);
        if (isClustered && filling.stream().noneMatch(task -> isHealthy(task, state))) {
          failing.add(slot);
          miss(slot);
        }
      } else if (isClustered || filling.stream().anyMatch(task -> isMissing(slot, task, state))) {
        miss(slot);
      }
    });
    if (Mode.of(service.getSpec()) == Mode.REPLICATED) {
      // Replicas that the reconciler has not created yet are missing too.
      for (var number = slots.size(); number < Defaults.replicas(service.getSpec()); number++) {
        miss(Slot.numbered(service.getId(), number + 1));
      }
    }
  }

  private void miss(Slot slot) {
    disrupted = unavailable++ == 0 ? slot : disrupted;
  }

  private void countMove(Slot slot) {
    moving++;
    disrupted = disrupted == null ? slot : disrupted;
  }

  /// Whether the task serves as a replica.
  public static boolean isAvailable(Task task, ClusterState state) {
    return TaskStates.isRunning(task)
        && TaskStates.wantsToRun(task)
        && !SlotHistory.isLost(task, state);
  }

  private static boolean isHealthy(Task task, ClusterState state) {
    return isAvailable(task, state) && task.getStatus().getHealth().getFailingStreak() == 0;
  }

  private static boolean isMissing(Slot slot, Task task, ClusterState state) {
    return !TaskStates.isTerminal(task.getStatus().getState())
        && !(slot.isOfGlobalService() && SlotHistory.isLost(task, state));
  }

  /// How many replicas are missing, in all services that share the budget.
  public long unavailable() {
    return unavailable;
  }

  /// How many replicas may be missing at once.
  public long limit() {
    return unavailableMax;
  }

  /// Whether more than half of the replicas are healthy.
  public boolean hasHealthyMajority() {
    return available.size() - failing.size() > unavailable;
  }

  /// Returns a slot that uses up the budget, or null if all replicas serve.
  public @Nullable Slot disrupted() {
    return disrupted;
  }

  /// Whether the slot has a replica that runs, and was not taken down.
  public boolean serves(Slot slot) {
    return available.contains(slot);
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
    if (unavailableBeside(slot) >= unavailableMax) {
      return false;
    }
    available.remove(slot);
    if (!failing.remove(slot)) {
      miss(slot);
    }
    return true;
  }

  /// Members that fail their health checks don't wait for each other, or none could get a fix.
  private long unavailableBeside(Slot slot) {
    return failing.contains(slot) ? unavailable - failing.size() : unavailable;
  }

  /// Moves a slot's replica to another node if the budget allows it. Without `max_unavailable`, the
  /// update's parallelism limits the moves.
  ///
  /// @param startFirst whether the replica stays until its replacement runs. It is then never
  ///   missing, and only the parallelism limits the moves
  /// @return whether it may be moved now
  public boolean move(Slot slot, boolean startFirst) {
    if (!available.contains(slot)) {
      return true;
    }
    if (startFirst || unavailableMax == Long.MAX_VALUE) {
      if (unavailableBeside(slot) + moving >= movesMax) {
        return false;
      }
      if (startFirst) {
        countMove(slot);
        return true;
      }
    }
    return takeDown(slot);
  }
}
