package dev.skein.manager.vm.state;

import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.node.NodeStates;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.UniqueClaims;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Queries about the live migrations of VMs in a state. Pure.
public final class Migrations {
  public static final VolumeJobType TYPE = VolumeJobType.VOLUME_JOB_TYPE_MIGRATION;

  private Migrations() {}

  public static boolean is(VolumeJob job) {
    return job.getType() == TYPE;
  }

  /// Returns the unfinished migrations. Other jobs add no cost.
  public static List<VolumeJob> unfinished(ClusterState state) {
    return state.claims().valuesWithPrefix(UniqueClaims.MIGRATIONS).stream()
        .map(id -> Objects.requireNonNull(state.objects(Kinds.VOLUME_JOB).get(id)))
        .toList();
  }

  public static boolean isMigrating(ClusterState state, Task task) {
    return state.claims().containsKey(UniqueClaims.MIGRATIONS + task.getId());
  }

  /// The task's migrations that the state still has, oldest first.
  public static List<VolumeJob> of(ClusterState state, String taskId) {
    return state.objects(Kinds.VOLUME_JOB).values().stream()
        .filter(job -> job.getTaskId().equals(taskId))
        .sorted(VolumeJobs.BY_AGE)
        .toList();
  }

  /// Returns the VMs that have yet to switch, each as it will be on its target.
  public static List<Task> arriving(ClusterState state) {
    var tasks = new ArrayList<Task>();
    for (var job : unfinished(state)) {
      var task = state.task(job.getTaskId());
      if (task != null && VolumeJobs.isBeforeSwitch(job) && TaskStates.isLive(task)) {
        tasks.add(onTarget(task, job));
      }
    }
    return tasks;
  }

  public static Stream<Task> arrivingOn(ClusterState state, String nodeId) {
    return arriving(state).stream().filter(task -> task.getNodeId().equals(nodeId));
  }

  public static Task onTarget(Task task, VolumeJob job) {
    return task.toBuilder().setNodeId(job.getTargetNodeId()).setMigrationId(job.getId()).build();
  }

  /// Returns the task's volume group, which may have no volumes.
  public static VolumeGroup group(ClusterState state, Task task) {
    var group = VolumeGroup.of(state, task);
    return group.tasks().isEmpty()
        ? new VolumeGroup(task.getNodeId(), List.of(), List.of(), List.of(task), Map.of())
        : group;
  }

  /// Returns why a job that has not switched must fail at once, or null if it may go on.
  public static @Nullable String loss(ClusterState state, VolumeJob job) {
    for (var nodeId : List.of(job.getSourceNodeId(), job.getTargetNodeId())) {
      var node = state.node(nodeId);
      if (node == null || NodeStates.isDown(node) || node.getStatus().getShuttingDown()) {
        var how = node == null ? "was removed" : NodeStates.isDown(node) ? "is down" : "shuts down";
        return "node %s %s".formatted(VolumeJobs.nodeName(state, nodeId), how);
      }
    }
    var task = state.task(job.getTaskId());
    if (task == null || TaskStates.isTerminal(task.getStatus().getState())) {
      return "the task has ended";
    }
    return TaskStates.wantsToRun(task) ? null : "the task is being stopped";
  }
}
