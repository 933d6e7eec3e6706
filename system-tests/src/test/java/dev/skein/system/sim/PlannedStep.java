package dev.skein.system.sim;

import dev.skein.model.node.NodeStates;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.ChangeSet;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ClusterState;
import java.util.List;
import java.util.stream.Stream;

/// One round of the planners, with the state that they saw. Unlike a check of commits, a check of
/// steps needs no tolerance for changes that overtake a plan.
///
/// @param tasks the tasks that the round creates, places or stops, as they are afterwards
record PlannedStep(ClusterState before, ClusterState after, List<Task> tasks) {
  static PlannedStep of(ClusterState before, List<ChangeSet> sets) {
    var after = before.apply(before.index() + 1, sets).state();
    var tasks =
        sets.stream()
            .flatMap(set -> set.getChangesList().stream())
            .map(PlannedStep::taskId)
            .distinct()
            .flatMap(id -> Stream.ofNullable(after.task(id)))
            .toList();
    return new PlannedStep(before, after, tasks);
  }

  private static String taskId(Change change) {
    return change.getCreate().getTask().getId()
        + change.getUpdate().getTask().getId()
        + change.getTaskDesired().getTaskId();
  }

  /// Whether the task is new, and takes over from a running task on another node.
  boolean startsMove(Task task) {
    return before.task(task.getId()) == null && !task.getMovedFrom().isEmpty();
  }

  /// Whether a rebalance or a consolidation moves the task.
  boolean isRearranged(Task task) {
    return after.clusterOrEmpty().getRearrangement().getMovesList().stream()
        .anyMatch(move -> move.getTaskId().equals(task.getId()));
  }

  /// Whether the step gives the task its place.
  boolean places(Task task) {
    var earlier = before.task(task.getId());
    return TaskStates.isPlaced(task) && (earlier == null || isPending(earlier));
  }

  /// Whether the task was serving, and the step stops it.
  boolean stops(Task task) {
    var earlier = before.task(task.getId());
    return earlier != null
        && task.getDesiredState() == TaskState.TASK_STATE_SHUTDOWN
        && isServing(earlier, before);
  }

  static boolean isPending(Task task) {
    return TaskStates.isLive(task) && !TaskStates.isPlaced(task);
  }

  static boolean isServing(Task task, ClusterState state) {
    return TaskStates.isRunning(task) && TaskStates.wantsToRun(task) && !isLost(task, state);
  }

  static boolean isLost(Task task, ClusterState state) {
    var node = state.node(task.getNodeId());
    return !task.getNodeId().isEmpty() && (node == null || NodeStates.isDown(node));
  }
}
