package dev.skein.manager.service.state;

import dev.skein.common.time.Times;
import dev.skein.model.node.NodeStates;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;

/// The tasks of one slot, oldest first.
///
/// @param tasks all tasks of the slot's place, including history and a job's other iterations
/// @param iteration the slot's iteration
public record SlotHistory(List<Task> tasks, long iteration) {
  /// Orders by revision first: a slot only moves on to newer revisions, whatever the clocks of
  /// different leaders said.
  private static final Comparator<Task> BY_AGE =
      (a, b) -> {
        if (a.getSpecVersion() != b.getSpecVersion()) {
          return Long.compare(a.getSpecVersion(), b.getSpecVersion());
        }
        var byTime = Times.compare(a.getCreatedAt(), b.getCreatedAt());
        return byTime != 0 ? byTime : a.getId().compareTo(b.getId());
      };

  public SlotHistory {
    tasks = List.copyOf(tasks);
  }

  public static SlotHistory of(ClusterState state, Slot slot) {
    return of(slot.tasks(state), slot.iteration());
  }

  /// Returns the history of tasks that are already at hand.
  ///
  /// @param tasks all tasks of the slot; for a job, those of one iteration
  public static SlotHistory of(List<Task> tasks) {
    return of(tasks, tasks.isEmpty() ? 0 : tasks.getFirst().getJobIteration().getIndex());
  }

  private static SlotHistory of(Collection<Task> tasks, long iteration) {
    if (tasks.size() < 2) {
      return new SlotHistory(List.copyOf(tasks), iteration);
    }
    var sorted = new ArrayList<>(tasks);
    sorted.sort(BY_AGE);
    putMovedBehindTheirOrigins(sorted);
    return new SlotHistory(sorted, iteration);
  }

  /// Puts successors behind the tasks they take over from, whatever the clocks said: both have the
  /// same revision.
  private static void putMovedBehindTheirOrigins(List<Task> sorted) {
    for (var task : List.copyOf(sorted)) {
      if (!task.getMovedFrom().isEmpty()) {
        for (var i = sorted.size() - 1; i > sorted.indexOf(task); i--) {
          if (sorted.get(i).getId().equals(task.getMovedFrom())) {
            sorted.add(i, sorted.remove(sorted.indexOf(task)));
          }
        }
      }
    }
  }

  /// The tasks that fill the slot: those of its iteration that were not asked to stop. A task that
  /// ended and is not to be restarted still fills it. Only a start-first replacement has two.
  public List<Task> filling() {
    var filling = new ArrayList<Task>(2);
    for (var task : tasks) {
      if (TaskStates.wantsToRun(task) && task.getJobIteration().getIndex() == iteration) {
        filling.add(task);
      }
    }
    return filling;
  }

  /// Whether another task of the slot that was asked to stop may still be running.
  public boolean hasOneStoppingBeside(Task task, ClusterState state) {
    for (var other : tasks) {
      if (!other.getId().equals(task.getId())
          && !TaskStates.wantsToRun(other)
          && mayStillRun(other, state)) {
        return true;
      }
    }
    return false;
  }

  /// Whether some task of the slot may still be running.
  public boolean hasOneThatMayRun(ClusterState state) {
    for (var task : tasks) {
      if (mayStillRun(task, state)) {
        return true;
      }
    }
    return false;
  }

  /// Whether the task may be running as far as the managers know. Tasks on a node that is down
  /// count as dead, and so do those whose volumes a failover has taken.
  public static boolean mayStillRun(Task task, ClusterState state) {
    return !wasNeverAssigned(task)
        && !TaskStates.isTerminal(task.getStatus().getState())
        && !task.getVolumesMoved()
        && !isLost(task, state);
  }

  /// Whether no node has ever heard of the task.
  public static boolean wasNeverAssigned(Task task) {
    return TaskStates.isBefore(task.getStatus().getState(), TaskState.TASK_STATE_ASSIGNED);
  }

  /// Whether the task's node is down or gone.
  public static boolean isLost(Task task, ClusterState state) {
    if (task.getNodeId().isEmpty()) {
      return false;
    }
    var node = state.node(task.getNodeId());
    return node == null || NodeStates.isDown(node);
  }
}
