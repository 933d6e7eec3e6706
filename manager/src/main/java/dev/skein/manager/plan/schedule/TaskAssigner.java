package dev.skein.manager.plan.schedule;

import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.TaskFactory;
import dev.skein.manager.singleton.state.LeaseHolders;
import dev.skein.manager.singleton.state.ShareWriters;
import dev.skein.manager.vm.state.KeptDisks;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.TaskStatus;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Assigns tasks to the nodes that a [PlacementRound] has chosen, and books what they use there.
final class TaskAssigner {
  private final ClusterState state;
  private final ClusterOccupancy occupancy;
  private final Plan.Builder plan;
  private final BlockedGroups blocked;
  private final WaitRecorder waits;
  private final ShareWriters shareWriters;
  private final TaskStatus assignedStatus;
  private final List<Task> placements = new ArrayList<>();

  TaskAssigner(
      ClusterState state,
      Instant now,
      ClusterOccupancy occupancy,
      Plan.Builder plan,
      BlockedGroups blocked,
      WaitRecorder waits) {
    this.state = state;
    this.occupancy = occupancy;
    this.plan = plan;
    this.blocked = blocked;
    this.waits = waits;
    this.shareWriters = new ShareWriters(state);
    this.assignedStatus =
        TaskFactory.status(TaskState.TASK_STATE_ASSIGNED, "scheduler assigned task to node", now)
            .build();
  }

  /// The tasks assigned so far. The list grows with every assignment.
  List<Task> getPlacements() {
    return placements;
  }

  void assign(Task unfenced, Node node) {
    var task = admitWriter(unfenced, node);
    if (task == null) {
      return;
    }
    var claimed = occupancy.claim(node, task, occupancy.requirementsOf(task, state));
    var assigned =
        task.toBuilder()
            .addAllGenericResources(claimed)
            .setNodeId(node.getId())
            .setStatus(assignedStatus)
            .setKeepsDisk(KeptDisks.getsDefaultDisk(state, task))
            .clearHeldNodeId()
            .clearWasPending()
            .build();
    occupancy.release(task, node.getId());
    occupancy.take(node.getId(), assigned);
    placements.add(assigned);
    plan.update(assigned);
  }

  /// Returns the task with the lease that it is to have, or null if it waits for a lost writer.
  /// This comes last: a lost task keeps its lease, and may continue, until a node can take over.
  private @Nullable Task admitWriter(Task task, Node node) {
    var service = state.service(task.getServiceId());
    if (service == null || occupancy.requirementsOf(task, state).written().isEmpty()) {
      return task;
    }
    var blocker = shareWriters.findBlocker(task);
    var wait = blocker == null ? null : shareWriters.describe(blocker, service);
    var lost = blocker == null ? null : state.task(blocker.writer().getTaskId());
    if (lost != null && lost.getSingleton() && lost.getStandbyFor().equals(task.getId())) {
      plan.update(lost.toBuilder().clearStandbyFor().build());
    }
    var admitted = task;
    if (wait == null && shareWriters.takeLease(service, task, node)) {
      admitted = task.toBuilder().setSingleton(true).build();
      // A node waits only briefly for the lease of a task that it is told to start.
      var startsAtOnce = task.getDesiredState() == TaskState.TASK_STATE_RUNNING;
      wait = startsAtOnce ? LeaseHolders.waitForLease(state, service, admitted) : null;
    }
    if (wait == null) {
      return admitted;
    }
    blocked.addWriter(ClusterOccupancy.group(task));
    waits.await(task, wait);
    return null;
  }
}
