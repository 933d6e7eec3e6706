package dev.skein.manager.plan.schedule;

import dev.skein.common.time.Times;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Makes a task wait for a removed task of the same service name and slot that had only just
/// started. The managers can't know yet whether that task has anonymous volumes, which this one
/// would inherit. Made for one state.
final class RemovedPredecessors {
  /// A node has listed a task's anonymous volumes this long after its start.
  private static final Duration LISTED_WITHIN = Duration.ofSeconds(3);

  private final ClusterState state;
  private final ClusterOccupancy occupancy;
  // Built on first use.
  private @Nullable Map<Replica, Task> byReplica;

  private record Replica(String service, int slot) {}

  RemovedPredecessors(ClusterState state, ClusterOccupancy occupancy) {
    this.state = state;
    this.occupancy = occupancy;
  }

  /// Returns why the task must wait, or null if it need not.
  @Nullable String reason(Service service, Task task) {
    var removed = index();
    var old =
        removed.isEmpty()
            ? null
            : removed.get(new Replica(service.getSpec().getName(), task.getSlot()));
    if (old == null
        || (old.hasRunningSince()
            && Times.instant(old.getRunningSince())
                .plus(LISTED_WITHIN)
                .isBefore(Times.instant(task.getCreatedAt())))) {
      return null;
    }
    return "waiting for the task before it to stop on node "
        + NodeNames.ofId(state, old.getNodeId());
  }

  private Map<Replica, Task> index() {
    if (byReplica == null) {
      byReplica = new HashMap<>();
      for (var task : occupancy.stopping()) {
        var isRemoved = task.getDesiredState() == TaskState.TASK_STATE_REMOVE && task.getSlot() > 0;
        var service = isRemoved ? state.service(task.getServiceId()) : null;
        if (service != null
            && VolumeLocator.handsOn(state, service)
            && SlotHistory.mayStillRun(task, state)) {
          byReplica.put(new Replica(service.getSpec().getName(), task.getSlot()), task);
        }
      }
    }
    return byReplica;
  }
}
