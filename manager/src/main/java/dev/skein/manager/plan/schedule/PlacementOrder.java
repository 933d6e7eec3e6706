package dev.skein.manager.plan.schedule;

import dev.skein.proto.v1.Resources;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;

/// Orders the groups that wait together, so that tasks with many possible nodes don't take the few
/// nodes of other tasks: the fewest nodes with room first, and then the largest reservation.
public final class PlacementOrder {
  /// Nodes are counted up to this number, which bounds the cost in a large cluster.
  static final int CHOICES_MAX = 64;

  private static final Comparator<Rank> MOST_CONSTRAINED_FIRST =
      Comparator.comparingInt(Rank::choices)
          .thenComparingLong(rank -> -rank.reserved().getMemoryBytes())
          .thenComparingLong(rank -> -rank.reserved().getNanoCpus())
          .thenComparing(Rank::group);

  private record Rank(NodeReservations.Group group, int choices, Resources reserved) {}

  private PlacementOrder() {}

  static List<NodeReservations.Group> of(
      Collection<NodeReservations.Group> groups, ClusterState state, ClusterOccupancy occupancy) {
    if (groups.size() < 2) {
      return List.copyOf(groups);
    }
    return groups.stream()
        .map(group -> rank(group, state, occupancy))
        .sorted(MOST_CONSTRAINED_FIRST)
        .map(Rank::group)
        .toList();
  }

  /// Orders services whose updates look for places at once: the fewest allowed nodes first.
  public static List<Service> ofUpdates(List<Service> services, ClusterState state) {
    var choices = new HashMap<String, Long>();
    for (var service : services.size() < 2 ? List.<Service>of() : services) {
      if (service.getSpec().getTaskTemplate().getPlacement().getConstraintsCount() > 0
          && !service.getUpdateStatus().hasCompletedAt()) {
        var allowed =
            state.nodes().values().stream().filter(NodeRequirements.of(service)::constraintsHold);
        choices.put(service.getId(), allowed.limit(CHOICES_MAX).count());
      }
    }
    return services.stream()
        .sorted(Comparator.comparing(each -> choices.getOrDefault(each.getId(), Long.MAX_VALUE)))
        .toList();
  }

  private static Rank rank(
      NodeReservations.Group group, ClusterState state, ClusterOccupancy occupancy) {
    var asked = occupancy.requirementsOf(group, state);
    var choices = 0;
    for (var node : state.nodes().values()) {
      if (asked.refusalOf(node) == null
          && occupancy.refusalOf(node, group, asked) == null
          && ++choices == CHOICES_MAX) {
        break;
      }
    }
    return new Rank(group, choices, asked.reservations());
  }
}
