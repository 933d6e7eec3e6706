package dev.skein.manager.service.state;

import dev.skein.common.time.Times;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.List;

/// Decides whether a move has failed, so that automatic moves skip its node. Pure.
///
/// Only the slot's newer tasks can show that a failure was a coincidence: the history is pruned
/// oldest first, so they outlast the failed task.
final class FailedMoves {
  private FailedMoves() {}

  /// Whether the task was moved to its node and soon failed, and its replica has not run well there
  /// since.
  static boolean counts(ClusterState state, Task task, Instant now) {
    var ended = Times.instant(task.getUpdatedAt());
    if (!TaskStates.hasFailed(task)
        || task.getMovedFrom().isEmpty()
        || SlotFailures.hasRunFor(task, SlotFailures.STABLE, ended)
        || !ended.plus(SlotFailures.MEMORY).isAfter(now)) {
      return false;
    }
    var slot = SlotHistory.of(state, Slot.of(task)).tasks();
    return slot.subList(slot.indexOf(task) + 1, slot.size()).stream()
        .noneMatch(
            later -> later.getNodeId().equals(task.getNodeId()) && hasRunWell(later, slot, now));
  }

  /// A task that was moved away may have caused a fault of its node, so it needs as long a run as
  /// one that has failed.
  private static boolean hasRunWell(Task task, List<Task> slot, Instant now) {
    var isSuspect =
        TaskStates.hasFailed(task)
            || slot.stream().anyMatch(other -> other.getMovedFrom().equals(task.getId()));
    return SlotFailures.hasRunFor(
        task,
        isSuspect ? SlotFailures.STABLE : SlotFailures.UNPROVEN,
        TaskStates.isLive(task) ? now : Times.instant(task.getUpdatedAt()));
  }
}
