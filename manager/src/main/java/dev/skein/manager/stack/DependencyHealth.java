package dev.skein.manager.stack;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.RecordedWait;
import dev.skein.manager.plan.schedule.RequirementsCache;
import dev.skein.manager.route.state.RouteReadiness;
import dev.skein.manager.service.query.Convergence;
import dev.skein.manager.service.state.DisruptionBudget;
import dev.skein.manager.service.state.JobRuns;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.model.service.Defaults;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.ConvergenceRequest;
import dev.skein.proto.v1.ConvergenceState;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceConvergence;
import dev.skein.proto.v1.SlotProgress;
import dev.skein.proto.v1.StackServiceState;
import dev.skein.proto.v1.StackServiceStatus;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.UpdateState;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// How a service stands for a deployment: its [Convergence], and the failures of its tasks.
final class DependencyHealth {
  /// Failures in one slot after which a deployment gives up.
  private static final int FAILURES_MAX = 3;

  /// A task that has failed after a longer run is not in a crash loop.
  private static final Duration CRASH_LOOP_RUN_MAX = Duration.ofMinutes(2);

  /// A rollback is judged here, because only one of the deployment's own update is a failure.
  private static final ConvergenceRequest REQUEST =
      ConvergenceRequest.newBuilder().setRollback(true).build();

  private final Service service;
  private final ServiceConvergence convergence;

  /// The tasks with the present spec; of a job, those of its present run.
  private final List<Task> tasks;

  /// What is left of the time for which restarted tasks are watched.
  private final Duration recoveredIn;

  private final boolean isUnready;

  DependencyHealth(ClusterState state, Service service, Instant now) {
    this(state, service, false, now);
  }

  /// @param isUnchanged whether the service is as the last successful deployment left it. A dead
  ///   route of such a service, or of a restored one, only leaves a warning.
  DependencyHealth(ClusterState state, Service service, boolean isUnchanged, Instant now) {
    this.service = service;
    var checksReadiness = !isUnchanged && !UpdateStates.isRestored(state, service);
    this.convergence = Convergence.of(state, service, REQUEST, checksReadiness, now);
    var revisions = new RequirementsCache(service);
    this.tasks =
        state.tasksOfService(service.getId()).stream()
            .filter(task -> JobRuns.isPresent(service, task))
            .filter(task -> revisions.isUpToDate(task, state.node(task.getNodeId())))
            .toList();
    var running = tasks.stream().filter(task -> DisruptionBudget.isAvailable(task, state)).toList();
    this.recoveredIn =
        running.stream()
            .filter(task -> task.getRestarts() > 0 || task.getRestartStreak() > 0)
            .map(task -> watchLeft(state, task, now))
            .reduce(Duration.ZERO, DependencyHealth::longer);
    var readiness = new RouteReadiness(state, service, now);
    this.isUnready =
        checksReadiness && running.stream().anyMatch(task -> readiness.failure(task) != null);
  }

  /// A restarted task has recovered once it has outlived the failed one by the monitor period.
  private Duration watchLeft(ClusterState state, Task task, Instant now) {
    var history = SlotHistory.of(state, Slot.of(task)).tasks();
    var at = history.indexOf(task);
    var failed = at > 0 ? history.get(at - 1) : null;
    if (failed == null || !TaskStates.hasFailed(failed) || !failed.hasRunningSince()) {
      return Duration.ZERO;
    }
    var ran = Times.instant(failed.getRunningSince()).until(Times.instant(failed.getUpdatedAt()));
    if (ran.compareTo(CRASH_LOOP_RUN_MAX) > 0) {
      return Duration.ZERO;
    }
    var watch = ran.plus(Defaults.updateMonitor(service.getSpec().getUpdateConfig()));
    return now.until(new RecordedWait(Times.instant(task.getRunningSince()), watch).end(now));
  }

  private static Duration longer(Duration one, Duration other) {
    return one.compareTo(other) >= 0 ? one : other;
  }

  /// Counts no repeated failures: see [#failingTask]. Nor does it count a failed readiness check,
  /// which is no reason to replace a task or to hold up a dependent service: see [#status].
  StackServiceState state() {
    if (hasFailedReadiness()) {
      return StackServiceState.STACK_SERVICE_STATE_VERIFYING;
    }
    return switch (convergence.getState()) {
      case CONVERGENCE_STATE_CONVERGED, CONVERGENCE_STATE_IDLE ->
          recoveredIn.isPositive()
              ? StackServiceState.STACK_SERVICE_STATE_VERIFYING
              : StackServiceState.STACK_SERVICE_STATE_DONE;
      case CONVERGENCE_STATE_VERIFYING ->
          convergence.getRollingBack()
              ? StackServiceState.STACK_SERVICE_STATE_STARTING
              : StackServiceState.STACK_SERVICE_STATE_VERIFYING;
      case CONVERGENCE_STATE_FAILED -> StackServiceState.STACK_SERVICE_STATE_FAILED;
      case CONVERGENCE_STATE_PROGRESSING, CONVERGENCE_STATE_UNSPECIFIED, UNRECOGNIZED ->
          StackServiceState.STACK_SERVICE_STATE_STARTING;
    };
  }

  StackServiceStatus.Builder status() {
    var problems = convergence.getSlotsList().stream().map(SlotProgress::getProblem);
    return StackServiceStatus.newBuilder()
        .setName(service.getSpec().getName())
        .setState(hasFailedReadiness() ? StackServiceState.STACK_SERVICE_STATE_FAILED : state())
        .setAchievedTasks(convergence.getAchievedTasks())
        .setWantedTasks(convergence.getWantedTasks())
        .setMessage(
            Stream.concat(Stream.of(message()), problems)
                .filter(text -> !text.isEmpty())
                .findFirst()
                .orElse(""));
  }

  /// The convergence explains at length why no task runs, which is no news once the work is done.
  private String message() {
    if (recoveredIn.isPositive() && convergence.getMessage().isEmpty()) {
      return "a task has failed: waits for its replacement to run for longer";
    }
    if (state() != StackServiceState.STACK_SERVICE_STATE_DONE || service.getStopped()) {
      return convergence.getMessage();
    }
    if (JobRuns.isJob(service)) {
      var isSkipped = service.getJobStatus().getWaiting() && !JobRuns.isScheduled(service);
      return isSkipped ? "job is not run again" : convergence.getMessage();
    }
    var isOver = convergence.getWantedTasks() > 0 && convergence.getAchievedTasks() == 0;
    return isOver && tasks.stream().anyMatch(JobRuns::isComplete)
        ? "exited with code 0"
        : convergence.getMessage();
  }

  /// Whether its tasks are stable, and only a route or a guest is still awaited.
  boolean awaitsAnswer() {
    return (convergence.getRouteUnanswered() || convergence.getGuestSilent())
        && Times.duration(convergence.getStableIn()).isPositive();
  }

  /// Whether a task fails its readiness check, or has crashed recently.
  boolean isInDoubt() {
    return isUnready || recoveredIn.isPositive();
  }

  /// Whether the tasks run, but one has failed its readiness check for good.
  boolean hasFailedReadiness() {
    return convergence.getState() == ConvergenceState.CONVERGENCE_STATE_FAILED
        && convergence.getRouteUnanswered();
  }

  /// What is left of the monitoring period, or of the wait for a route.
  Duration stableIn() {
    var left = Times.duration(convergence.getStableIn());
    return left.isPositive() ? left : recoveredIn;
  }

  /// Whether each slot has started a task, which may not be healthy, or may have ended since.
  boolean hasStarted() {
    var started =
        tasks.stream().filter(DependencyHealth::hasStarted).map(Slot::of).distinct().count();
    return started > 0 && started >= (JobRuns.isJob(service) ? 1 : convergence.getWantedTasks());
  }

  private static boolean hasStarted(Task task) {
    return switch (task.getStatus().getState()) {
      case TASK_STATE_STARTING, TASK_STATE_RUNNING, TASK_STATE_COMPLETE, TASK_STATE_FAILED -> true;
      default -> false;
    };
  }

  /// Whether all its work is done, and no task is left to run.
  boolean hasCompleted() {
    return state() == StackServiceState.STACK_SERVICE_STATE_DONE
        && (JobRuns.isJob(service) || tasks.stream().noneMatch(TaskStates::isLive));
  }

  /// Whether the service has gone back from the spec that a deployment gave it.
  boolean wasRolledBack() {
    return service.getSpecVersion() > service.getDeployment().getSpecVersion()
        && (UpdateStates.isRollingBack(service)
            || service.getUpdateStatus().getState() == UpdateState.UPDATE_STATE_ROLLBACK_COMPLETED);
  }

  /// Whether a slot keeps a task that has failed, or has exited although clients need it.
  boolean hasGivenUp() {
    return tasks.stream()
        .filter(TaskStates::wantsToRun)
        .anyMatch(task -> TaskStates.hasFailed(task) || ServiceStates.isMissed(service, task));
  }

  /// The most restarts that a slot has had.
  int restarts() {
    return tasks.stream().filter(TaskStates::isLive).mapToInt(Task::getRestarts).max().orElse(0);
  }

  /// When the last of its tasks began to run.
  Instant upSince() {
    return tasks.stream()
        .map(task -> Times.instant(task.getRunningSince()))
        .max(Comparator.naturalOrder())
        .orElse(Instant.EPOCH);
  }

  /// The newest successor of tasks that have ended too often since the deployment took the service
  /// up; null if there is none, or if it runs. It was created when the last of them ended.
  @Nullable Task failingTask() {
    var limit = service.getDeployment().getRestarts() + FAILURES_MAX;
    return tasks.stream()
        .filter(task -> TaskStates.isLive(task) && task.getRestarts() >= limit)
        .filter(task -> !TaskStates.isRunning(task))
        .max(Comparator.comparing(Task::getCreatedAt, Times::compare))
        .orElse(null);
  }

  /// The last task of the deployed spec that has ended by itself, preferably in a failure.
  @Nullable Task endedTask(ClusterState state) {
    var candidates =
        wasRolledBack()
            ? state.tasksOfService(service.getId()).stream()
                .filter(task -> task.getSpecVersion() == service.getDeployment().getSpecVersion())
            : tasks.stream();
    return candidates
        .filter(task -> TaskStates.hasFailed(task) || JobRuns.isComplete(task))
        .max(
            Comparator.comparing(TaskStates::hasFailed)
                .thenComparing(Task::getCreatedAt, Times::compare))
        .orElse(null);
  }

  /// Whether a task has crashed, and the service has not recovered. It may have tries left.
  boolean isCrashing(ClusterState state) {
    var ended = endedTask(state);
    return ended != null
        && (TaskStates.hasFailed(ended) || restarts() > 0)
        && (state() == StackServiceState.STACK_SERVICE_STATE_STARTING
            || restarts() > service.getDeployment().getRestarts());
  }

  /// The id of the [#endedTask], or else of a task that does not pass its health check, or "".
  String explainingTaskId(ClusterState state) {
    var unhealthy =
        tasks.stream().filter(task -> task.getStatus().getState() == TaskState.TASK_STATE_STARTING);
    return Stream.concat(Stream.ofNullable(endedTask(state)), unhealthy)
        .map(Task::getId)
        .findFirst()
        .orElse("");
  }
}
