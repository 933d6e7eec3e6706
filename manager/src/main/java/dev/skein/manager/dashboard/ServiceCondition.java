package dev.skein.manager.dashboard;

import static dev.skein.proto.v1.Condition.CONDITION_CHANGING;
import static dev.skein.proto.v1.Condition.CONDITION_DEGRADED;
import static dev.skein.proto.v1.Condition.CONDITION_FAILING;
import static dev.skein.proto.v1.Condition.CONDITION_HEALTHY;
import static dev.skein.proto.v1.Condition.CONDITION_IDLE;

import dev.skein.manager.plan.schedule.RequirementsCache;
import dev.skein.manager.service.state.JobRuns;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.model.Defaults;
import dev.skein.model.Mode;
import dev.skein.model.TaskStates;
import dev.skein.model.Times;
import dev.skein.proto.v1.Condition;
import dev.skein.proto.v1.HealthState;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.SpecRevisions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The condition of a service and of its tasks. It only counts, which is much cheaper than an
/// explanation.
final class ServiceCondition {
  /// A restarted task counts as failing until it has outlived its predecessor by this time.
  private static final Duration FAILING_MARGIN = Duration.ofSeconds(5);

  /// A restarted task counts as degraded until it has run twice as long as its predecessor, and
  /// this time. A first crash after a longer run is an accident, not a crash loop.
  private static final Duration STABLE = Duration.ofSeconds(30);

  /// Any crash after a longer run than this is an accident.
  private static final Duration LOOP_MAX = Duration.ofMinutes(5);

  final Service service;
  final Condition condition;

  /// The number of wanted tasks, without those that have completed for good.
  final long wanted;

  /// The tasks that should run, with their conditions.
  final List<Rated> tasks = new ArrayList<>();

  private final ViewContext context;
  private final Collection<Task> all;
  private long running;
  private @Nullable Map<Slot, Task> ended;
  private @Nullable RequirementsCache revisions;

  record Rated(Task task, Condition condition) {}

  ServiceCondition(ViewContext context, Service service) {
    this.context = context;
    this.service = service;
    this.all = context.state.tasksOfService(service.getId());
    var mode = Mode.of(service.getSpec());
    var conditions = new ConditionCounts();
    var filled = new HashSet<Slot>();
    var runningOn = new HashSet<String>();
    var lastRunning = 0;
    var isOutdated = false;
    for (var task : all) {
      if (!TaskStates.wantsToRun(task) || (mode.isJob() && !JobRuns.goesOn(service, task))) {
        continue;
      }
      var rated = conditionOf(task);
      conditions.add(rated);
      if (rated == CONDITION_IDLE) {
        continue;
      }
      tasks.add(new Rated(task, rated));
      if (rated == CONDITION_HEALTHY || isRunning(task)) {
        // Tasks come in the order of their slots, and a slot counts once.
        var isFirst =
            task.getSlot() == 0 ? runningOn.add(task.getNodeId()) : task.getSlot() != lastRunning;
        running += isFirst ? 1 : 0;
        lastRunning = task.getSlot();
      }
      if (mode != Mode.REPLICATED && !(task.getSlot() == 0 && context.isLost(task))) {
        filled.add(Slot.of(task).inIteration(0));
      }
      isOutdated |= !mode.isJob() && !isCurrent(task);
    }
    wanted =
        mode == Mode.REPLICATED && !ServiceStates.isHalted(service)
            ? Math.max(0, Defaults.replicas(service.getSpec()) - conditions.count(CONDITION_IDLE))
            : filled.size();
    condition = judge(conditions, isOutdated);
  }

  private Condition judge(ConditionCounts of, boolean isOutdated) {
    if (of.count(CONDITION_FAILING) + of.count(CONDITION_DEGRADED) > 0
        || UpdateStates.isPaused(service)) {
      var serving = of.count(CONDITION_HEALTHY) + of.count(CONDITION_DEGRADED);
      return serving == 0 && !tasks.isEmpty() ? CONDITION_FAILING : CONDITION_DEGRADED;
    }
    if (isOutdated || running() != wanted || UpdateStates.isRolling(service)) {
      return CONDITION_CHANGING;
    }
    return wanted == 0 ? CONDITION_IDLE : CONDITION_HEALTHY;
  }

  /// The number of slots with a running task.
  long running() {
    return running;
  }

  boolean isOn(String nodeId) {
    return tasks.stream().anyMatch(each -> each.task.getNodeId().equals(nodeId));
  }

  /// The number of tasks that run the current spec.
  long updated() {
    return tasks.stream().filter(each -> isRunning(each.task) && isCurrent(each.task)).count();
  }

  private boolean isRunning(Task task) {
    return TaskStates.isRunning(task)
        && task.getStatus().getHealth().getStatus() != HealthState.HEALTH_STATE_UNHEALTHY
        && !context.isLost(task);
  }

  boolean isCurrent(Task task) {
    return SpecRevisions.isCurrent(service, task)
        || revisions().isUpToDate(task, context.state.node(task.getNodeId()));
  }

  RequirementsCache revisions() {
    if (revisions == null) {
      revisions = new RequirementsCache(service);
    }
    return revisions;
  }

  /// Returns the condition of any task of the service.
  Condition conditionOf(Task task) {
    var state = task.getStatus().getState();
    if (TaskStates.isTerminal(state)) {
      return hasCrashed(task)
          ? CONDITION_FAILING
          : isReplaced(task) ? CONDITION_CHANGING : CONDITION_IDLE;
    }
    if (!TaskStates.wantsToRun(task)) {
      return context.isLost(task) ? CONDITION_IDLE : CONDITION_CHANGING;
    }
    if (isRunning(task)) {
      return task.getRestarts() == 0 ? CONDITION_HEALTHY : afterRestart(task);
    }
    var isStuck =
        state == TaskState.TASK_STATE_RUNNING
            || context.isLost(task)
            || (SlotHistory.wasNeverAssigned(task) && !task.getStatus().getErr().isEmpty());
    return isStuck || crashBefore(task) != null ? CONDITION_FAILING : CONDITION_CHANGING;
  }

  /// Whether the task's node has stopped it by itself.
  private static boolean isReplaced(Task task) {
    return TaskStates.wantsToRun(task) && !JobRuns.isComplete(task);
  }

  /// For a server that is restarted whenever it ends, every exit is a crash.
  private boolean hasCrashed(Task task) {
    if (!JobRuns.isComplete(task)) {
      return task.getStatus().getState() != TaskState.TASK_STATE_SHUTDOWN;
    }
    return !JobRuns.isJob(service) && !ServiceStates.hasCompleted(service, task);
  }

  /// A task of a crash loop is not healthy between its crashes.
  private Condition afterRestart(Task task) {
    var age = Times.instant(task.getRunningSince()).until(context.now);
    var crashed =
        age.compareTo(LOOP_MAX.multipliedBy(2).plus(STABLE)) > 0 ? null : crashBefore(task);
    if (crashed == null) {
      return CONDITION_HEALTHY;
    }
    var ran =
        crashed.hasRunningSince()
            ? Times.instant(crashed.getRunningSince()).until(Times.instant(crashed.getUpdatedAt()))
            : Duration.ZERO;
    if (ran.compareTo(task.getRestarts() == 1 ? STABLE : LOOP_MAX) > 0
        || age.compareTo(ran.multipliedBy(2).plus(STABLE)) > 0) {
      return CONDITION_HEALTHY;
    }
    return age.compareTo(ran.plus(FAILING_MARGIN)) > 0 ? CONDITION_DEGRADED : CONDITION_FAILING;
  }

  /// Returns the crashed task that this task replaces, an empty task if the history no longer has
  /// it, or null if this task is not a restart.
  @Nullable Task crashBefore(Task task) {
    if (task.getRestarts() == 0) {
      return null;
    }
    if (ended == null) {
      ended = new HashMap<>();
      for (var each : all) {
        if (!TaskStates.wantsToRun(each)) {
          ended.merge(Slot.of(each), each, ServiceCondition::later);
        }
      }
    }
    var before = ended.get(Slot.of(task));
    if (before == null) {
      return task.hasStartAfter() ? Task.getDefaultInstance() : null;
    }
    return TaskStates.isTerminal(before.getStatus().getState()) && hasCrashed(before)
        ? before
        : null;
  }

  private static Task later(Task a, Task b) {
    return Times.compare(a.getCreatedAt(), b.getCreatedAt()) >= 0 ? a : b;
  }
}
