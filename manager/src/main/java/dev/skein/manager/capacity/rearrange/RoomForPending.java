package dev.skein.manager.capacity.rearrange;

import dev.skein.manager.plan.schedule.NodeFilter;
import dev.skein.manager.plan.schedule.SchedulePlanner;
import dev.skein.manager.plan.schedule.SuccessorTrial;
import dev.skein.manager.plan.schedule.TrialPlacement;
import dev.skein.manager.service.state.HeldCapacity;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Move;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// Plans the moves that let pending tasks start: for each, as few replicas as it finds leave one
/// node that suits the task. Its moves change the trial placement. Lives for one plan.
final class RoomForPending {
  /// Maximum pairs of a task and a node that one plan examines.
  static final int TRIES_MAX = 200_000;

  private static final Set<NodeFilter> LACK_OF_ROOM =
      Set.of(NodeFilter.RESOURCES, NodeFilter.HOST_PORT, NodeFilter.HELD);

  private final ClusterState state;
  private final TrialPlacement board;
  private final MoveLimits limits;
  private final Predicate<Service> mayMove;
  private final SuccessorTrial trial;
  private final List<Node> usable;
  private final Map<String, Boolean> steady = new HashMap<>();
  private int tries;

  private record Step(Task task, Node to) {}

  /// @param mayMove tests whether the plan may move a service's replicas
  RoomForPending(
      ClusterState state, TrialPlacement board, MoveLimits limits, Predicate<Service> mayMove) {
    this.state = state;
    this.board = board;
    this.limits = limits;
    this.mayMove = mayMove;
    this.trial = new SuccessorTrial(state, board);
    this.usable = MovableTasks.usableNodes(state);
  }

  /// Returns at most `max` moves.
  List<Move> plan(int max) {
    var moves = new ArrayList<Move>();
    for (var task : state.tasks().values()) {
      if (tries < TRIES_MAX && isPending(task)) {
        moves.addAll(makeRoom(task, max - moves.size()));
      }
    }
    return moves;
  }

  static boolean isPending(Task task) {
    return task.getStatus().getState() == TaskState.TASK_STATE_PENDING
        && TaskStates.wantsToRun(task)
        && !HeldCapacity.isHeldFor(task)
        && !Slot.of(task).isNowhere();
  }

  private List<Move> makeRoom(Task pending, int max) {
    var service = Objects.requireNonNull(state.service(pending.getServiceId()));
    List<Step> best = null;
    Node freed = null;
    for (var node : trial.nodesFor(service, pending)) {
      tries++;
      var steps = usable.contains(node) ? stepsToFree(node, pending) : null;
      if (steps != null && (best == null || steps.size() < best.size())) {
        best = steps;
        freed = node;
      }
    }
    if (best == null
        || freed == null
        || best.size() > max
        || SchedulePlanner.hasSurplus(service, state)) {
      return List.of();
    }
    best.forEach(this::make);
    var _ = board.assign(pending, freed);
    return best.stream()
        .map(step -> limits.move(step.task(), step.to().getId()))
        .map(move -> move.toBuilder().setForTaskId(pending.getId()).build())
        .toList();
  }

  /// Returns the moves after which the node takes the task, or null. Changes nothing.
  private @Nullable List<Step> stepsToFree(Node node, Task pending) {
    var refusal = board.refusalOf(node, List.of(pending));
    if (refusal == null || !LACK_OF_ROOM.contains(refusal)) {
      return refusal == null ? List.of() : null;
    }
    var steps = new ArrayList<Step>();
    for (var task : movableOn(node)) {
      var to = fits(node, pending) ? null : target(task);
      if (to != null) {
        steps.add(new Step(task, to));
        make(steps.getLast());
      }
    }
    var isFreed = fits(node, pending);
    // A large task may have left although the pending task only lacked another one's port.
    for (var step : List.copyOf(steps)) {
      undo(step);
      if (isFreed && fits(node, pending)) {
        steps.remove(step);
      } else {
        make(step);
      }
    }
    steps.forEach(this::undo);
    return isFreed ? steps : null;
  }

  private boolean fits(Node node, Task task) {
    return board.refusalOf(node, List.of(task)) == null;
  }

  /// The largest first.
  private List<Task> movableOn(Node node) {
    return state.tasksOfNode(node.getId()).stream()
        .filter(task -> ++tries < TRIES_MAX && MovableTasks.isMovable(task, state))
        .filter(task -> steady.computeIfAbsent(task.getServiceId(), this::isSteady))
        .filter(limits::mayLeave)
        .sorted(
            Comparator.comparingLong(
                    (Task task) -> -SpecRevisions.reservations(state, task).getMemoryBytes())
                .thenComparingLong(task -> -SpecRevisions.reservations(state, task).getNanoCpus()))
        .toList();
  }

  /// A rearrangement leaves a service alone that lacks replicas or is being updated.
  private boolean isSteady(String serviceId) {
    var service = Objects.requireNonNull(state.service(serviceId));
    return mayMove.test(service)
        && !UpdateStates.isRolling(service)
        && MovableTasks.missing(service, state) == 0;
  }

  private @Nullable Node target(Task task) {
    return usable.stream()
        .filter(node -> ++tries < TRIES_MAX && !node.getId().equals(task.getNodeId()))
        .filter(node -> board.mayTake(node, task) && limits.mayGoTo(node, task))
        .min(MovableTasks.leastLoaded(board, task))
        .orElse(null);
  }

  private void make(Step step) {
    board.move(step.task(), step.task().getNodeId(), step.to().getId());
  }

  private void undo(Step step) {
    board.move(step.task(), step.to().getId(), step.task().getNodeId());
  }
}
