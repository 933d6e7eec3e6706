package dev.skein.manager.plan.schedule;

import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.volume.state.ClaimSizes;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;

/// Reserves room for the volume claims of one node's tasks, which are recorded only once a task has
/// started. Owned by its [NodeReservations].
final class ClaimReservations {
  /// Unlike a [Slot], it is the same in every run of a job, as its claims are.
  private record Replica(String serviceId, int slot) {
    static Replica of(Task task) {
      return new Replica(task.getServiceId(), task.getSlot());
    }
  }

  private record Reservation(Replica replica, int bytes) {}

  private final Map<String, Reservation> byTaskId = new HashMap<>();
  private long reservedBytes;

  /// Reserves the room that a task needs or, with -1, gives it back.
  void reserve(Task task, NodeRequirements requirements, int sign) {
    var old = byTaskId.remove(task.getId());
    reservedBytes -= old == null ? 0 : old.bytes();
    if (sign > 0 && needsClaims(task, requirements)) {
      byTaskId.put(task.getId(), new Reservation(Replica.of(task), requirements.claimBytes()));
      reservedBytes += requirements.claimBytes();
    }
  }

  /// Whether the node can pin the task's replica. It always takes back a replica of its own, which
  /// has its data there.
  boolean hasRoom(ClusterState state, Node node, Task task, NodeRequirements requirements) {
    var free = ClaimSizes.BYTES_PER_NODE - requirements.claimBytes();
    // A message caches its size, so only a node near the limit costs a search.
    if (!needsClaims(task, requirements) || node.getSerializedSize() + reservedBytes <= free) {
      return true;
    }
    var claimed = new HashSet<Replica>();
    for (var claim : node.getVolumeClaimsList()) {
      var service = state.serviceByName(claim.getService());
      if (service != null) {
        free -= claim.getSerializedSize();
        claim.getSlotsList().forEach(slot -> claimed.add(new Replica(service.getId(), slot)));
      }
    }
    for (var reservation : byTaskId.values()) {
      free -= claimed.add(reservation.replica()) ? reservation.bytes() : 0;
    }
    return free >= 0 || claimed.contains(Replica.of(task)) || hasRunOn(state, node, task);
  }

  private static boolean needsClaims(Task task, NodeRequirements requirements) {
    return requirements.claimBytes() > 0
        && task.getSlot() > 0
        && task.getSlot() <= VolumeLocator.SLOT_MAX;
  }

  private static boolean hasRunOn(ClusterState state, Node node, Task task) {
    return Slot.of(task).tasks(state).stream()
        .anyMatch(
            old -> old.getNodeId().equals(node.getId()) && !SlotHistory.wasNeverAssigned(old));
  }
}
