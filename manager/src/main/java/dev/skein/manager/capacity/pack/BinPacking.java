package dev.skein.manager.capacity.pack;

import dev.skein.common.text.UserText;
import dev.skein.manager.plan.schedule.TrialPlacement;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Places items on sites, and takes placements back. The two modes of a consolidation,
/// [UsagePacking] and [ReservationPacking], say what a node can take, which moves are allowed, and
/// whether room is kept for a lost node.
abstract sealed class BinPacking permits ReservationPacking, UsagePacking {
  /// The score of a node that can't take an item.
  static final double NEVER = Double.MAX_VALUE;

  private static final int NAMES_MAX = 3;

  final ClusterState state;
  final TrialPlacement board;

  /// Of two nodes with the same score, the first gets the item.
  final List<Bin> bins;

  private final List<Step> journal = new ArrayList<>();

  private record Step(PlacementUnit item, @Nullable Bin from, List<Task> held) {}

  BinPacking(ClusterState state, List<Bin> bins) {
    this.state = state;
    this.board = new TrialPlacement(state);
    this.bins = bins;
  }

  /// Returns the items in the order in which they are placed.
  abstract List<PlacementUnit> largestFirst(Stream<PlacementUnit> items);

  /// Ranks an open node for the item: the lowest score wins, unless [#accepts] says no.
  abstract double score(PlacementUnit item, Bin bin, boolean isMove);

  /// Makes the remaining checks, for the node with the best score only.
  abstract boolean accepts(PlacementUnit item, Bin bin, boolean isMove);

  /// Notes that the item has come to the node (1) or has left it (-1).
  abstract void count(PlacementUnit item, Bin bin, int sign);

  /// Says why [#place] has found no node.
  abstract String misfit(PlacementUnit item, boolean isMove);

  abstract boolean keepsSpareRoom();

  /// Makes the places of the items that have left their nodes final, or says why they can't be.
  abstract @Nullable String confirm(List<PlacementUnit> moved);

  /// Puts the item on the open node with the best score; false if none can take it.
  ///
  /// @param isMove whether a rearrangement has to do it, rather than the scheduler or a restore
  boolean place(PlacementUnit item, boolean isMove) {
    var bin = choose(item, isMove);
    if (bin != null) {
      journal.add(new Step(item, item.bin, item.held));
      put(item, bin, null);
    }
    return bin != null;
  }

  @Nullable Bin choose(PlacementUnit item, boolean isMove) {
    var scores = new double[bins.size()];
    for (var i = 0; i < scores.length; i++) {
      var bin = bins.get(i);
      scores[i] = bin.isOpen && bin != item.bin ? score(item, bin, isMove) : NEVER;
    }
    while (true) {
      var best = 0;
      for (var i = 1; i < scores.length; i++) {
        best = scores[i] < scores[best] ? i : best;
      }
      if (scores[best] == NEVER) {
        return null;
      }
      var bin = bins.get(best);
      if (accepts(item, bin, isMove)) {
        return bin;
      }
      scores[best] = NEVER;
    }
  }

  /// The point to which [#undo] returns.
  int mark() {
    return journal.size();
  }

  void undo(int mark) {
    while (journal.size() > mark) {
      var step = journal.removeLast();
      put(step.item, step.from, step.held);
    }
  }

  /// @param held the tasks as they were on that node; null to assign them anew
  void put(PlacementUnit item, @Nullable Bin to, @Nullable List<Task> held) {
    var from = item.bin;
    if (from != null) {
      giveBack(item, from, item.held);
      count(item, from, -1);
      from.items.remove(item);
    }
    item.bin = to;
    if (to != null) {
      item.held = take(item, to, held);
      count(item, to, 1);
      to.items.add(item);
    }
  }

  List<Task> take(PlacementUnit item, Bin bin, @Nullable List<Task> held) {
    bin.load.add(item.load, 1);
    if (item.group != null && bin != item.home) {
      bin.incoming.add(item);
    }
    if (held != null) {
      held.forEach(task -> board.add(task, bin.id()));
      return held;
    }
    var assigned = new ArrayList<>(item.tasks);
    assigned.replaceAll(task -> board.assign(task, bin.node));
    return assigned;
  }

  void giveBack(PlacementUnit item, Bin bin, List<Task> held) {
    bin.load.add(item.load, -1);
    bin.incoming.remove(item);
    held.forEach(task -> board.remove(task, bin.id()));
  }

  List<Bin> others(PlacementUnit item) {
    return bins.stream().filter(bin -> bin.isOpen && bin != item.bin).toList();
  }

  static String some(List<String> names) {
    return UserText.some(names, NAMES_MAX);
  }
}
