package dev.skein.manager.service.restart;

import dev.skein.common.time.Times;
import dev.skein.manager.node.state.SickNodes;
import dev.skein.manager.plan.DirtyKey;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.RecordedWait;
import dev.skein.manager.plan.schedule.RequirementsCache;
import dev.skein.manager.service.state.DisruptionBudget;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.manager.volume.state.AbandonedVolumes;
import dev.skein.manager.volume.state.Replicas;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.cluster.WatchedTime;
import dev.skein.model.node.NodeConditions;
import dev.skein.model.node.NodeStates;
import dev.skein.model.replica.ReplicaTraits;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.HealthState;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.SpecRevisions;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/// Lets a lost task go on if its node returns before its successor has proven itself.
///
/// Until then the task stands by: it is desired to shut down, so the slot has only its successor,
/// but its node is not told. If the node returns, the task is wanted again at once. A successor
/// without a node is removed. Any other successor goes on for a moment, in which the node can
/// report that the task has died, and is then stopped. It replaces the task only if that has to
/// leave its node anyway.
///
/// A replica that may not overlap with its successor stands by only while the successor has no
/// node. This planner runs before the scheduler, which would give the successor the node that has
/// returned.
public final class LostTaskPlanner implements Planner {
  /// A successor has proven itself when it has run for this long. Without a health check, a task is
  /// RUNNING before it can serve. With one, the lost task still has the better place and warm
  /// caches.
  public static final Duration YOUTH = Duration.ofSeconds(15);

  /// How long after its node went down a lost task stands by for a successor that has started but
  /// is not healthy. That one may wait for a lock that only the reset of the lost task's
  /// connections frees.
  public static final Duration UNHEALTHY_WAIT = Duration.ofMinutes(1);

  /// The time for the reports of a node that has returned.
  static final Duration REPORTS = Duration.ofSeconds(2);

  // The slots with a lost task, and whether it may write to a mount. The service's update order
  // concerns all of them. Another replica's end concerns a writer, which may now be the only one.
  // Derived from the state.
  private final Map<Slot, Boolean> lost = new TreeMap<>();

  /// Shuts a lost task down. A task that has started stands by.
  static void giveUp(Task task, Task successor, Plan.Builder plan) {
    if (TaskStates.isLive(task)
        && !TaskStates.isBefore(task.getStatus().getState(), TaskState.TASK_STATE_STARTING)) {
      plan.update(
          task.toBuilder()
              .setDesiredState(TaskState.TASK_STATE_SHUTDOWN)
              .setStandbyFor(successor.getId())
              .build());
    } else {
      plan.desire(task, TaskState.TASK_STATE_SHUTDOWN);
    }
  }

  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    var round = new Round(state, now, Plan.builder());
    var histories = dirty.histories(state);
    for (var slot : toLookAt(state, dirty)) {
      lost.remove(slot);
      var history = histories.of(slot);
      var hasReturned = false;
      for (var task : history.tasks()) {
        if (TaskStates.standsBy(task) && slot.isIterationOf(task)) {
          lost.merge(slot, mayWrite(state, task), Boolean::logicalOr);
          // Only one of several lost tasks may go on.
          hasReturned |= round.lookAtLost(task, hasReturned ? List.of() : history.filling());
        } else if (TaskStates.hasReturned(task)) {
          round.lookAtReturned(task, history.filling().getLast());
        }
      }
    }
    return round.plan().build();
  }

  private Set<Slot> toLookAt(ClusterState state, DirtyKeys dirty) {
    var changed = SickNodes.slotsToLookAt(state, dirty);
    if (lost.isEmpty()) {
      return changed;
    }
    var withChangedTasks = new HashSet<String>();
    changed.forEach(slot -> withChangedTasks.add(slot.serviceId()));
    var slots = new LinkedHashSet<>(changed);
    lost.forEach((slot, writes) -> {
      if (dirty.services().contains(slot.serviceId())
          || dirty.volumeJobs()
          || (writes && withChangedTasks.contains(slot.serviceId()))) {
        slots.add(slot);
      }
    });
    return slots;
  }

  private static boolean mayWrite(ClusterState state, Task task) {
    var service = state.service(task.getServiceId());
    return service != null
        && ReplicaTraits.canLoseWrites(SpecRevisions.template(service, task.getSpecVersion()));
  }

  private record Round(ClusterState state, Instant now, Plan.Builder plan) {
    /// Returns whether the task is wanted again.
    boolean lookAtLost(Task task, List<Task> filling) {
      var successor = filling.size() == 1 ? filling.getFirst() : null;
      if (successor == null || !mayOutdo(task, successor)) {
        plan.update(task.toBuilder().clearStandbyFor().build());
        return false;
      }
      if (SlotHistory.isLost(task, state)) {
        if (TaskStates.isRunning(successor)) {
          plan.wake(new DirtyKey.OfSlot(Slot.of(task)), provenAt(successor));
        } else if (successor.getStatus().hasContainerStatus()) {
          giveUpInTime(task);
        }
        return false;
      }
      if (awaitsTakeover(task)) {
        return false;
      }
      var decided = task.toBuilder().clearStandbyFor();
      var goesOn = mayGoOn(state, task, successor);
      if (goesOn) {
        decided.setDesiredState(TaskState.TASK_STATE_RUNNING);
        if (SlotHistory.wasNeverAssigned(successor) && isMereCopy(task, successor)) {
          plan.remove(successor);
        } else {
          decided.setStandbyFor(successor.getId());
        }
      }
      plan.update(decided.build());
      return goesOn;
    }

    /// Only a task with local data has something that its successor lacks, and so waits longer.
    private void giveUpInTime(Task task) {
      var node = state.node(task.getNodeId());
      var service = state.service(task.getServiceId());
      if (node == null
          || service == null
          || Replicas.traits(state, service, task).hasDataOnNode()) {
        return;
      }
      var due = after(node, UNHEALTHY_WAIT);
      if (now.isBefore(due)) {
        plan.wake(new DirtyKey.OfSlot(Slot.of(task)), due);
      } else {
        plan.update(task.toBuilder().clearStandbyFor().build());
      }
    }

    /// A failover or a restore that has not switched nodes yet usually fails when the node returns.
    private boolean awaitsTakeover(Task task) {
      return VolumeJobs.takingFrom(state, task.getNodeId())
          .anyMatch(job -> VolumeJobs.isBeforeSwitch(job) && VolumeJobs.concerns(state, job, task));
    }

    /// Whether the task would be of more use than its successor, if its node were back.
    private boolean mayOutdo(Task task, Task successor) {
      var isItsOwn = successor.getId().equals(task.getStandbyFor());
      if (isItsOwn && isMereCopy(task, successor) && SlotHistory.wasNeverAssigned(successor)) {
        return true;
      }
      var service = state.service(task.getServiceId());
      return service != null
          && ServiceStates.getsTasks(service)
          && Replicas.traits(state, service, task).mayReturn()
          && TaskStates.isRunning(task)
          // A stop-first update that began meanwhile would have stopped the task.
          && (isItsOwn || isMereCopy(task, successor) || UpdateStates.isStartFirst(service))
          && !ServiceStates.hasCompleted(service, successor)
          && (!TaskStates.isRunning(successor)
              || (isMereCopy(task, successor) && now.isBefore(provenAt(successor))));
    }

    /// Whether the successor exists only because the task was lost.
    private static boolean isMereCopy(Task task, Task successor) {
      return successor.getSpecVersion() == task.getSpecVersion()
          && successor.getMovedFrom().isEmpty();
    }

    private Instant provenAt(Task running) {
      var since = WatchedTime.since(state.cluster(), Times.instant(running.getRunningSince()));
      return new RecordedWait(since, YOUTH).end(now);
    }

    /// Picks the survivor. The restart planner gives up a task that has ended or is lost again.
    void lookAtReturned(Task task, Task successor) {
      var node = state.node(task.getNodeId());
      var service = state.service(task.getServiceId());
      if (successor.getId().equals(task.getId()) || !isMereCopy(task, successor)) {
        plan.update(task.toBuilder().clearStandbyFor().build());
        return;
      }
      if (!successor.getId().equals(task.getStandbyFor())) {
        // The successor has been replaced in its turn.
        plan.update(task.toBuilder().setStandbyFor(successor.getId()).build());
        return;
      }
      // A node that has lost its connection again can't report whether the task still runs.
      if (node == null
          || service == null
          || !NodeStates.isReady(node)
          || !DisruptionBudget.isAvailable(task, state)) {
        return;
      }
      var revisions = new RequirementsCache(service);
      var mustLeave =
          (revisions.evicts(task, node) && !revisions.staysWithData(state, task, node))
              || isUnsteady(node);
      var isHopeless =
          TaskStates.isTerminal(successor.getStatus().getState())
              || SlotHistory.isLost(successor, state);
      if (mustLeave && !isHopeless) {
        if (TaskStates.isRunning(successor)) {
          var health = successor.getStatus().getHealth().getStatus();
          stopAt(task, health == HealthState.HEALTH_STATE_HEALTHY ? now : provenAt(successor));
        }
      } else if (stopAt(successor, isHopeless ? now : after(node, REPORTS))) {
        plan.update(task.toBuilder().clearStandbyFor().build());
      }
    }

    private boolean isUnsteady(Node node) {
      return NodeConditions.isSick(node) && !SickNodes.areMost(state);
    }

    /// Returns when the node will have been in its present state for so long.
    private Instant after(Node node, Duration wait) {
      var since = WatchedTime.since(state.cluster(), Times.instant(node.getStatus().getSince()));
      return new RecordedWait(since, wait).end(now);
    }

    /// Returns whether the time has come.
    private boolean stopAt(Task task, Instant due) {
      if (now.isBefore(due)) {
        plan.wake(new DirtyKey.OfSlot(Slot.of(task)), due);
        return false;
      }
      plan.desire(task, TaskState.TASK_STATE_SHUTDOWN);
      return true;
    }
  }

  /// Whether the task's node still has the valid copy of its volumes and of its guest.
  private static boolean mayGoOn(ClusterState state, Task task, Task successor) {
    var service = state.service(task.getServiceId());
    if (service == null || !ServiceStates.getsTasks(service) || task.getVolumesMoved()) {
      return false;
    }
    // A successor that was allowed to start without the data may have written already.
    if (AbandonedVolumes.find(service, task.getSlot()).getPending()
        && !SlotHistory.wasNeverAssigned(successor)) {
      return false;
    }
    var home =
        new RequirementsCache(service)
            .requirementsOf(task)
            .homes(state, service.getId())
            .get(task.getSlot());
    return (home == null || home.node().getId().equals(task.getNodeId()))
        && state.objects(Kinds.VOLUME_JOB).values().stream()
            .filter(job -> !StandbySettings.isStandby(job))
            .filter(job -> job.getType() != VolumeJobType.VOLUME_JOB_TYPE_CHECKPOINT)
            .filter(job -> job.getType() != VolumeJobType.VOLUME_JOB_TYPE_BACKUP)
            .filter(job -> !VolumeJobs.isFinished(job) || mayHaveMovedDataSince(job, successor))
            .noneMatch(job ->
                job.getTaskId().equals(task.getId()) || VolumeJobs.concerns(state, job, task));
  }

  private static boolean mayHaveMovedDataSince(VolumeJob job, Task successor) {
    var isUndone = job.getSourceLost() && job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_FAILED;
    return !isUndone
        && !job.getTargetNodeId().isEmpty()
        && Times.compare(job.getUpdatedAt(), successor.getCreatedAt()) >= 0;
  }
}
