package dev.skein.manager.service.successor;

import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.TaskFactory;
import dev.skein.manager.service.state.DisruptionBudget;
import dev.skein.manager.service.state.DisruptionBudgets;
import dev.skein.manager.service.state.FailedMoves;
import dev.skein.manager.service.state.HeldCapacity;
import dev.skein.manager.service.state.JobRuns;
import dev.skein.manager.service.state.SingleAttempts;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotData;
import dev.skein.manager.service.state.SlotFailures;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.manager.service.state.WorkloadGroups;
import dev.skein.manager.volume.state.AnonymousWriters;
import dev.skein.manager.volume.state.ClaimedSlots;
import dev.skein.manager.volume.state.Replicas;
import dev.skein.manager.volume.state.Shares;
import dev.skein.model.replica.ReplicaTraits.Trait;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.DataMount;
import dev.skein.proto.v1.NodeFailures;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Decides how a slot's task is replaced. A planner gives the [Reason], and this class derives the
/// [Order], whether the [DisruptionBudget] applies, and what the successor inherits.
///
/// Made for one planning call, whose budgets it tracks; owned by its thread.
public final class Successors {
  /// Why a task is replaced.
  public enum Reason {
    /// It has ended, and its restart policy asks for another task.
    ENDED,
    /// Its node is down or gone.
    LOST,
    /// Its service is stopped while it does work that must not be repeated.
    INTERRUPTED,
    /// Its node is drained, or no longer satisfies its constraints.
    EVICTED,
    /// It is evicted, and the deadline has passed.
    EVICTION_OVERDUE,
    /// The host of its node shuts down.
    NODE_SHUTDOWN,
    /// It doesn't run its service's current revision.
    UPDATE,
    /// It runs, and moves to a chosen node.
    MOVE,
    /// It has not started, and its node can't start tasks or lacks its data.
    NODE_CANNOT_START,
    /// It didn't wait for its predecessor, which has since written to an anonymous volume.
    FIRST_WRITE,
    /// It must follow a task with which it shares namespaces.
    SHARED_NAMESPACE,
    /// A volume job needs it stopped.
    VOLUME_JOB
  }

  /// When the old task stops and the successor starts.
  public enum Order {
    /// The old task stops once the successor runs.
    START_FIRST,
    /// The old task stops once the successor is prepared, and then the successor starts.
    PREPARE_FIRST,
    /// The old task stops now, and the successor starts once it has stopped.
    STOP_FIRST,
    /// The old task stops now, and the successor doesn't wait for it.
    CONCURRENT,
    /// The old task is over. The successor waits only for earlier tasks that are still stopping.
    ALREADY_STOPPED
  }

  private final ClusterState state;
  private final TaskFactory tasks;
  private final Instant now;
  private final DisruptionBudgets budgets;
  // By service id.
  private final Map<String, List<NodeFailures>> faultsOfNodes = new HashMap<>();
  private final Map<String, Map<Integer, String>> roamingData = new HashMap<>();

  public Successors(ClusterState state, TaskFactory tasks, Instant now) {
    this.state = state;
    this.tasks = tasks;
    this.now = now;
    this.budgets = new DisruptionBudgets(state);
  }

  /// Returns the order in which the task and its successor stop and start.
  public Order order(Reason reason, Service service, Task task) {
    return switch (reason) {
      case ENDED, LOST -> Order.ALREADY_STOPPED;
      case INTERRUPTED, EVICTION_OVERDUE, FIRST_WRITE, SHARED_NAMESPACE, VOLUME_JOB ->
          Order.STOP_FIRST;
      // A task that has returned from a lost node serves meanwhile, and a slot has at most two.
      case EVICTED ->
          evictsStartFirst(service)
                  && mayOverlap(service, task)
                  && DisruptionBudget.isAvailable(task, state)
                  && history(task).filling().size() == 1
              ? Order.START_FIRST
              : Order.STOP_FIRST;
      case NODE_SHUTDOWN ->
          evictsStartFirst(service) && mayOverlap(service, task)
              ? Order.CONCURRENT
              : Order.STOP_FIRST;
      case UPDATE ->
          UpdateStates.isStartFirst(service)
                  && history(task).filling().stream().anyMatch(TaskStates::isRunning)
                  && mayOverlap(service, task)
              ? Order.START_FIRST
              : Order.STOP_FIRST;
      case MOVE -> mustStopFirst(service, task) ? Order.PREPARE_FIRST : Order.START_FIRST;
      // The task may be starting right now.
      case NODE_CANNOT_START ->
          mustStopFirst(service, task) || task.getDesiredState() == TaskState.TASK_STATE_READY
              ? Order.STOP_FIRST
              : Order.CONCURRENT;
    };
  }

  /// Whether the service's replicas leave a node start-first.
  public static boolean evictsStartFirst(Service service) {
    return !JobRuns.isJob(service)
        && UpdateStates.isStartFirst(service.getSpec().getUpdateConfig());
  }

  private boolean mustStopFirst(Service service, Task task) {
    return Replicas.mustStopFirst(state, service, task);
  }

  /// Whether start-first applies to the task's slot. Its data may be newer than the last review.
  private boolean mayOverlap(Service service, Task task) {
    return history(task).filling().stream()
        .noneMatch(old -> AnonymousWriters.mustStopFirst(state, service, old));
  }

  /// Returns what the replacements of this planning call have left of the service's budget.
  public DisruptionBudget budget(Service service) {
    return budgets.of(service);
  }

  /// Takes the replacement's share of the disruption budget, if the budget applies to it. A move
  /// takes its share when its old task is to stop, and any other replacement when it begins.
  ///
  /// @return false if the replacement has to wait
  public boolean takeBudget(Reason reason, Service service, Task task) {
    var slot = Slot.of(task);
    return switch (reason) {
      case ENDED,
          LOST,
          INTERRUPTED,
          EVICTION_OVERDUE,
          NODE_SHUTDOWN,
          NODE_CANNOT_START,
          FIRST_WRITE,
          SHARED_NAMESPACE ->
          true;
      // Jobs serve no clients.
      case EVICTED, VOLUME_JOB ->
          JobRuns.isJob(service)
              || !DisruptionBudget.isAvailable(task, state)
              || budget(service).move(slot, order(reason, service, task) == Order.START_FIRST);
      case UPDATE -> {
        var isStartFirst = order(reason, service, task) == Order.START_FIRST;
        yield WorkloadGroups.isClustered(service)
            ? budget(service).move(slot, isStartFirst)
            : isStartFirst || budget(service).takeDown(slot);
      }
      case MOVE -> budget(service).takeDown(slot);
    };
  }

  /// Stops the tasks that don't wait for their successor, and returns the successor.
  public Task.Builder replace(Reason reason, Service service, Task task, Plan.Builder plan) {
    var order = order(reason, service, task);
    var replaced = reason == Reason.UPDATE ? history(task).filling() : List.of(task);
    var kept =
        switch (order) {
          case START_FIRST, PREPARE_FIRST ->
              replaced.stream().filter(TaskStates::isRunning).limit(1).toList();
          case STOP_FIRST, CONCURRENT, ALREADY_STOPPED -> List.<Task>of();
        };
    for (var old : replaced) {
      if (!kept.contains(old)) {
        plan.desire(old, TaskState.TASK_STATE_SHUTDOWN);
      }
    }
    return create(reason, order, service, task);
  }

  /// Returns the successor, for a caller that stops the old task itself.
  public Task.Builder create(Reason reason, Service service, Task task) {
    return create(reason, order(reason, service, task), service, task);
  }

  private Task.Builder create(Reason reason, Order order, Service service, Task task) {
    // Only an update changes the slot's revision, and it may have paused for a reason.
    var version =
        reason != Reason.UPDATE && SpecRevisions.has(service, task)
            ? task.getSpecVersion()
            : service.getSpecVersion();
    var successor = tasks.create(service, Slot.of(task), version, desiredState(order, task), now);
    if (reason != Reason.UPDATE && SingleAttempts.isUsed(service, task)) {
      var failed = TaskFactory.status(TaskState.TASK_STATE_FAILED, "not repeated", now);
      return withCounters(task, successor)
          .setNodeId(task.getNodeId())
          .setDesiredState(TaskState.TASK_STATE_RUNNING)
          .setStatus(failed.setErr(SingleAttempts.error(task)));
    }
    if (AnonymousWriters.isWatched(state, service)) {
      successor.setOverlapsTaskId(findOverlappedId(reason, order, task));
    }
    return withDataNode(service, task, inherit(reason, service, task, successor));
  }

  /// Returns the id of the running task that the successor doesn't wait for, or "".
  private String findOverlappedId(Reason reason, Order order, Task task) {
    var isOverlap = order == Order.START_FIRST || order == Order.CONCURRENT;
    return history(task).filling().stream()
        .filter(TaskStates::isRunning)
        .map(Task::getId)
        // A start-first successor that is itself replaced leaves its predecessor running.
        .filter(id -> isOverlap || (reason != Reason.UPDATE && id.equals(task.getOverlapsTaskId())))
        .findFirst()
        .orElse("");
  }

  /// Returns the successor that takes over from a running task on another node.
  public Task.Builder move(Task task, String toNodeId) {
    var service = Objects.requireNonNull(state.service(task.getServiceId()));
    return create(Reason.MOVE, service, task)
        .setNodeId(toNodeId)
        .setFailedMoves(FailedMoves.before(state, service.getId(), toNodeId, now));
  }

  /// Returns the task for an empty slot. If the slot was filled before, the task waits until the
  /// earlier tasks have stopped.
  public Task.Builder fill(Service service, Slot slot, long specVersion) {
    var history = SlotHistory.of(state, slot);
    var desired = desiredState(history.hasOneThatMayRun(state));
    var last = history.tasks().isEmpty() ? null : history.tasks().getLast();
    return withDataNode(service, last, tasks.create(service, slot, specVersion, desired, now));
  }

  /// Tells a task where its slot has data that doesn't pin it.
  private Task.Builder withDataNode(Service service, @Nullable Task last, Task.Builder task) {
    var claimed =
        service.getSpec().getVolumeRoaming()
            ? roamingData
                .computeIfAbsent(service.getId(), _ -> findRoamingData(service))
                .get(task.getSlot())
            : null;
    if (claimed != null && task.getSlot() > 0) {
      return task.setDataNodeId(claimed);
    }
    return last == null ? task : SlotData.passOn(service, last, task);
  }

  private Map<Integer, String> findRoamingData(Service service) {
    if (!Replicas.traits(state, service).has(Trait.LOCAL_DATA)) {
      return Map.of();
    }
    var sources =
        DataMount.written(service.getSpec().getTaskTemplate()).stream()
            .filter(mount -> !Shares.isShare(service, mount))
            .map(DataMount::source)
            .toList();
    return ClaimedSlots.nodes(state, service, sources::contains);
  }

  private TaskState desiredState(Order order, Task task) {
    return desiredState(
        switch (order) {
          case START_FIRST, CONCURRENT -> false;
          case PREPARE_FIRST -> true;
          case STOP_FIRST -> history(task).hasOneThatMayRun(state);
          case ALREADY_STOPPED -> history(task).hasOneStoppingBeside(task, state);
        });
  }

  /// The restart planner starts a task that waits.
  private static TaskState desiredState(boolean waits) {
    return waits ? TaskState.TASK_STATE_READY : TaskState.TASK_STATE_RUNNING;
  }

  private Task.Builder inherit(Reason reason, Service service, Task task, Task.Builder successor) {
    return switch (reason) {
      // The old revision's restarts and failures say nothing about the new one.
      case UPDATE ->
          successor.addAllFailures(
              faultsOfNodes.computeIfAbsent(
                  service.getId(),
                  id -> SlotFailures.faultsOfNodes(state.tasksOfService(id), now)));
      // A restarted replica keeps its capacity, and remembers where it has failed.
      case ENDED -> {
        withCounters(task, successor);
        if (task.getSlot() > 0 && task.getStatus().getState() != TaskState.TASK_STATE_SHUTDOWN) {
          successor.clearFailures().addAllFailures(SlotFailures.after(task, now));
        }
        yield HeldCapacity.hold(successor, task.getNodeId());
      }
      case MOVE -> withCounters(task, successor).setMovedFrom(task.getId());
      // The restart delay still applies on another node.
      case NODE_CANNOT_START ->
          withCounters(
              task,
              task.hasStartAfter() ? successor.setStartAfter(task.getStartAfter()) : successor);
      case LOST,
          INTERRUPTED,
          EVICTED,
          EVICTION_OVERDUE,
          NODE_SHUTDOWN,
          FIRST_WRITE,
          SHARED_NAMESPACE,
          VOLUME_JOB ->
          withCounters(task, successor);
    };
  }

  /// Lets a successor continue its predecessor's counts of restarts and failures.
  private static Task.Builder withCounters(Task task, Task.Builder successor) {
    if (task.hasRestartWindowStart()) {
      successor.setRestartWindowStart(task.getRestartWindowStart());
    }
    return successor
        .setRestarts(task.getRestarts())
        .setRestartStreak(task.getRestartStreak())
        .addAllFailures(task.getFailuresList());
  }

  private SlotHistory history(Task task) {
    return SlotHistory.of(state, Slot.of(task));
  }
}
