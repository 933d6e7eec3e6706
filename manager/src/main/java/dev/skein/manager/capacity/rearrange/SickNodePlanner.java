package dev.skein.manager.capacity.rearrange;

import dev.skein.common.time.Times;
import dev.skein.manager.node.state.SickNodes;
import dev.skein.manager.plan.DirtyKey;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.RecordedWait;
import dev.skein.manager.plan.TaskFactory;
import dev.skein.manager.plan.schedule.SuccessorTrial;
import dev.skein.manager.plan.schedule.TrialPlacement;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotData;
import dev.skein.manager.service.state.SlotFailures;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.service.successor.Successors;
import dev.skein.manager.service.successor.Successors.Reason;
import dev.skein.manager.volume.state.Replicas;
import dev.skein.model.cluster.WatchedTime;
import dev.skein.model.node.NodeConditions;
import dev.skein.model.node.NodeStates;
import dev.skein.model.replica.ReplicaTraits.MoveKind;
import dev.skein.model.replica.ReplicaTraits.Trait;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.Optional;

/// Moves replicas away from a node that can't serve or start them, if a healthy node can take them.
///
/// A running replica moves as in a rearrangement, and a task that has not started is replaced at
/// once. Replicas stay if their traits forbid an evacuation. Nothing moves while [most
/// nodes][SickNodes#areMost] are sick.
public record SickNodePlanner(TaskFactory tasks) implements Planner {
  /// How long a cause lasts before running replicas leave.
  static final Duration PATIENCE = Duration.ofSeconds(10);

  /// How often a replica that stays is examined again, and the pause after a move that has failed.
  static final Duration LOOK_AGAIN = Duration.ofSeconds(30);

  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    var round = new Round(state, now);
    var histories = dirty.histories(state);
    for (var slot : SickNodes.slotsToLookAt(state, dirty)) {
      var history = histories.of(slot);
      for (var task : history.tasks()) {
        var node = TaskStates.isPlaced(task) ? state.node(task.getNodeId()) : null;
        if (node != null && NodeConditions.failsStarts(node) && NodeStates.isReady(node)) {
          round.look(task, node, history);
        }
      }
    }
    return round.plan.build();
  }

  private final class Round {
    private final ClusterState state;
    private final Instant now;
    private final Successors successors;
    private final TrialPlacement board;
    private final SuccessorTrial trial;
    private final Plan.Builder plan = Plan.builder();

    Round(ClusterState state, Instant now) {
      this.state = state;
      this.now = now;
      this.successors = new Successors(state, tasks, now);
      this.board = new TrialPlacement(state);
      this.trial = new SuccessorTrial(state, board);
    }

    void look(Task task, Node node, SlotHistory history) {
      var service = state.service(task.getServiceId());
      var isUnstarted = !task.getStatus().hasContainerStatus() && !TaskStates.isRunning(task);
      if (service == null
          || !mayLeave(service, task, node, history)
          || !task.equals(history.filling().getLast())
          || !(isUnstarted || NodeConditions.failsReplicas(node))) {
        return;
      }
      var key = new DirtyKey.OfSlot(Slot.of(task));
      var due = isUnstarted ? now : movesAt(task, node, history);
      if (now.isBefore(due)) {
        plan.wake(key, due);
        return;
      }
      var target = SickNodes.areMost(state) ? Optional.<Node>empty() : target(service, task);
      if (target.isEmpty() || !(isUnstarted || MovableTasks.isMovable(task, state))) {
        plan.wake(key, now.plus(LOOK_AGAIN));
      } else if (isUnstarted) {
        replace(service, task);
      } else {
        board.add(task, target.get().getId());
        plan.create(successors.move(task, target.get().getId()).build());
      }
    }

    /// A replica that has never run on the node has no local data there yet.
    private boolean mayLeave(Service service, Task task, Node node, SlotHistory history) {
      var traits = Replicas.traits(state, service, task);
      var hasRunHere =
          history.tasks().stream().map(SlotData::nodeOf).anyMatch(node.getId()::equals);
      var here = hasRunHere ? traits : traits.without(Trait.LOCAL_DATA);
      return ServiceStates.getsTasks(service)
          && (TaskStates.isRunning(task)
              ? here.whyNotLeave(node) == null
              : here.mayMove(MoveKind.EVACUATION));
    }

    private Instant movesAt(Task task, Node node, SlotHistory history) {
      var since =
          NodeConditions.acute(node).stream()
              .filter(NodeConditions::failsReplicas)
              .map(each -> WatchedTime.since(state.cluster(), Times.instant(each.getSince())))
              .min(Comparator.naturalOrder())
              .orElse(now);
      return history.tasks().stream()
          .filter(each -> each.getMovedFrom().equals(task.getId()))
          .map(each -> new RecordedWait(Times.instant(each.getUpdatedAt()), LOOK_AGAIN).end(now))
          .reduce(new RecordedWait(since, PATIENCE).end(now), (a, b) -> a.isAfter(b) ? a : b);
    }

    /// The scheduler places the successor. That of a move is not replaced: the move has failed.
    private void replace(Service service, Task task) {
      plan.desire(task, TaskState.TASK_STATE_SHUTDOWN);
      if (task.getMovedFrom().isEmpty()) {
        plan.create(successors.create(Reason.NODE_CANNOT_START, service, task).build());
      }
    }

    /// Only a node that the scheduler would choose, or it would put an unstarted task right back.
    private Optional<Node> target(Service service, Task task) {
      var allowed = trial.nodesForSuccessorOf(service, task);
      var failed = SlotFailures.nodesOf(state, task.getServiceId(), now);
      return MovableTasks.usableNodes(state).stream()
          .filter(node -> board.mayTake(node, task))
          .filter(node -> allowed.size() == state.nodes().size() || allowed.contains(node))
          .min(
              Comparator.comparing((Node node) -> failed.contains(node.getId()))
                  .thenComparing(MovableTasks.leastLoaded(board, task)));
    }
  }
}
