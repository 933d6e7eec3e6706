package dev.skein.manager.plan.schedule;

import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.Mode;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.BitSet;
import java.util.HashSet;
import java.util.SortedSet;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Finds a node for every waiting task. It keeps the use of the nodes between rounds, and hands the
/// groups of tasks that a change may concern to a [PlacementRound].
public final class SchedulePlanner implements Planner {
  private final ClusterOccupancy occupancy = new ClusterOccupancy();
  private final BlockedGroups blocked = new BlockedGroups();
  private @Nullable NodeRankingCache order;

  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    occupancy.moveTo(state, dirty);
    if (dirty.everything()) {
      order = null;
    }
    var groups = groups(dirty);
    blocked.collectReleased(occupancy, dirty, groups);
    return new PlacementRound(state, now, occupancy, blocked, () -> rankNodes(state))
        .placeGroups(groups);
  }

  private NodeRankingCache rankNodes(ClusterState state) {
    var ranking =
        order != null && order.isOf(state.nodes())
            ? order
            : new NodeRankingCache(state.nodes(), occupancy);
    order = ranking;
    return ranking;
  }

  /// The use of the nodes, including the placements of the last plan.
  ClusterOccupancy occupancy() {
    return occupancy;
  }

  /// The waiting groups of changed services and slots; all groups when a node may have become
  /// suitable.
  private SortedSet<NodeReservations.Group> groups(DirtyKeys dirty) {
    if (dirty.volumeJobs() || !dirty.nodes().isEmpty() || occupancy.roomMade()) {
      return new TreeSet<>(occupancy.waiting());
    }
    var services = new HashSet<>(dirty.services());
    dirty.slots().forEach(slot -> services.add(slot.serviceId()));
    var groups = new TreeSet<NodeReservations.Group>();
    services.forEach(id -> groups.addAll(occupancy.waitingOf(id)));
    return groups;
  }

  /// Whether the service has surplus tasks. Giving them up may take several rounds, and none of
  /// them may start meanwhile.
  public static boolean hasSurplus(Service service, ClusterState state) {
    if (service.getPendingDelete()) {
      return true;
    }
    var wanted = Defaults.replicas(service.getSpec());
    if (Mode.of(service.getSpec()) != Mode.REPLICATED
        || state.taskCountOfService(service.getId()) <= wanted) {
      return false;
    }
    var filled = new BitSet();
    for (var task : state.tasksOfService(service.getId())) {
      if (TaskStates.wantsToRun(task)) {
        filled.set(task.getSlot());
      }
    }
    return filled.cardinality() > wanted;
  }
}
