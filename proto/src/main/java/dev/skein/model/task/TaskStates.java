package dev.skein.model.task;

import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;

/// The order of task states. Tasks only move forward.
public final class TaskStates {
  private TaskStates() {}

  /// Whether the state is final.
  public static boolean isTerminal(TaskState state) {
    return !isBefore(state, TaskState.TASK_STATE_COMPLETE);
  }

  /// Whether the task is neither terminal nor asked to stop: it counts as a replica.
  public static boolean isLive(Task task) {
    return !isTerminal(task.getStatus().getState()) && wantsToRun(task);
  }

  /// Whether the task is live, and the scheduler has given it a node.
  public static boolean isPlaced(Task task) {
    return isLive(task) && !isBefore(task.getStatus().getState(), TaskState.TASK_STATE_ASSIGNED);
  }

  /// Whether the task was last observed as RUNNING.
  public static boolean isRunning(Task task) {
    return task.getStatus().getState() == TaskState.TASK_STATE_RUNNING;
  }

  /// Whether the task has ended as FAILED or REJECTED.
  public static boolean hasFailed(Task task) {
    var end = task.getStatus().getState();
    return end == TaskState.TASK_STATE_FAILED || end == TaskState.TASK_STATE_REJECTED;
  }

  /// Whether the task's desired state is RUNNING or earlier.
  public static boolean wantsToRun(Task task) {
    return !isAfter(task.getDesiredState(), TaskState.TASK_STATE_RUNNING);
  }

  /// Whether the task was given up with its node, but goes on if the node returns in time.
  public static boolean standsBy(Task task) {
    return !task.getStandbyFor().isEmpty()
        && task.getDesiredState() == TaskState.TASK_STATE_SHUTDOWN
        && !isTerminal(task.getStatus().getState());
  }

  /// Whether the task stood by, is wanted again, and still has its successor beside it.
  public static boolean hasReturned(Task task) {
    return !task.getStandbyFor().isEmpty() && wantsToRun(task);
  }

  /// The desired state that the task's node is told.
  public static TaskState toldDesired(Task task) {
    return standsBy(task) ? TaskState.TASK_STATE_RUNNING : task.getDesiredState();
  }

  public static boolean isBefore(TaskState a, TaskState b) {
    return a.getNumber() < b.getNumber();
  }

  public static boolean isAfter(TaskState a, TaskState b) {
    return a.getNumber() > b.getNumber();
  }

  /// The later of two states.
  public static TaskState later(TaskState a, TaskState b) {
    return isBefore(a, b) ? b : a;
  }

  /// Whether an agent may report this transition: REJECTED only before STARTING, COMPLETE and
  /// FAILED only from STARTING on.
  public static boolean mayReport(TaskState from, TaskState to) {
    return !isTerminal(from)
        && isAfter(to, from)
        && switch (to) {
          case TASK_STATE_ACCEPTED,
              TASK_STATE_PREPARING,
              TASK_STATE_READY,
              TASK_STATE_STARTING,
              TASK_STATE_RUNNING,
              TASK_STATE_SHUTDOWN ->
              true;
          case TASK_STATE_COMPLETE, TASK_STATE_FAILED ->
              !isBefore(from, TaskState.TASK_STATE_STARTING);
          case TASK_STATE_REJECTED -> isBefore(from, TaskState.TASK_STATE_STARTING);
          // Set by managers only, or never observed.
          case TASK_STATE_NEW,
              TASK_STATE_PENDING,
              TASK_STATE_ASSIGNED,
              TASK_STATE_ORPHANED,
              TASK_STATE_REMOVE,
              UNRECOGNIZED ->
              false;
        };
  }

  /// Whether a task observed in `from` may be observed in `to` next. REMOVE is only ever desired.
  public static boolean mayBecome(TaskState from, TaskState to) {
    return isAfter(to, from) && !isAfter(to, TaskState.TASK_STATE_ORPHANED);
  }

  /// Whether a desired state may change from `from` to `to`. Only READY, RUNNING, SHUTDOWN and
  /// REMOVE are desired states.
  public static boolean mayBeDesired(TaskState from, TaskState to) {
    return isDesired(to) && isAfter(to, from);
  }

  /// Whether the state can be a desired state.
  public static boolean isDesired(TaskState state) {
    return switch (state) {
      case TASK_STATE_READY, TASK_STATE_RUNNING, TASK_STATE_SHUTDOWN, TASK_STATE_REMOVE -> true;
      case TASK_STATE_NEW,
          TASK_STATE_PENDING,
          TASK_STATE_ASSIGNED,
          TASK_STATE_ACCEPTED,
          TASK_STATE_PREPARING,
          TASK_STATE_STARTING,
          TASK_STATE_COMPLETE,
          TASK_STATE_FAILED,
          TASK_STATE_REJECTED,
          TASK_STATE_ORPHANED,
          UNRECOGNIZED ->
          false;
    };
  }
}
