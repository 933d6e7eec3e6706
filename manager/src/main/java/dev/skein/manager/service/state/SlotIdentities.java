package dev.skein.manager.service.state;

import dev.skein.model.network.Networks;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.NetworkAttachment;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.SlotIdentity;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.proto.v1.TaskState;
import java.util.List;

/// Reads the addresses and host names that a service keeps for its stateful replicas. Pure.
public final class SlotIdentities {
  private SlotIdentities() {}

  /// Returns the identity of the task's slot; an empty one if the slot has none.
  public static SlotIdentity of(Service service, Task task) {
    var nodeId = task.getSlot() == 0 ? task.getNodeId() : "";
    for (var identity : service.getIdentitiesList()) {
      if (identity.getSlot() == task.getSlot() && identity.getNodeId().equals(nodeId)) {
        return identity;
      }
    }
    return SlotIdentity.getDefaultInstance();
  }

  /// Returns the addresses that the slot has had in a network.
  public static List<String> addresses(SlotIdentity identity, String networkId) {
    return identity.getAttachmentsList().stream()
        .filter(each -> each.getNetworkId().equals(networkId))
        .findFirst()
        .<List<String>>map(NetworkAttachment::getAddressesList)
        .orElse(List.of());
  }

  /// Returns the slot's host name, or "" if the task has another.
  ///
  /// @param revision the task's
  public static String hostname(Service service, Task task, TaskSpec revision) {
    return hasDefaultHostname(revision) ? of(service, task).getHostname() : "";
  }

  /// Whether a container would otherwise be named after its task.
  public static boolean hasDefaultHostname(TaskSpec revision) {
    var container = revision.getContainerSpec();
    return container.getHostname().isEmpty()
        && container.getNamespaceOwners().getNetwork().isEmpty()
        && !Networks.joins(revision, Networks.HOST);
  }

  /// Whether the task may still trade its addresses for those of its slot. A node connects a
  /// container to its networks only when it is told to start it.
  public static boolean mayChangeAddresses(Service service, Task task) {
    var identity = of(service, task);
    return TaskStates.isLive(task)
        && (SlotHistory.wasNeverAssigned(task)
            || task.getDesiredState() == TaskState.TASK_STATE_READY)
        && task.getAttachmentsList().stream()
            .anyMatch(each -> {
              var kept = addresses(identity, each.getNetworkId());
              return !kept.isEmpty() && !kept.equals(each.getAddressesList());
            });
  }
}
