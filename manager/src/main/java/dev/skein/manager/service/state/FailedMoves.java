package dev.skein.manager.service.state;

import dev.skein.common.time.Times;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.function.BinaryOperator;

/// Counts a service's failed moves to a node, so that automatic moves don't repeat them without
/// end. Pure.
///
/// A moved task that fails soon may have crashed its node, or may have been hit by an unrelated
/// fault. Only repetition tells these apart. Each moved task carries the count of the moves before
/// it, because the task history may be pruned.
public final class FailedMoves {
  /// After this many failed moves, automatic moves skip the node.
  static final int MAX = 3;

  private FailedMoves() {}

  /// Returns the count for a task that is moved to the node now.
  public static int before(ClusterState state, String serviceId, String nodeId, Instant now) {
    return state.tasksOfService(serviceId).stream()
        .filter(task -> task.getNodeId().equals(nodeId) && isFailedMove(state, task, now))
        .mapToInt(task -> task.getFailedMoves() + 1)
        .max()
        .orElse(0);
  }

  /// Whether the task's failure makes automatic moves skip its node. One failure is enough if the
  /// task never ran.
  static boolean barsNode(ClusterState state, Task task, Instant now) {
    return isFailedMove(state, task, now)
        && (task.getFailedMoves() + 1 >= MAX || !task.hasRunningSince());
  }

  /// Whether the task was moved to its node, and recently failed soon after.
  private static boolean isFailedMove(ClusterState state, Task task, Instant now) {
    return TaskStates.hasFailed(task)
        && !task.getMovedFrom().isEmpty()
        && Times.instant(task.getUpdatedAt()).plus(SlotFailures.MEMORY).isAfter(now)
        && !SlotFailures.hasRunFor(task, SlotFailures.STABLE, ranUntil(state, task));
  }

  /// A node that has crashed reports the failure only after its downtime, but the task is replaced
  /// when that begins. A replacement that was stopped again shows that the task has survived.
  private static Instant ranUntil(ClusterState state, Task task) {
    return SlotHistory.of(state, Slot.of(task)).tasks().stream()
        .filter(other -> other.getMovedFrom().isEmpty())
        .filter(other -> TaskStates.wantsToRun(other) || !endedBefore(other, task))
        .filter(other -> other.getSpecVersion() == task.getSpecVersion())
        .map(other -> Times.instant(other.getCreatedAt()))
        .filter(Times.instant(task.getCreatedAt())::isBefore)
        .reduce(Times.instant(task.getUpdatedAt()), BinaryOperator.minBy(Instant::compareTo));
  }

  private static boolean endedBefore(Task one, Task other) {
    return Times.compare(one.getUpdatedAt(), other.getUpdatedAt()) < 0;
  }
}
