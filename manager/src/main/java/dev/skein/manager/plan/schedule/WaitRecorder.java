package dev.skein.manager.plan.schedule;

import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.TaskFactory;
import dev.skein.manager.service.state.HeldCapacity;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.model.node.NodeStates;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import java.time.Instant;

/// Records in the status of unplaced tasks what they wait for, during one [PlacementRound].
final class WaitRecorder {
  private final ClusterState state;
  private final Instant now;
  private final ClusterOccupancy occupancy;
  private final Plan.Builder plan;
  private final VolumeJobBlocks holds;
  private final StoppingWriters writers;
  private final RemovedPredecessors removed;

  WaitRecorder(
      ClusterState state,
      Instant now,
      ClusterOccupancy occupancy,
      Plan.Builder plan,
      VolumeJobBlocks holds,
      StoppingWriters writers) {
    this.state = state;
    this.now = now;
    this.occupancy = occupancy;
    this.plan = plan;
    this.holds = holds;
    this.writers = writers;
    this.removed = new RemovedPredecessors(state, occupancy);
  }

  /// Whether a job on its volumes holds the task. If so, explains that.
  boolean isHeld(Task task, String nodeId) {
    var reason = holds.reason(task, nodeId);
    if (reason != null) {
      await(task, reason);
    }
    return reason != null;
  }

  /// Whether a stopping task may still write to the task's data. If so, explains that.
  boolean awaitsWriter(Task task, String nodeId) {
    var reason = writers.reason(task, nodeId);
    if (reason != null) {
      await(task, reason);
    }
    return reason != null;
  }

  boolean awaitsRemoved(Service service, Task task) {
    var reason = removed.reason(service, task);
    if (reason != null) {
      await(task, reason);
    }
    return reason != null;
  }

  void explain(Task task, NodeRequirements requirements, FilterCounts refusals, String outcome) {
    if (waitsForTheOldOne(task, requirements)) {
      explain(task, refusals.text(besideTheOldOne(task)));
      return;
    }
    var lacksOwnNode =
        refusals.has(NodeFilter.OTHER_REPLICA) || refusals.has(NodeFilter.MAX_REPLICAS);
    var advice = lacksOwnNode ? occupancy.separateVolumes().advise(task, occupancy) : "";
    if (refusals.has(NodeFilter.SHARE)) {
      advice +=
          "; mount the share there, or run \"skein service update --volume-roaming %s\" to use whatever a node has instead"
              .formatted(requirements.shares().service());
    }
    if (refusals.has(NodeFilter.VOLUME_CLAIMS)) {
      advice += "; add a node, or move volumes or remove services that have data there";
    }
    explain(task, refusals.text(outcome) + advice);
  }

  /// Records why no node takes a task, and ends its hold if that is of no use any more.
  void explain(Task task, String reason) {
    if (HeldCapacity.isHeldFor(task) && !mayGetHeldNode(task)) {
      var status = TaskFactory.pending(now).setErr(reason);
      plan.update(task.toBuilder().clearHeldNodeId().setStatus(status).build());
    } else {
      await(task, reason);
    }
  }

  /// Whether a start-first replacement that found no node would fit in the old task's place.
  private boolean waitsForTheOldOne(Task task, NodeRequirements requirements) {
    for (var old : SlotHistory.of(state, Slot.of(task)).filling()) {
      var node = state.node(old.getNodeId());
      if (old.getSpecVersion() != task.getSpecVersion()
          && TaskStates.isRunning(old)
          && node != null
          && requirements.refusalOf(node) == null) {
        occupancy.giveBack(node.getId(), old);
        var refusal = occupancy.refusalOf(node, task, requirements);
        occupancy.take(node.getId(), old);
        return refusal == null;
      }
    }
    return false;
  }

  private String besideTheOldOne(Task task) {
    var service = state.service(task.getServiceId());
    if (service == null) {
      return FilterCounts.NO_NODE;
    }
    var spec = service.getSpec();
    return "no node has room for a second task of %s beside the old one; use --%s-order stop-first%s"
        .formatted(
            spec.getName(),
            UpdateStates.isRollingBack(service) ? "rollback" : "update",
            spec.hasMaxUnavailable() && spec.getMaxUnavailable() == 0
                ? " --max-unavailable 1"
                : "");
  }

  /// Whether the node only has to reconnect, or to finish stopping or starting other tasks.
  private boolean mayGetHeldNode(Task task) {
    var node = state.node(task.getHeldNodeId());
    return node != null
        && !NodeStates.isDown(node)
        && (!NodeStates.isReady(node)
            || occupancy.of(node.getId()).isStarting(ClusterOccupancy.group(task))
            || state.tasksOfNode(node.getId()).stream().anyMatch(ClusterOccupancy::isStopping));
  }

  /// Records what a task waits for.
  void await(Task task, String reason) {
    if (!task.getStatus().getErr().equals(reason)) {
      plan.observe(task, TaskFactory.pending(now).setErr(reason).build());
    }
  }
}
