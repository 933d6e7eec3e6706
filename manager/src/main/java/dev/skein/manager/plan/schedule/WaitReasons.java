package dev.skein.manager.plan.schedule;

import dev.skein.manager.service.state.SlotHistory;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ClusterState;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;

/// Explains why tasks wait that no node has heard of yet. All tasks of a service wait for its
/// ports, and all of one revision for any suitable node; there may be 100,000 of them. So planners
/// write the reason only into the first of these, and readers find it here for each. Made for one
/// state; owned by one thread.
public final class WaitReasons {
  /// Stands for all revisions.
  private static final long ANY_VERSION = -1;

  private final ClusterState state;
  private final Map<NodeReservations.Group, String> reasons = new HashMap<>();
  private final ClusterOccupancy occupancy = new ClusterOccupancy();
  private final Map<NodeReservations.Group, Set<Integer>> slotsWithHome = new HashMap<>();

  public WaitReasons(ClusterState state) {
    this.state = state;
  }

  /// The task with its reason for waiting in the status; the task itself when it does not wait.
  public Task explained(Task task) {
    if (!isWaiting(task)) {
      return task;
    }
    var reason = reasons.computeIfAbsent(group(task), this::find);
    var status = task.getStatus();
    return status.getErr().equals(reason)
        ? task
        : task.toBuilder().setStatus(status.toBuilder().setErr(reason)).build();
  }

  private String find(NodeReservations.Group group) {
    for (var task : state.tasksOfService(group.serviceId())) {
      if (isWaiting(task) && group(task).equals(group)) {
        return task.getStatus().getErr();
      }
    }
    return "";
  }

  private static NodeReservations.Group group(Task task) {
    return waitsForPorts(task)
        ? new NodeReservations.Group(task.getServiceId(), ANY_VERSION)
        : ClusterOccupancy.group(task);
  }

  /// Whether the task waits for ports or for any suitable node. A global service's task has its own
  /// node from the start, and a replica with a volume its own reason.
  private boolean isWaiting(Task task) {
    return SlotHistory.wasNeverAssigned(task)
        && TaskStates.wantsToRun(task)
        && (waitsForPorts(task) || (task.getNodeId().isEmpty() && !hasHome(task)));
  }

  private boolean hasHome(Task task) {
    return slotsWithHome
        .computeIfAbsent(
            ClusterOccupancy.group(task),
            group ->
                occupancy.requirementsOf(group, state).homes(state, group.serviceId()).keySet())
        .contains(task.getSlot());
  }

  private static boolean waitsForPorts(Task task) {
    return task.getStatus().getState() == TaskState.TASK_STATE_NEW;
  }
}
