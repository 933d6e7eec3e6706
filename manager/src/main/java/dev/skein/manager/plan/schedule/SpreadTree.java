package dev.skein.manager.plan.schedule;

import dev.skein.manager.service.state.WorkloadGroups;
import dev.skein.model.service.Defaults;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.PlacementStrategy;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// Chooses the nodes for a group's tasks: spread evenly over the values of each label, outermost
/// first, then the best [RankedNode] among the nodes that have these values.
///
/// The service's own tasks and failures can only move a node back from its rank in the
/// [NodeRankingCache]. So nodes are examined in that order, and only while the next one could beat
/// the best one found: usually about one node for each task. A node without room is dropped, so
/// each is refused only once.
///
/// A task that is being replaced does not count, so that a start-first update keeps the spread. The
/// members of a clustered workload count as one service, and are never packed.
final class SpreadTree {
  private final NodeReservations.Group group;
  private final List<String> serviceIds;
  private final NodeRequirements requirements;
  private final ClusterOccupancy occupancy;
  private final SharedVolumeAffinity.@Nullable Choice shared;
  private final Instant now;
  private final List<String> labels;
  private final boolean packs;
  private final FilterCounts refusals;
  private final Branch root = new Branch();
  private final List<RankedNode> nodes;
  private final Map<String, Integer> leaving;
  private final Predicate<Node> avoided;
  private int examined;
  private boolean hasAvoided;
  private boolean hasDropped;

  /// The nodes that share the values of the outer labels.
  private static final class Branch {
    /// By the value of the next label; a missing label counts as an empty value.
    final SortedMap<String, Branch> branches = new TreeMap<>();

    /// The examined nodes, if there is no further label.
    final PriorityQueue<RankedNode> candidates = new PriorityQueue<>();

    /// The service's tasks on all suitable nodes of the branch, including dropped ones.
    int copies;

    boolean isFull;
  }

  /// @param leaving the numbers of the service's tasks that have a successor, by node
  /// @param avoided tests whether a node with room is left out all the same
  SpreadTree(
      NodeReservations.Group group,
      ClusterState state,
      ClusterOccupancy occupancy,
      NodeRankingCache order,
      SharedVolumeAffinity.@Nullable Choice shared,
      Map<String, Integer> leaving,
      Predicate<Node> avoided,
      Instant now) {
    this.leaving = leaving;
    this.avoided = avoided;
    this.shared = shared;
    this.group = group;
    this.requirements = occupancy.requirementsOf(group, state);
    this.occupancy = occupancy;
    this.now = now;
    this.labels = requirements.spreadOver();
    this.serviceIds = WorkloadGroups.memberIds(state, group.serviceId());
    var service = state.service(group.serviceId());
    this.packs =
        (service == null || !WorkloadGroups.isClustered(service))
            && Defaults.placementStrategy(requirements.placement(), state.cluster())
                == PlacementStrategy.PLACEMENT_STRATEGY_BINPACK;
    this.refusals = new FilterCounts(requirements.runtime());
    this.nodes = order.sortedFor(requirements.reservations(), packs);
    if (!labels.isEmpty()) {
      order.places(labels).forEach(values -> branch(values, 0));
      var used = new HashSet<String>();
      serviceIds.forEach(id -> used.addAll(occupancy.copiesOf(id).keySet()));
      for (var id : used) {
        var node = state.node(id);
        if (node != null && requirements.refusalOf(node) == null) {
          branch(SpreadLabels.values(node, labels), staying(node));
        }
      }
    }
  }

  /// The innermost branch for the labels' values. Adds tasks to it and to the outer ones.
  private Branch branch(List<String> values, int copies) {
    var branch = root;
    for (var value : values) {
      branch = branch.branches.computeIfAbsent(value, _ -> new Branch());
      branch.copies += copies;
    }
    return branch;
  }

  /// Finds the best node with room for one task; false when none is left.
  ///
  /// @param assign must take the task's room on the node in the [ClusterOccupancy]
  boolean place(Task task, Consumer<Node> assign) {
    return place(task, root, labels.size(), assign);
  }

  private boolean place(Task task, Branch branch, int labelsLeft, Consumer<Node> assign) {
    if (labelsLeft == 0) {
      return place(task, branch.candidates, assign);
    }
    for (var least = least(branch); least != null; least = least(branch)) {
      if (place(task, least, labelsLeft - 1, assign)) {
        least.copies++;
        return true;
      }
      least.isFull = true;
    }
    return false;
  }

  private static @Nullable Branch least(Branch outer) {
    Branch least = null;
    for (var branch : outer.branches.values()) {
      if (!branch.isFull && (least == null || branch.copies < least.copies)) {
        least = branch;
      }
    }
    return least;
  }

  private boolean place(Task task, PriorityQueue<RankedNode> candidates, Consumer<Node> assign) {
    while (true) {
      while (examined < nodes.size()
          && (candidates.isEmpty() || nodes.get(examined).compareTo(candidates.element()) < 0)) {
        examineNext();
      }
      var best = candidates.poll();
      if (best == null) {
        return false;
      }
      var refusal = occupancy.refusalOf(best.node, task, requirements);
      if (refusal != null) {
        refusals.add(refusal);
        hasDropped = true;
      } else if (avoided.test(best.node)) {
        hasAvoided = true;
      } else {
        assign.accept(best.node);
        candidates.add(ranked(best));
        return true;
      }
    }
  }

  private void examineNext() {
    var next = nodes.get(examined++);
    var refusal = requirements.refusalOf(next.node);
    if (refusal == null && shared != null && shared.excludes(next.node)) {
      refusal = NodeFilter.SHARED_VOLUME;
    }
    if (refusal == null) {
      branch(SpreadLabels.values(next.node, labels), 0).candidates.add(ranked(next));
    } else {
      refusals.add(refusal);
    }
  }

  private RankedNode ranked(RankedNode candidate) {
    candidate.rank(
        requirements.reservations(),
        packs,
        candidate.use.failuresOf(group, now),
        staying(candidate.node));
    return candidate;
  }

  private int staying(Node node) {
    var copies = occupancy.copiesOn(node.getId(), serviceIds);
    return Math.max(0, copies - leaving.getOrDefault(node.getId(), 0));
  }

  /// Whether a node with room was left out.
  boolean hasAvoided() {
    return hasAvoided;
  }

  /// Whether a node was dropped for lack of room.
  boolean hasDropped() {
    return hasDropped;
  }

  /// The refusals of all unsuitable nodes, and of those that were found to have no room.
  FilterCounts refusals() {
    while (examined < nodes.size()) {
      examineNext();
    }
    return refusals;
  }
}
