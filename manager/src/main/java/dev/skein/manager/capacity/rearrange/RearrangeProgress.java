package dev.skein.manager.capacity.rearrange;

import com.google.protobuf.Timestamp;
import dev.skein.common.time.Times;
import dev.skein.manager.plan.DirtyKey;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.TaskFactory;
import dev.skein.manager.plan.schedule.TrialPlacement;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.manager.service.successor.Successors;
import dev.skein.manager.vm.plan.MigrationRules;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.cluster.WatchedTime;
import dev.skein.model.replica.ReplicaTraits.MoveKind;
import dev.skein.model.service.Defaults;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Move;
import dev.skein.proto.v1.Rearrangement;
import dev.skein.proto.v1.RearrangementPurpose;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.state.ClusterState;
import dev.skein.state.IdSource;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// A rearrangement's progress, derived from the tasks and the volume jobs. Also begins the moves
/// that are due. Lives for one round.
final class RearrangeProgress {
  /// The first move that can't begin.
  ///
  /// @param deadline when the rearrangement gives up, unless another move makes progress
  record Blocked(Slot slot, String reason, Instant deadline) {}

  private final ClusterState state;
  private final Rearrangement rearrangement;
  private final TrialPlacement board;
  private final Plan.Builder plan;
  private final Instant now;
  private final RearrangeVolumeJobs volumes;
  private final List<Move> toDo = new ArrayList<>();
  private final Map<String, Long> missing = new HashMap<>();

  // The moves whose replicas are down, because their node takes no new tasks. They go first.
  private final Set<Move> urgent = new HashSet<>();
  // The ids of the tasks that are being replaced, and of the jobs.
  private final Set<String> underWay = new HashSet<>();

  // The first node that has moves left.
  private @Nullable String emptying;
  private int moved;
  private Instant lastProgress;
  private @Nullable Blocked blocked;

  RearrangeProgress(
      ClusterState state,
      Rearrangement rearrangement,
      TrialPlacement board,
      Plan.Builder plan,
      Instant now) {
    this.state = state;
    this.rearrangement = rearrangement;
    this.board = board;
    this.plan = plan;
    this.now = now;
    this.volumes = new RearrangeVolumeJobs(state, rearrangement, now);
    this.lastProgress = Times.instant(rearrangement.getStartedAt());
  }

  /// Examines all moves, and returns why the rearrangement must end, or null.
  ///
  /// @param failed the reasons of failed moves, by the id of the task that was to be moved
  @Nullable String read(Map<String, String> failed) {
    String failure = null;
    for (var move : rearrangement.getMovesList()) {
      var why =
          move.getLive()
              ? readMigration(move)
              : move.getVolumesCount() > 0 ? readJob(move) : readTasks(move, failed);
      failure = why == null ? failure : why;
      if (emptying == null && !(toDo.isEmpty() && underWay.isEmpty())) {
        emptying = move.getFromNodeId();
      }
    }
    return failure == null ? null : "stopped because %s; %s".formatted(failure, result());
  }

  private @Nullable String readTasks(Move move, Map<String, String> failed) {
    var filling = SlotHistory.of(state, slot(move)).filling();
    var last = filling.isEmpty() ? null : filling.getLast();
    var why = failed.get(move.getTaskId());
    if (why != null) {
      return taskFailure(move, why);
    }
    if (last != null && last.getMovedFrom().equals(move.getTaskId())) {
      if (filling.size() > 1) {
        underWay.add(move.getTaskId());
      } else if (TaskStates.isRunning(last)) {
        arrived(last.getRunningSince());
      } else {
        return readStart(move, last);
      }
    } else if (last != null
        && last.getId().equals(move.getTaskId())
        && MovableTasks.isMovable(last, state, kind())) {
      toDo.add(move);
    }
    return null;
  }

  private MoveKind kind() {
    return rearrangement.getAutomatic() ? MoveKind.AUTOMATIC_REBALANCE : MoveKind.REQUESTED;
  }

  /// Follows a move whose old task was stopped before the new task runs.
  private @Nullable String readStart(Move move, Task successor) {
    var begun = WatchedTime.since(state.cluster(), Times.instant(successor.getCreatedAt()));
    var deadline = begun.plus(RearrangePlanner.PATIENCE);
    var why = RearrangePlanner.whyHopeless(state, board, successor, deadline, now);
    if (why != null) {
      return taskFailure(move, why);
    }
    underWay.add(move.getTaskId());
    plan.wake(new DirtyKey.OfSlot(slot(move)), deadline);
    return null;
  }

  private @Nullable String readJob(Move move) {
    var job = volumes.jobOf(move);
    if (job == null) {
      var group = volumes.groupOf(move);
      if (group != null && group.tasks().stream().anyMatch(SlotHistory::wasNeverAssigned)) {
        urgent.add(move);
        toDo.addFirst(move);
      } else if (group != null) {
        toDo.add(move);
      }
      return null;
    }
    if (job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_FAILED) {
      return "%s failed: %s".formatted(VolumeJobs.describe(state, job), job.getMessage());
    }
    if (!VolumeJobs.isFinished(job)) {
      underWay.add(job.getId());
      return null;
    }
    // The next replica stops only when this replica has shown that it works with its new copy.
    var filling = SlotHistory.of(state, slot(move)).filling();
    if (filling.isEmpty()
        || state.tasksOfSlot(move.getServiceId(), move.getSlot()).stream()
            .anyMatch(
                task -> task.hasRunningSince() && task.getNodeId().equals(move.getToNodeId()))) {
      arrived(job.getPhaseSince());
      return null;
    }
    var movedAt = WatchedTime.since(state.cluster(), Times.instant(job.getPhaseSince()));
    var deadline = movedAt.plus(RearrangePlanner.PATIENCE);
    if (now.isBefore(deadline)) {
      underWay.add(job.getId());
      plan.wake(new DirtyKey.OfSlot(slot(move)), deadline);
      return null;
    }
    return taskFailure(
        move, "it did not run within " + RearrangePlanner.PATIENCE.toMinutes() + " minutes");
  }

  private @Nullable String readMigration(Move move) {
    var attempts = volumes.attempts(move);
    var job = attempts.isEmpty() ? null : attempts.getLast();
    var task = state.task(move.getTaskId());
    if (job != null && !VolumeJobs.isFinished(job)) {
      underWay.add(job.getId());
    } else if (job != null && job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_DONE) {
      arrived(job.getPhaseSince());
    } else if (job != null
        && (attempts.size() >= MigrationRules.ATTEMPTS_MAX || VolumeJobs.isCancelled(job))) {
      return "%s failed: %s".formatted(VolumeJobs.describe(state, job), job.getMessage());
    } else if (task != null
        && task.getNodeId().equals(move.getFromNodeId())
        && MovableTasks.isMovable(task, state)) {
      toDo.add(move);
    }
    return null;
  }

  private void arrived(Timestamp time) {
    moved++;
    var since = Times.instant(time);
    lastProgress = since.isAfter(lastProgress) ? since : lastProgress;
  }

  private String taskFailure(Move move, String why) {
    var node = state.node(move.getToNodeId());
    return "the new task of %s on node %s failed: %s"
        .formatted(
            name(move),
            node == null ? move.getToNodeId() : node.getDescription().getHostname(),
            why);
  }

  String result() {
    return "%d of %d replicas moved".formatted(moved, rearrangement.getMoveCount());
  }

  boolean isUnderWay() {
    return !underWay.isEmpty();
  }

  @Nullable Blocked blocked() {
    return blocked;
  }

  /// Begins as many moves as are allowed.
  void beginNext(TaskFactory tasks, IdSource ids) {
    for (var move : toDo) {
      if (underWay.size() >= Math.max(1, rearrangement.getMaxMoves())) {
        return;
      }
      var isLater = rearrangement.getNodeByNode() && !move.getFromNodeId().equals(emptying);
      if (isPointless(move) || (isLater && !urgent.contains(move))) {
        continue;
      }
      var obstacle =
          move.getLive()
              ? beginMigration(move, ids)
              : move.getVolumesCount() > 0 ? beginJob(move, ids) : beginTask(move, tasks);
      if (obstacle != null && blocked == null) {
        blocked =
            new Blocked(
                slot(move),
                name(move) + " stays: " + obstacle,
                WatchedTime.since(state.cluster(), lastProgress).plus(RearrangePlanner.PATIENCE));
      }
    }
  }

  /// Whether the task for which the move makes room no longer waits, or the cluster has changed so
  /// that any other move would spread the service worse.
  private boolean isPointless(Move move) {
    var service = state.service(move.getServiceId());
    if (service != null && !move.getForTaskId().isEmpty()) {
      var pending = state.task(move.getForTaskId());
      return pending == null || !RoomForPending.isPending(pending);
    }
    return service == null
        || (rearrangement.getPurpose() == RearrangementPurpose.REARRANGEMENT_PURPOSE_REBALANCE
            && !new ServiceSpread(state, board, MoveLimits.requested(state, false), service)
                .isNoWorse(move.getFromNodeId(), move.getToNodeId()));
  }

  /// Returns why the move can't begin now, or null. A service that lacks replicas or is being
  /// updated is left alone.
  private @Nullable String serviceObstacle(Service service) {
    if (UpdateStates.isRolling(service)) {
      return "its service is being updated";
    }
    return missing.computeIfAbsent(service.getId(), _ -> MovableTasks.missing(service, state)) > 0
        ? "not all replicas of its service run"
        : null;
  }

  private @Nullable String beginTask(Move move, TaskFactory tasks) {
    var task = Objects.requireNonNull(state.task(move.getTaskId()));
    var revisions = board.revisions(move.getServiceId());
    if (revisions == null || !revisions.has(task)) {
      return "it runs what its service does not know any more";
    }
    var obstacle = serviceObstacle(revisions.service());
    if (obstacle != null) {
      return obstacle;
    }
    var node = state.node(move.getToNodeId());
    if (node == null || !board.mayTake(node, task)) {
      return "the node that it was to go to cannot take it now";
    }
    plan.create(new Successors(state, tasks, now).move(task, move.getToNodeId()).build());
    board.add(task, move.getToNodeId());
    underWay.add(task.getId());
    return null;
  }

  private @Nullable String beginJob(Move move, IdSource ids) {
    var group = volumes.groupOf(move);
    if (group == null || volumes.jobOf(move) != null) {
      return null;
    }
    var service = state.service(move.getServiceId());
    var obstacle =
        service != null && Defaults.isReplicated(service.getSpec()) && !urgent.contains(move)
            ? serviceObstacle(service)
            : null;
    if (obstacle != null) {
      return obstacle;
    }
    try {
      var job = volumes.begin(move, group, ids);
      plan.create(job);
      underWay.add(job.getId());
      return null;
    } catch (Rejection e) {
      return String.valueOf(e.getMessage());
    }
  }

  /// A migration takes nothing down, so it does not wait for missing replicas.
  private @Nullable String beginMigration(Move move, IdSource ids) {
    for (var failed : volumes.attempts(move)) {
      var due = Times.instant(failed.getPhaseSince()).plus(MigrationRules.PAUSE);
      if (now.isBefore(due)) {
        plan.wake(new DirtyKey.OfVolumeJobs(), due);
        lastProgress = now;
        return failed.getMessage();
      }
    }
    try {
      var task = Objects.requireNonNull(state.task(move.getTaskId()));
      // Only a plan by usage knows whether another node can bear the load.
      var job = volumes.migrate(move, task, !rearrangement.getNodeByNode(), ids);
      plan.create(job);
      board.add(task, job.getTargetNodeId());
      underWay.add(job.getId());
      return null;
    } catch (Rejection e) {
      return String.valueOf(e.getMessage());
    }
  }

  private static Slot slot(Move move) {
    return Slot.numbered(move.getServiceId(), move.getSlot());
  }

  private String name(Move move) {
    return MovableTasks.name(state, move.getServiceId(), move.getSlot());
  }
}
