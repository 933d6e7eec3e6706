package dev.skein.manager.plan.schedule;

import dev.skein.manager.plan.Plan;
import dev.skein.manager.service.state.HeldCapacity;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Places tasks that have a choice of nodes. Tasks of one revision of a service are placed
/// together: a [SpreadTree] examines each node at most once for all of them, and most nodes not at
/// all. A [NodeChooser] knows which nodes a task should avoid.
///
/// When no node is left, the first task that still waits gets a status with the number of nodes
/// that each filter refused. It holds for the others too (see [WaitReasons]), which cost nothing.
final class FreePlacement {
  private final ClusterState state;
  private final Instant now;
  private final ClusterOccupancy occupancy;
  private final Plan.Builder plan;
  private final BlockedGroups blocked;
  private final Supplier<NodeRankingCache> rankings;
  private final SharedVolumeAffinity affinity;
  private final VolumeJobBlocks holds;
  private final StoppingWriters writers;
  private final WaitRecorder waits;
  private final TaskAssigner assigner;
  private final UpcomingServices upcoming;

  FreePlacement(
      ClusterState state,
      Instant now,
      ClusterOccupancy occupancy,
      Plan.Builder plan,
      BlockedGroups blocked,
      Supplier<NodeRankingCache> rankings,
      SharedVolumeAffinity affinity,
      VolumeJobBlocks holds,
      StoppingWriters writers,
      WaitRecorder waits,
      TaskAssigner assigner) {
    this.state = state;
    this.now = now;
    this.occupancy = occupancy;
    this.plan = plan;
    this.blocked = blocked;
    this.rankings = rankings;
    this.affinity = affinity;
    this.holds = holds;
    this.writers = writers;
    this.waits = waits;
    this.assigner = assigner;
    this.upcoming = new UpcomingServices(state, occupancy);
  }

  /// @param tasks the group's tasks that have a choice of nodes, by slot
  void placeAnywhere(NodeReservations.Group group, List<Task> tasks, int share) {
    var requirements = occupancy.requirementsOf(group, state);
    var unheld = affinity.choice(tasks.getFirst(), occupancy);
    var unblocked = holds.narrowed(unheld, holds.mayBlock(requirements) ? tasks : List.of());
    var shared = writers.narrowed(unblocked, tasks);
    var nodes = chooser(group, tasks.getFirst(), shared);
    // The first task of sharers decides where the others go.
    var left = shared == null || shared.isSettled() ? share : Math.min(share, 1);
    var isExplained = false;
    var isFull = false;
    for (var task : tasks) {
      var isHolder = HeldCapacity.isHeldFor(task);
      // When a node may run a global service, the reconciler creates another task there.
      var isNowhere = task.getSlot() == 0;
      if (isFull && !isHolder) {
        continue;
      } else if (left == 0) {
        plan.goOn(Slot.of(task));
        return;
      } else if (!isNowhere && nodes.place(task, node -> assigner.assign(task, node))) {
        left--;
        continue;
      }
      if (shared != null) {
        blocked.addSharer(group);
      }
      var outcome = shared == null ? FilterCounts.NO_NODE : shared.otherwise();
      if (isExplained && !isNowhere) {
        waits.explain(task, task.getStatus().getErr());
      } else if (Objects.equals(shared, unheld)) {
        waits.explain(task, requirements, nodes.refusals(), outcome);
      } else {
        waits.explain(task, outcome);
      }
      isExplained = true;
      isFull |= !isHolder && !isNowhere;
    }
  }

  private NodeChooser chooser(
      NodeReservations.Group group, Task first, SharedVolumeAffinity.@Nullable Choice shared) {
    var ranking = rankings.get();
    var leaving = leaving(first);
    var requirements = occupancy.requirementsOf(group, state);
    return new NodeChooser(
        group,
        state,
        occupancy,
        ranking.shunsSick(state),
        shared != null,
        upcoming.displacedBy(state.service(group.serviceId()), requirements),
        avoided -> new SpreadTree(group, state, occupancy, ranking, shared, leaving, avoided, now),
        now);
  }

  /// Counts the service's tasks that are being replaced start-first, by node. Costs nothing unless
  /// the task is such a replacement.
  private Map<String, Integer> leaving(Task task) {
    if (SlotHistory.of(state, Slot.of(task)).filling().size() < 2) {
      return Map.of();
    }
    var slots = new HashMap<Slot, List<Task>>();
    for (var each : state.tasksOfService(task.getServiceId())) {
      if (TaskStates.isLive(each)) {
        slots.computeIfAbsent(Slot.of(each), _ -> new ArrayList<>(2)).add(each);
      }
    }
    var leaving = new HashMap<String, Integer>();
    slots.values().stream()
        .filter(filling -> filling.size() > 1)
        .map(filling -> SlotHistory.of(filling).tasks().getFirst())
        .forEach(old -> leaving.merge(old.getNodeId(), 1, Integer::sum));
    return leaving;
  }
}
