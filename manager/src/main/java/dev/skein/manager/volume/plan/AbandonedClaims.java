package dev.skein.manager.volume.plan;

import dev.skein.manager.service.state.Slot;
import dev.skein.manager.volume.state.AbandonedVolumes;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.proto.v1.AbandonedData;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.state.ClusterState;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// A replica that has started since its data was abandoned.
///
/// @param nodeId where it has started
/// @param left its claims that the abandoned nodes still have, apart from that node
record AbandonedClaims(String nodeId, List<VolumeClaim> left) {
  /// Returns null unless the slot has a pending abandonment that a task has used.
  static @Nullable AbandonedClaims find(ClusterState state, Service service, Slot slot) {
    var abandoned = AbandonedVolumes.find(service, slot.number());
    if (!abandoned.getPending()) {
      return null;
    }
    var nodeId =
        state.tasksOfSlot(service.getId(), slot.number()).stream()
            .filter(VolumeClaimPlanner::hasStarted)
            .filter(task -> !abandoned.getTaskIdsList().contains(task.getId()))
            .map(Task::getNodeId)
            .findFirst()
            .orElse(null);
    if (nodeId == null) {
      return null;
    }
    var left =
        abandoned.getNodeIdsList().stream()
            .filter(id -> !id.equals(nodeId))
            .flatMap(id -> Stream.ofNullable(VolumeClaimHolders.find(state, id)))
            .flatMap(node -> node.getVolumeClaimsList().stream())
            .filter(claim -> claim.getService().equals(service.getSpec().getName()))
            .filter(claim -> claim.getSlotsList().contains(slot.number()))
            .filter(claim -> VolumeLocator.mounts(service, claim.getVolume()))
            .toList();
    return new AbandonedClaims(nodeId, left);
  }

  /// Returns the service with the replica pinned again. If it has returned to abandoned data, that
  /// data is its own again.
  Service pinAgain(Service service, Slot slot) {
    var abandoned = AbandonedVolumes.find(service, slot.number());
    var others = abandoned.getNodeIdsList().stream().filter(id -> !id.equals(nodeId)).toList();
    return AbandonedVolumes.with(
        service, AbandonedData.newBuilder().setSlot(slot.number()).addAllNodeIds(others).build());
  }
}
