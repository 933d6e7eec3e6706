package dev.skein.manager.plan.schedule;

import dev.skein.manager.node.NodeNames;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.service.state.SlotFailures;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.volume.state.UnclaimedVolumes;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.model.node.NodeStates;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Places tasks whose node is given, above all by the location of their volumes.
final class FixedPlacement {
  /// A replica without known data that has failed so often in a row may try another node.
  private static final int RETURNS_MAX = 3;

  private final ClusterState state;
  private final Instant now;
  private final ClusterOccupancy occupancy;
  private final Plan.Builder plan;
  private final SharedVolumeAffinity affinity;
  private final VolumeJobBlocks holds;
  private final StoppingWriters writers;
  private final WaitRecorder waits;
  private final TaskAssigner assigner;

  FixedPlacement(
      ClusterState state,
      Instant now,
      ClusterOccupancy occupancy,
      Plan.Builder plan,
      SharedVolumeAffinity affinity,
      VolumeJobBlocks holds,
      StoppingWriters writers,
      WaitRecorder waits,
      TaskAssigner assigner) {
    this.state = state;
    this.now = now;
    this.occupancy = occupancy;
    this.plan = plan;
    this.affinity = affinity;
    this.holds = holds;
    this.writers = writers;
    this.waits = waits;
    this.assigner = assigner;
  }

  /// Places tasks on the nodes that have their volumes without known data, if those take them.
  ///
  /// @return the ids of the tasks that are placed, or that wait for their predecessors' room
  Set<String> returnToVolumes(
      NodeReservations.Group group, Service service, Map<Integer, VolumeLocator.Home> homes) {
    var data = occupancy.requirementsOf(group, state).data(state, service);
    if (!data.hasPreferences()) {
      return Set.of();
    }
    var returned = new HashSet<String>();
    occupancy
        .tasks(group)
        .takeWhile(task -> task.getSlot() <= VolumeLocator.SLOT_MAX)
        .filter(task -> task.getSlot() > 0 && !homes.containsKey(task.getSlot()))
        .filter(task -> task.getNodeId().isEmpty() && task.getMovedFrom().isEmpty())
        .filter(task -> task.getRestartStreak() < RETURNS_MAX)
        .filter(task ->
            data.preferred(task).stream().anyMatch(node -> returnsTo(node, task))
                || awaitsFirstWrite(task, data))
        .forEach(task -> returned.add(task.getId()));
    return returned;
  }

  /// Keeps a task unplaced while its predecessor may still write to an anonymous volume. The task
  /// could not start yet anyway.
  private boolean awaitsFirstWrite(Task task, UnclaimedVolumes data) {
    var isStarting = task.getDesiredState() == TaskState.TASK_STATE_RUNNING;
    var node = isStarting ? null : data.findStoppingWriter(task);
    if (node != null) {
      waits.await(task, "waiting for the task before it to stop on node " + NodeNames.of(node));
    }
    return node != null;
  }

  private boolean returnsTo(Node node, Task task) {
    var group = ClusterOccupancy.group(task);
    var requirements = occupancy.requirementsOf(group, state);
    var shared = affinity.choice(group, occupancy);
    if (requirements.refusalOf(node) != null
        || SlotFailures.avoided(task, now).contains(node.getId())
        || (shared != null && shared.excludes(node))
        || holds.reason(task, "") != null
        || holds.reason(task, node.getId()) != null) {
      return false;
    }
    if (waits.awaitsWriter(task, node.getId())) {
      return true;
    }
    var isBlocked = writers.hasPredecessor(task, node.getId());
    var stopping =
        state.tasksOfSlot(task.getServiceId(), task.getSlot()).stream()
            .filter(old -> old.getNodeId().equals(node.getId()) && !TaskStates.wantsToRun(old))
            .anyMatch(old -> SlotHistory.mayStillRun(old, state));
    var hasRoom = occupancy.refusalOf(node, task, requirements) == null;
    if (hasRoom && !isBlocked) {
      assigner.assign(task, node);
    } else if (stopping || isBlocked) {
      waits.explain(task, "waiting for the task before it to stop on node " + NodeNames.of(node));
    }
    return hasRoom || stopping || isBlocked;
  }

  void placeAtHome(Task task, VolumeLocator.@Nullable Home home) {
    if (home == null || waits.isHeld(task, home.node().getId())) {
      return;
    }
    if (!task.getMovedFrom().isEmpty()
        && !task.getNodeId().isEmpty()
        && !task.getNodeId().equals(home.node().getId())) {
      // The replica's data was reported only after its move had begun, so the move ends.
      plan.desire(task, TaskState.TASK_STATE_SHUTDOWN);
      return;
    }
    var wait = new HomeWait(state, task, home);
    var isOpen = NodeStates.isActive(asOpenTo(task, home.node()));
    var obstacle = wait.obstacle(requirementsOn(home.node(), task), isOpen);
    if (obstacle != null) {
      waits.explain(task, wait.text() + obstacle);
    } else if (writers.hasPredecessor(task, home.node().getId())) {
      waits.explain(task, wait.text() + " (the task before it is still stopping)");
    } else if (!waits.awaitsWriter(task, home.node().getId())) {
      placeOn(home.node(), task, wait.text());
    }
  }

  /// A node that takes no new tasks still takes back what a job on its volumes has stopped.
  /// Otherwise a backup or a failed move would leave the replica down.
  private Node asOpenTo(Task task, Node node) {
    var isClosed =
        node.getSpec().getAvailability() == NodeAvailability.NODE_AVAILABILITY_PAUSE
            || VolumeJobs.keepsReplica(state, node, task, now);
    return isClosed
            && (VolumeJobs.hasCreated(state, task, node.getId())
                || VolumeJobs.shelters(state, node, task))
        ? NodeStates.asActive(node)
        : node;
  }

  /// For the same reason, such a task returns to a node that its constraints have come to exclude.
  private NodeRequirements requirementsOn(@Nullable Node node, Task task) {
    var requirements = occupancy.requirementsOf(task, state);
    return node != null
            && task.getSlot() > 0
            && !requirements.constraintsHold(node)
            && VolumeJobs.hasCreated(state, task, node.getId())
        ? requirements.withoutConstraints()
        : requirements;
  }

  /// Places a task on the only node that it may have, once there is room.
  ///
  /// @param otherwise begins the explanation while it waits
  void placeOn(@Nullable Node only, Task task, String otherwise) {
    var node = only == null ? null : asOpenTo(task, only);
    var requirements = requirementsOn(only, task);
    var refusals = new FilterCounts(requirements.runtime());
    var refusal = node == null ? NodeFilter.NOT_READY : requirements.refusalOf(node);
    if (node != null && refusal == null) {
      refusal = occupancy.refusalOf(node, task, requirements);
    }
    if (node != null && refusal == null) {
      assigner.assign(task, node);
    } else if (refusal != null) {
      refusals.add(refusal);
      waits.explain(task, requirements, refusals, otherwise);
    }
  }
}
