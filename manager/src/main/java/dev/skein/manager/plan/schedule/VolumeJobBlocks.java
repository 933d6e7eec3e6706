package dev.skein.manager.plan.schedule;

import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeRenames;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Keeps tasks away from the volumes of jobs. No task with a volume of the same name is placed on a
/// job's target. Once the job has stopped its tasks, no such task is placed on its source either,
/// and the job's own replicas get no node at all. A restore's replicas that have no home node wait
/// from its beginning. Tasks also wait for [VolumeRenames]. Made for one state.
final class VolumeJobBlocks {
  private final ClusterState state;
  private final List<VolumeJob> jobs;

  VolumeJobBlocks(ClusterState state) {
    this.state = state;
    this.jobs = new ArrayList<>(VolumeJobs.holding(state));
    VolumeJobs.unfinished(state).stream()
        .filter(job -> isCopying(job) && !job.getTargetNodeId().isEmpty())
        .forEach(jobs::add);
  }

  boolean mayBlock(NodeRequirements requirements) {
    return !(jobs.isEmpty() && VolumeRenames.all(state).isEmpty())
        && !requirements.volumes().isEmpty();
  }

  /// Returns why the task must wait, or null if no job blocks it.
  ///
  /// @param nodeId the only node that the task may have; empty if it has a choice
  @Nullable String reason(Task task, String nodeId) {
    for (var job : jobs) {
      if ((isOn(job, nodeId) || hasReplica(job, task, nodeId))
          && VolumeJobs.concerns(state, job, task)) {
        return waitingFor(job);
      }
    }
    return VolumeRenames.obstacle(state, task, nodeId);
  }

  /// Returns the choice without the nodes that a job blocks for one of the tasks.
  ///
  /// @param choice null for all nodes
  SharedVolumeAffinity.@Nullable Choice narrowed(
      SharedVolumeAffinity.@Nullable Choice choice, List<Task> tasks) {
    var narrowed = choice;
    for (var job : jobs) {
      if (tasks.stream().noneMatch(task -> VolumeJobs.concerns(state, job, task))) {
        continue;
      }
      var nodeIds = new HashSet<>(narrowed == null ? state.nodes().keys() : narrowed.nodeIds());
      if (nodeIds.removeIf(id -> isOn(job, id))) {
        narrowed =
            new SharedVolumeAffinity.Choice(
                nodeIds, narrowed == null || narrowed.isSettled(), waitingFor(job));
      }
    }
    return narrowed;
  }

  private String waitingFor(VolumeJob job) {
    return "waiting for " + VolumeJobs.describe(state, job);
  }

  private static boolean isOn(VolumeJob job, String nodeId) {
    return !nodeId.isEmpty()
        && (nodeId.equals(job.getSourceNodeId())
            ? !isCopying(job)
            : nodeId.equals(job.getTargetNodeId()));
  }

  private static boolean isCopying(VolumeJob job) {
    return job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_COPYING;
  }

  private boolean hasReplica(VolumeJob job, Task task, String nodeId) {
    var service = state.service(task.getServiceId());
    var awaitsData = nodeId.isEmpty() && job.getType() == VolumeJobType.VOLUME_JOB_TYPE_RESTORE;
    return service != null
        && (awaitsData || !isCopying(job))
        && job.getClaimsList().stream()
            .filter(claim -> claim.getService().equals(service.getSpec().getName()))
            .anyMatch(claim -> claim.getSlotsList().contains(task.getSlot()));
  }
}
