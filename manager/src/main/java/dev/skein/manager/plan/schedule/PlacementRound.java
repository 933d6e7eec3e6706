package dev.skein.manager.plan.schedule;

import dev.skein.manager.plan.FairShare;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.model.service.SharedNamespaces;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedSet;
import java.util.function.Supplier;

/// One round of the [SchedulePlanner]. The most constrained tasks go first: those with one possible
/// node, and then the others by their [PlacementOrder].
///
/// A round places a bounded number of tasks, shared among the revisions, and leaves the rest to the
/// next.
final class PlacementRound {
  /// Tasks placed per round: as many as are created, so that one change creates and places a task.
  private static final int PLACED_PER_ROUND = 5_000;

  private final ClusterState state;
  private final ClusterOccupancy occupancy;
  private final BlockedGroups blocked;
  private final Plan.Builder plan = Plan.builder();
  private final VolumeJobBlocks holds;
  private final WaitRecorder waits;
  private final FixedPlacement fixed;
  private final FreePlacement anywhere;
  private final List<Task> placements;

  PlacementRound(
      ClusterState state,
      Instant now,
      ClusterOccupancy occupancy,
      BlockedGroups blocked,
      Supplier<NodeRankingCache> rankings) {
    this.state = state;
    this.occupancy = occupancy;
    this.blocked = blocked;
    this.holds = new VolumeJobBlocks(state);
    var affinity = new SharedVolumeAffinity(state);
    var writers = new StoppingWriters(state, occupancy);
    this.waits = new WaitRecorder(state, now, occupancy, plan, holds, writers);
    var assigner = new TaskAssigner(state, now, occupancy, plan, blocked, waits);
    this.placements = assigner.getPlacements();
    this.fixed =
        new FixedPlacement(state, now, occupancy, plan, affinity, holds, writers, waits, assigner);
    this.anywhere =
        new FreePlacement(
            state, now, occupancy, plan, blocked, rankings, affinity, holds, writers, waits,
            assigner);
  }

  Plan placeGroups(SortedSet<NodeReservations.Group> groups) {
    var free = new HashMap<NodeReservations.Group, List<Task>>();
    for (var group : groups) {
      var rest = placeTied(group);
      if (!rest.isEmpty()) {
        free.put(group, rest);
      }
    }
    var shares = new FairShare(PLACED_PER_ROUND - placements.size(), free.size());
    for (var group : PlacementOrder.of(free.keySet(), state, occupancy)) {
      var before = placements.size();
      anywhere.placeAnywhere(group, free.getOrDefault(group, List.of()), shares.next());
      shares.used(placements.size() - before);
    }
    placements.forEach(occupancy::expect);
    return plan.build();
  }

  /// Places the tasks that have no choice of nodes, and returns the others.
  private List<Task> placeTied(NodeReservations.Group group) {
    var service = state.service(group.serviceId());
    if (service != null && SchedulePlanner.hasSurplus(service, state)) {
      return List.of();
    }
    var requirements = occupancy.requirementsOf(group, state);
    var homes = requirements.homes(state, group.serviceId());
    if (service != null && placeJoiners(service, group, homes)) {
      return List.of();
    }
    if (!homes.isEmpty()) {
      occupancy
          .tasks(group)
          .takeWhile(task -> task.getSlot() <= VolumeLocator.SLOT_MAX)
          .forEach(task -> fixed.placeAtHome(task, homes.get(task.getSlot())));
    }
    var returned =
        service == null ? Set.<String>of() : fixed.returnToVolumes(group, service, homes);
    var free = new ArrayList<Task>();
    for (var task : occupancy.tasks(group).toList()) {
      if ((!homes.isEmpty() && homes.containsKey(task.getSlot()))
          || returned.contains(task.getId())
          || (holds.mayBlock(requirements) && waits.isHeld(task, task.getNodeId()))
          || (!requirements.written().isEmpty() && waits.awaitsWriter(task, task.getNodeId()))
          || (service != null && waits.awaitsRemoved(service, task))) {
        continue;
      }
      if (task.getNodeId().isEmpty()) {
        free.add(task);
      } else {
        fixed.placeOn(state.node(task.getNodeId()), task, FilterCounts.NO_NODE);
      }
    }
    return free;
  }

  /// Places tasks beside the owners of their namespaces; false if the group joins none.
  private boolean placeJoiners(
      Service service, NodeReservations.Group group, Map<Integer, VolumeLocator.Home> homes) {
    var names =
        SpecRevisions.template(service, group.specVersion())
            .getContainerSpec()
            .getNamespaceOwners();
    if (SharedNamespaces.owners(names).isEmpty()) {
      return false;
    }
    blocked.addJoiner(group);
    for (var task : occupancy.tasks(group).toList()) {
      var home = homes.get(task.getSlot());
      var only = home == null ? task.getNodeId() : home.node().getId();
      var place = NamespaceAffinity.place(state, service, task, names, only, placements);
      var node = place.node();
      var joined = task.toBuilder().setNamespaceOwners(place.owners()).build();
      if (node == null) {
        waits.await(task, place.waiting());
      } else if (home != null) {
        fixed.placeAtHome(joined, home);
      } else if (!waits.isHeld(task, node.getId()) && !waits.awaitsWriter(task, node.getId())) {
        fixed.placeOn(node, joined, place.waiting());
      }
    }
    return true;
  }
}
