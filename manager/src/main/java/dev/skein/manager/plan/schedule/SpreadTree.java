package dev.skein.manager.plan.schedule;

import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.PlacementStrategy;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// The nodes that may get a group's tasks, best first: spread evenly over the values of each label,
/// outermost first, then ordered by the strategy. A node found to have no room is dropped, so each
/// is refused only once.
final class SpreadTree {
  private final List<String> labels;
  private final Comparator<Candidate> order;
  private final Branch root;

  /// @param labels labels to spread over, for example `node.labels.zone`; a missing label counts as
  ///     an empty value
  /// @param strategy ranks the nodes that have the same values
  SpreadTree(List<String> labels, PlacementStrategy strategy) {
    this.labels = labels;
    this.order =
        strategy == PlacementStrategy.PLACEMENT_STRATEGY_BINPACK
            ? Candidate::fullestFirst
            : Candidate::emptiestFirst;
    this.root = newBranch(0);
  }

  /// A node with the values that rank it. Its id breaks ties, so that the order is always the same.
  /// The orders are written out: chained comparators took a tenth of all planning.
  ///
  /// @param load the node's load with one more task
  record Candidate(Node node, int failures, int tasksOfService, int tasks, Load load) {
    /// To spread: fewer failures, fewer tasks of the service, less reserved, fewer tasks.
    static int emptiestFirst(Candidate a, Candidate b) {
      if (a.failures != b.failures) {
        return Integer.compare(a.failures, b.failures);
      }
      if (a.tasksOfService != b.tasksOfService) {
        return Integer.compare(a.tasksOfService, b.tasksOfService);
      }
      return orById(byUse(a, b), a, b);
    }

    /// To pack: fewer failures, more reserved, more tasks.
    static int fullestFirst(Candidate a, Candidate b) {
      return a.failures != b.failures
          ? Integer.compare(a.failures, b.failures)
          : orById(-byUse(a, b), a, b);
    }

    private static int byUse(Candidate a, Candidate b) {
      var order = Long.compare(a.load.parts(), b.load.parts());
      return order != 0 ? order : Integer.compare(a.tasks, b.tasks);
    }

    private static int orById(int order, Candidate a, Candidate b) {
      return order != 0 ? order : a.node.getId().compareTo(b.node.getId());
    }

    Candidate withOneMore() {
      return new Candidate(node, failures, tasksOfService + 1, tasks + 1, load.withOneMore());
    }
  }

  void add(Candidate candidate) {
    root.add(candidate);
  }

  /// The best node with room, which then counts one more task; null when none is left.
  @Nullable Node take(Predicate<Node> hasRoom) {
    return root.take(hasRoom);
  }

  private Branch newBranch(int depth) {
    return depth == labels.size() ? new Leaf(order) : new Fork(depth);
  }

  private abstract static class Branch {
    /// The service's tasks on all nodes of the branch, including dropped ones.
    int tasksOfService;

    abstract void add(Candidate candidate);

    abstract @Nullable Node take(Predicate<Node> hasRoom);
  }

  private static final class Leaf extends Branch {
    private final PriorityQueue<Candidate> candidates;

    Leaf(Comparator<Candidate> order) {
      candidates = new PriorityQueue<>(order);
    }

    @Override
    void add(Candidate candidate) {
      tasksOfService += candidate.tasksOfService();
      candidates.add(candidate);
    }

    @Override
    @Nullable Node take(Predicate<Node> hasRoom) {
      while (true) {
        var best = candidates.poll();
        if (best == null) {
          return null;
        }
        if (hasRoom.test(best.node())) {
          candidates.add(best.withOneMore());
          tasksOfService++;
          return best.node();
        }
      }
    }
  }

  private final class Fork extends Branch {
    private final int depth;
    private final SortedMap<String, Branch> branches = new TreeMap<>();

    Fork(int depth) {
      this.depth = depth;
    }

    @Override
    void add(Candidate candidate) {
      tasksOfService += candidate.tasksOfService();
      branches
          .computeIfAbsent(
              SpreadLabels.value(candidate.node(), labels.get(depth)), v -> newBranch(depth + 1))
          .add(candidate);
    }

    @Override
    @Nullable Node take(Predicate<Node> hasRoom) {
      while (!branches.isEmpty()) {
        var least = least();
        var branch = branches.get(least);
        var node = branch == null ? null : branch.take(hasRoom);
        if (node != null) {
          tasksOfService++;
          return node;
        }
        branches.remove(least);
      }
      return null;
    }

    private String least() {
      var least = branches.firstKey();
      var tasks = Integer.MAX_VALUE;
      for (var branch : branches.entrySet()) {
        if (branch.getValue().tasksOfService < tasks) {
          least = branch.getKey();
          tasks = branch.getValue().tasksOfService;
        }
      }
      return least;
    }
  }
}
