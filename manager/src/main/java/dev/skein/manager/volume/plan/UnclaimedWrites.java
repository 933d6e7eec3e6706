package dev.skein.manager.volume.plan;

import dev.skein.manager.volume.state.AbandonedVolumes;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// Finds the anonymous volumes to which a slot's last task wrote so late that it stopped before its
/// node reported the data. Pure.
final class UnclaimedWrites {
  private UnclaimedWrites() {}

  /// Returns the node of each such volume, by its claim source.
  ///
  /// @param tasks of one slot, the oldest first
  static Map<String, String> find(ClusterState state, Service service, List<Task> tasks) {
    for (var task : tasks.reversed()) {
      if (VolumeClaimPlanner.hasStarted(task)) {
        return TaskStates.isLive(task) || task.getVolumesMoved()
            ? Map.of()
            : findOfTask(state, service, task);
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

  private static boolean isClaimedElsewhere(ClusterState state, Service service, Task task) {
    var name = service.getSpec().getName();
    return VolumeClaimHolders.of(state, name).stream()
        .filter(node -> !node.getId().equals(task.getNodeId()))
        .flatMap(node -> node.getVolumeClaimsList().stream())
        .anyMatch(claim ->
            claim.getService().equals(name)
                && claim.getSlotsList().contains(task.getSlot())
                && VolumeLocator.mounts(service, claim.getVolume()));
  }
}
