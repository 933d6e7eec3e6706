package dev.skein.manager.service.state;

import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Task;

/// Keeps capacity on one node for a successor until the scheduler assigns it, so that no other task
/// takes what its predecessor frees. The scheduler may still choose a better node. Pure.
public final class HeldCapacity {
  private HeldCapacity() {}

  /// Holds capacity on a node for a task that is about to be created.
  public static Task.Builder hold(Task.Builder successor, String nodeId) {
    var mayRunThere = successor.getNodeId().isEmpty() || successor.getNodeId().equals(nodeId);
    return mayRunThere ? successor.setHeldNodeId(nodeId) : successor;
  }

  /// Whether capacity is held for the task.
  public static boolean isHeldFor(Task task) {
    return !task.getHeldNodeId().isEmpty()
        && SlotHistory.wasNeverAssigned(task)
        && TaskStates.wantsToRun(task);
  }
}
