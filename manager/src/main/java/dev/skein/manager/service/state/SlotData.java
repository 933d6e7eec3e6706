package dev.skein.manager.service.state;

import dev.skein.model.replica.ReplicaTraits;
import dev.skein.model.replica.ReplicaTraits.Trait;
import dev.skein.model.volume.DataMount;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.state.SpecRevisions;

/// Records on which node a slot has local data that no volume claim pins, as in a bind mount. The
/// scheduler prefers that node. Each task passes it on, because the task history may be pruned.
/// Pure.
public final class SlotData {
  private SlotData() {}

  /// Tells a successor where its predecessor has left data that the successor mounts too.
  public static Task.Builder passOn(Service service, Task predecessor, Task.Builder successor) {
    var next = DataMount.written(SpecRevisions.template(service, successor.getSpecVersion()));
    var keepsData =
        !next.isEmpty()
            && predecessor.getSlot() > 0
            && ReplicaTraits.of(service.getSpec()).has(Trait.LOCAL_DATA)
            && DataMount.written(SpecRevisions.template(service, predecessor.getSpecVersion()))
                .stream()
                .anyMatch(mount -> next.stream().anyMatch(mount::isSameAs));
    return keepsData ? successor.setDataNodeId(nodeOf(predecessor)) : successor;
  }

  /// Returns the id of the node on which the task or a predecessor has started last, or "".
  public static String nodeOf(Task task) {
    return task.hasRunningSince() || task.getStatus().hasContainerStatus()
        ? task.getNodeId()
        : task.getDataNodeId();
  }
}
