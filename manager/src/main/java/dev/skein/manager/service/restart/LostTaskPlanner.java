package dev.skein.manager.service.restart;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.schedule.RequirementsCache;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Instant;
import java.util.List;

/// Lets a lost task go on if its node returns while its successor still waits for a node.
///
/// Until then the task stands by: it is desired to shut down, so the slot has only its successor,
/// but its node is not told. One commit then either removes the successor and wants the task again,
/// or ends the standby, which the node learns. This planner runs before the scheduler, which would
/// give the successor the node that has returned.
public final class LostTaskPlanner implements Planner {

  /// Shuts a lost task down. A task that has started stands by, if all managers can store that.
  static void giveUp(ClusterState state, Task lost, Task successor, Plan.Builder plan) {
    if (FeatureLevels.level(state.cluster()) >= Feature.FEATURE_PROJECTS_VALUE
        && TaskStates.isLive(lost)
        && !TaskStates.isBefore(lost.getStatus().getState(), TaskState.TASK_STATE_STARTING)) {
      plan.update(
          lost.toBuilder()
              .setDesiredState(TaskState.TASK_STATE_SHUTDOWN)
              .setStandbyFor(successor.getId())
              .build());
    } else {
      plan.desire(lost, TaskState.TASK_STATE_SHUTDOWN);
    }
  }

  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    var plan = Plan.builder();
    var histories = dirty.histories(state);
    for (var slot : dirty.slots()) {
      var history = histories.of(slot);
      for (var task : history.tasks()) {
        if (TaskStates.standsBy(task) && slot.isIterationOf(task)) {
          decide(state, task, history.filling(), plan);
        }
      }
    }
    return plan.build();
  }

  private static void decide(ClusterState state, Task task, List<Task> filling, Plan.Builder plan) {
    var isAwaited =
        filling.size() == 1
            && filling.getFirst().getId().equals(task.getStandbyFor())
            && SlotHistory.wasNeverAssigned(filling.getFirst());
    if (isAwaited && SlotHistory.isLost(task, state)) {
      return;
    }
    var decided = task.toBuilder().clearStandbyFor();
    if (isAwaited && mayGoOn(state, task, filling.getFirst())) {
      plan.remove(filling.getFirst());
      decided.setDesiredState(TaskState.TASK_STATE_RUNNING);
    }
    plan.update(decided.build());
  }

  /// Whether the task's node still has the valid copy of its volumes and of its guest.
  private static boolean mayGoOn(ClusterState state, Task task, Task successor) {
    var service = state.service(task.getServiceId());
    if (service == null || !ServiceStates.getsTasks(service) || task.getVolumesMoved()) {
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
            .filter(job -> !VolumeJobs.isFinished(job) || mayHaveMovedDataSince(job, successor))
            .noneMatch(
                job ->
                    job.getTaskId().equals(task.getId()) || VolumeJobs.concerns(state, job, task));
  }

  private static boolean mayHaveMovedDataSince(VolumeJob job, Task successor) {
    return !job.getTargetNodeId().isEmpty()
        && Times.compare(job.getUpdatedAt(), successor.getCreatedAt()) >= 0;
  }
}
