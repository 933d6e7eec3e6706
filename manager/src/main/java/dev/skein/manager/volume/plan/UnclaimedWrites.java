package dev.skein.manager.volume.plan;

import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.volume.state.AbandonedVolumes;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Finds the data that a slot's last task wrote without its node reporting that in time. Pure.
final class UnclaimedWrites {
  private UnclaimedWrites() {}

  /// Returns the node of each anonymous volume that a task wrote to just before it stopped, by its
  /// claim source. That is the slot's last task, or the one that the running task has overlapped.
  ///
  /// @param tasks of one slot, the oldest first
  static Map<String, String> find(ClusterState state, Service service, List<Task> tasks) {
    for (var task : tasks.reversed()) {
      if (VolumeClaimPlanner.hasStarted(task)) {
        var writer = TaskStates.isLive(task) ? state.task(task.getOverlapsTaskId()) : task;
        return writer == null || writer.getVolumesMoved()
            ? Map.of()
            : findOfTask(state, service, writer);
      }
    }
    return Map.of();
  }

  private static Map<String, String> findOfTask(ClusterState state, Service service, Task task) {
    var slot = task.getSlot();
    var node = state.node(task.getNodeId());
    if (node == null
        || AbandonedVolumes.find(service, slot).getNodeIdsList().contains(node.getId())) {
      return Map.of();
    }
    var written = new ArrayList<>(task.getStatus().getWrittenVolumesList());
    written.addAll(node.getDescription().getVolumes().getWithDataList());
    var sources = VolumeLocator.anonymous(service, slot, written);
    var found = new TreeMap<String, String>();
    // A move or restore may have taken the replica elsewhere since.
    if (!sources.isEmpty() && !isClaimedElsewhere(state, service, task)) {
      sources.forEach(source -> found.put(source, node.getId()));
    }
    return found;
  }

  /// Returns the slot's last task if it may have written to its mounts without getting a claim: its
  /// node went down before it reported the start, or reported it only after the task was told to
  /// stop. Returns null if there is none, or if the replica has data on another node.
  ///
  /// @param tasks of one slot, the oldest first
  static @Nullable Task findUnclaimedStart(ClusterState state, Service service, List<Task> tasks) {
    for (var task : tasks.reversed()) {
      var hasStarted = VolumeClaimPlanner.hasStarted(task);
      if (hasStarted || mayHaveStarted(state, task)) {
        var isClaimable =
            !(hasStarted && TaskStates.wantsToRun(task))
                && !task.getVolumesMoved()
                && !service.hasOneOff()
                && !service.getSpec().getVolumeRoaming()
                && state.node(task.getNodeId()) != null
                && !AbandonedVolumes.find(service, task.getSlot())
                    .getNodeIdsList()
                    .contains(task.getNodeId());
        return isClaimable && !isClaimedElsewhere(state, service, task) ? task : null;
      }
    }
    return null;
  }

  /// A task with a restart delay was held back at first, so it counts only while it is to run.
  private static boolean mayHaveStarted(ClusterState state, Task task) {
    return SlotHistory.isLost(task, state)
        && !SlotHistory.wasNeverAssigned(task)
        && !TaskStates.isTerminal(task.getStatus().getState())
        && (TaskStates.wantsToRun(task)
            ? task.getDesiredState() != TaskState.TASK_STATE_READY
            : !task.hasStartAfter());
  }

  private static boolean isClaimedElsewhere(ClusterState state, Service service, Task task) {
    var name = service.getSpec().getName();
    return VolumeClaimHolders.of(state, name).stream()
        .filter(node -> !node.getId().equals(task.getNodeId()))
        .filter(node -> !AbandonedVolumes.isReleased(service, task.getSlot(), node))
        .flatMap(node -> node.getVolumeClaimsList().stream())
        .anyMatch(claim ->
            claim.getService().equals(name)
                && claim.getSlotsList().contains(task.getSlot())
                && VolumeLocator.mounts(service, claim.getVolume()));
  }
}
