package dev.skein.manager.capacity.rearrange;

import dev.skein.common.time.Times;
import dev.skein.manager.node.state.Autopilot;
import dev.skein.manager.plan.DirtyKey;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.RecordedWait;
import dev.skein.manager.plan.TaskFactory;
import dev.skein.manager.plan.schedule.TrialPlacement;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.model.cluster.WatchedTime;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.RearrangementPurpose;
import dev.skein.proto.v1.RearrangementState;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ClusterState;
import dev.skein.state.IdSource;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Carries out the cluster's rearrangement: a limited number of moves at once, in order. Each move
/// starts a replacement on the other node first, whatever the service's update order is; the
/// restart planner stops the old task once the new one runs. A move that has become pointless is
/// skipped. A move that fails ends the rearrangement; its old task has kept running. A replica with
/// volumes is moved by a job, which stops it first. A sole writer also stops first, once its
/// replacement is prepared. A VM migrates if it can.
///
/// If the cluster is configured so, a rebalance begins automatically when a node has joined or
/// returned.
///
/// All its knowledge is in the state: the moves, the replacements, and when each began. It runs
/// before the restart planner, which would otherwise replace the tasks that it gives up.
///
/// @param ids creates the ids of automatic rearrangements, and of jobs
public record RearrangePlanner(TaskFactory tasks, IdSource ids) implements Planner {
  /// How long a replacement may take to run, and how long all moves may be blocked.
  public static final Duration PATIENCE = Duration.ofMinutes(10);

  /// How long a node has to stay ready before replicas are moved to it.
  public static final Duration SETTLED_AFTER = Duration.ofSeconds(30);

  private static final int AUTOMATIC_MOVES_AT_ONCE = 1;

  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    var round = new Round(state, now);
    var histories = dirty.histories(state);
    for (var slot : dirty.slots()) {
      round.lookAtMove(slot, histories.of(slot));
    }
    var cluster = state.cluster();
    if (cluster != null && Rearrangements.isMoving(cluster)) {
      round.goOn(cluster);
    } else if (cluster != null
        && (cluster.getSpec().getOrchestration().getAutoRebalance() || Autopilot.isAtWork(state))
        && (dirty.cluster() || !dirty.nodes().isEmpty())) {
      round.beginWhereNodesCame(cluster);
    }
    return round.plan.build();
  }

  /// When replicas may be moved to a ready node.
  static Instant settledAt(ClusterState state, Node node, Instant now) {
    var since = WatchedTime.since(state.cluster(), Times.instant(node.getStatus().getSince()));
    return new RecordedWait(since, SETTLED_AFTER).end(now);
  }

  /// Returns why a move's new task will not run by the deadline, or null if it still may.
  static @Nullable String whyHopeless(
      ClusterState state, TrialPlacement board, Task successor, Instant deadline, Instant now) {
    var status = successor.getStatus();
    if (TaskStates.isTerminal(status.getState())) {
      return status.getErr().isEmpty() ? "it ended early" : status.getErr();
    }
    if (SlotHistory.isLost(successor, state)) {
      return "its node is down";
    }
    var node = state.node(successor.getNodeId());
    var revisions = board.revisions(successor.getServiceId());
    if (node != null && revisions != null && revisions.requirementsOf(successor).evicts(node)) {
      return "its node is drained, or may not run it any more";
    }
    return now.isBefore(deadline)
        ? null
        : "it did not run within " + PATIENCE.toMinutes() + " minutes";
  }

  private final class Round {
    private final ClusterState state;
    private final Instant now;
    private final TrialPlacement board;
    private final Plan.Builder plan = Plan.builder();
    // The reasons of failed moves, by the id of the task that was to be moved.
    private final Map<String, String> failed = new HashMap<>();

    Round(ClusterState state, Instant now) {
      this.state = state;
      this.now = now;
      this.board = new TrialPlacement(state);
    }

    // ---- One move

    /// Gives up a move that can no longer succeed, or not in time.
    void lookAtMove(Slot slot, SlotHistory history) {
      var filling = history.filling();
      var last = filling.isEmpty() ? null : filling.getLast();
      if (last == null || last.getMovedFrom().isEmpty() || TaskStates.isRunning(last)) {
        return;
      }
      if (filling.stream()
          .noneMatch(task -> task.getId().equals(last.getMovedFrom()) && isWell(task))) {
        // The old task is gone, so a new task may go to any node, not just to the move's target.
        if (SlotHistory.wasNeverAssigned(last)) {
          plan.desire(last, TaskState.TASK_STATE_SHUTDOWN);
        }
        return;
      }
      var begun = WatchedTime.since(state.cluster(), Times.instant(last.getCreatedAt()));
      var deadline = begun.plus(PATIENCE);
      var why = whyHopeless(state, board, last, deadline, now);
      if (why == null) {
        plan.wake(new DirtyKey.OfSlot(slot), deadline);
      } else {
        plan.desire(last, TaskState.TASK_STATE_SHUTDOWN);
        failed.put(last.getMovedFrom(), why);
      }
    }

    private boolean isWell(Task task) {
      return TaskStates.isRunning(task) && !SlotHistory.isLost(task, state);
    }

    // ---- The rearrangement

    /// Begins as many moves as are allowed, and ends the rearrangement when none is left.
    void goOn(Cluster cluster) {
      var progress = new RearrangeProgress(state, cluster.getRearrangement(), board, plan, now);
      var failure = progress.read(failed);
      if (failure != null) {
        end(cluster, RearrangementState.REARRANGEMENT_STATE_STOPPED, failure);
        return;
      }
      progress.beginNext(tasks, ids);
      if (progress.isUnderWay()) {
        return;
      }
      var blocked = progress.blocked();
      if (blocked == null) {
        end(cluster, RearrangementState.REARRANGEMENT_STATE_COMPLETED, progress.result());
      } else if (now.isBefore(blocked.deadline())) {
        plan.wake(new DirtyKey.OfSlot(blocked.slot()), blocked.deadline());
      } else {
        end(
            cluster,
            RearrangementState.REARRANGEMENT_STATE_STOPPED,
            progress.result() + "; " + blocked.reason());
      }
    }

    private void end(Cluster cluster, RearrangementState how, String message) {
      var over = Rearrangements.over(cluster.getRearrangement(), how, message, now);
      plan.update(cluster.toBuilder().setRearrangement(over).build());
    }

    // ---- Automatic rebalancing

    /// Begins a rebalance when a node that became ready since the last rearrangement has settled.
    void beginWhereNodesCame(Cluster cluster) {
      var last = Times.instant(cluster.getRearrangement().getStartedAt());
      var came = false;
      for (var node : MovableTasks.usableNodes(state)) {
        var since = Times.instant(node.getStatus().getSince());
        if (since.isAfter(last)) {
          var settled = WatchedTime.since(state.cluster(), since).plus(SETTLED_AFTER);
          if (now.isBefore(settled)) {
            plan.wake(new DirtyKey.OfNode(node.getId()), settled);
          } else {
            came = true;
          }
        }
      }
      if (came) {
        var purpose = RearrangementPurpose.REARRANGEMENT_PURPOSE_REBALANCE;
        var moves = RebalancePlan.automatic(state, now);
        var begun =
            Rearrangements.begun(
                ids.next(), purpose, moves, List.of(), AUTOMATIC_MOVES_AT_ONCE, true, now);
        plan.update(cluster.toBuilder().setRearrangement(begun).build());
      }
    }
  }
}
