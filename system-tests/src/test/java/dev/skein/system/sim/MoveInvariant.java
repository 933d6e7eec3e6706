package dev.skein.system.sim;

import static dev.skein.system.sim.CommitInvariants.require;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.schedule.RequirementsCache;
import dev.skein.manager.service.state.DisruptionBudget;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.model.node.NodeConditions;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ClusterState;
import dev.skein.state.Commit;
import dev.skein.state.Kinds;
import dev.skein.state.ObjectChange;
import java.time.Instant;
import java.util.HashSet;
import org.jspecify.annotations.Nullable;

/// Replicas move only as the cluster's rearrangement says, and only a limited number at once, or
/// away from a sick node. None is stopped before its successor runs, or is prepared if the two must
/// not overlap. A failed successor is not replaced: the old task stays.
final class MoveInvariant {
  void check(Commit commit, Instant now) {
    for (var change : commit.changes()) {
      if (change.of(Kinds.TASK) instanceof ObjectChange<Task>(_, var before, var after)
          && after != null) {
        if (before == null && !after.getMovedFrom().isEmpty()) {
          isAskedFor(after, commit);
          areNotTooMany(commit.after());
        }
        if (before == null && after.getMovedFrom().isEmpty()) {
          doesNotRepeatAFailedMove(after, commit, now);
        }
        if (before != null && TaskStates.wantsToRun(before) && !TaskStates.wantsToRun(after)) {
          goesOnlyWhenReplaced(after, commit.after());
        }
      }
    }
  }

  private static void isAskedFor(Task task, Commit commit) {
    var state = commit.before();
    if (leavesAnUnhealthyNode(task, state) || leavesAnUnhealthyNode(task, commit.after())) {
      return;
    }
    var cluster = state.cluster();
    require(
        cluster != null
            && cluster.getRearrangement().getMovesList().stream()
                .anyMatch(move ->
                    move.getTaskId().equals(task.getMovedFrom())
                        && move.getToNodeId().equals(task.getNodeId())),
        "task %s is moved to %s as task %s, which nobody asked for",
        task.getMovedFrom(),
        task.getNodeId(),
        task.getId());
  }

  private static boolean leavesAnUnhealthyNode(Task task, ClusterState state) {
    var origin = state.task(task.getMovedFrom());
    var node = origin == null ? null : state.node(origin.getNodeId());
    return node != null && NodeConditions.failsReplicas(node);
  }

  private static void areNotTooMany(ClusterState state) {
    var cluster = state.cluster();
    if (cluster == null) {
      return;
    }
    var underWay = new HashSet<String>();
    for (var move : cluster.getRearrangement().getMovesList()) {
      var filling =
          SlotHistory.of(state, Slot.numbered(move.getServiceId(), move.getSlot())).filling();
      if (filling.size() > 1 && filling.getLast().getMovedFrom().equals(move.getTaskId())) {
        underWay.add(move.getTaskId());
      }
    }
    require(
        underWay.size() <= Math.max(1, cluster.getRearrangement().getMaxMoves()),
        "%s are moved at once, more than %d",
        underWay,
        cluster.getRearrangement().getMaxMoves());
  }

  private static void goesOnlyWhenReplaced(Task old, ClusterState state) {
    var successor = successor(old, state);
    if (successor == null
        || successor.getStatus().getState() == TaskState.TASK_STATE_RUNNING
        || isPreparedToTakeOver(successor, old, state)
        || old.getStatus().getState() != TaskState.TASK_STATE_RUNNING
        || SlotHistory.isLost(old, state)
        || mayHaveToLeave(old, state)) {
      return;
    }
    throw new Violation(
        "task %s was stopped while %s, which takes over from it, is %s"
            .formatted(old.getId(), successor.getId(), successor.getStatus().getState()));
  }

  /// A sole writer, member or singleton may move stop-first, once its successor only waits to be
  /// started.
  static boolean isPreparedToTakeOver(Task successor, Task old, ClusterState state) {
    return successor.getMovedFrom().equals(old.getId())
        && successor.getStatus().getState() == TaskState.TASK_STATE_READY
        && (!Demand.of(old, state).writableStorage().isEmpty()
            || Demand.of(old, state).isClustered()
            || old.getSingleton());
  }

  private static void doesNotRepeatAFailedMove(Task created, Commit commit, Instant now) {
    for (var moved : SlotHistory.of(commit.before(), Slot.of(created)).filling()) {
      var successor = successor(moved, commit.before());
      if (successor != null
          && created.getSpecVersion() == moved.getSpecVersion()
          && hasFailed(successor, commit.before())
          && !mayHaveToLeave(moved, commit.before())
          && isReplicaSince(moved, commit.before(), now.minus(CommitInvariants.RACE))
          && DisruptionBudget.isAvailable(moved, commit.after())) {
        throw new Violation(
            "task %s was created in place of %s, which failed to take over from %s, which still runs"
                .formatted(created.getId(), successor.getId(), moved.getId()));
      }
    }
  }

  private static boolean hasFailed(Task task, ClusterState state) {
    return TaskStates.isTerminal(task.getStatus().getState()) || SlotHistory.isLost(task, state);
  }

  private static boolean isReplicaSince(Task task, ClusterState state, Instant time) {
    var node = state.node(task.getNodeId());
    return DisruptionBudget.isAvailable(task, state)
        && node != null
        && Times.instant(task.getRunningSince()).isBefore(time)
        && Times.instant(node.getStatus().getSince()).isBefore(time);
  }

  private static @Nullable Task successor(Task old, ClusterState state) {
    for (var task : SlotHistory.of(state, Slot.of(old)).filling()) {
      if (task.getMovedFrom().equals(old.getId())) {
        return task;
      }
    }
    return null;
  }

  /// The node may be drained, or the service removed or scaled down.
  private static boolean mayHaveToLeave(Task old, ClusterState state) {
    var node = state.node(old.getNodeId());
    var service = state.service(old.getServiceId());
    return node == null
        || service == null
        || service.getPendingDelete()
        || old.getDesiredState() == TaskState.TASK_STATE_REMOVE
        || new RequirementsCache(service).requirementsOf(old).evicts(node);
  }
}
