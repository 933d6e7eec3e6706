package dev.skein.manager.plan.pack;

import dev.skein.manager.plan.schedule.MoveBoard;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Places items on sites, and takes placements back. The two modes of a consolidation,
/// [UsagePacking] and [ReservationPacking], say what a node can take, which moves are allowed, and
/// whether room is kept for a lost node.
abstract sealed class Packing permits ReservationPacking, UsagePacking {
  /// The score of a node that can't take an item.
  static final double NEVER = Double.MAX_VALUE;

  private static final int NAMES_MAX = 3;

  final ClusterState state;
  final MoveBoard board;

  /// Of two nodes with the same score, the first gets the item.
  final List<Site> sites;

  private final List<Step> journal = new ArrayList<>();

  private record Step(Item item, @Nullable Site from, List<Task> held) {}

  Packing(ClusterState state, List<Site> sites) {
    this.state = state;
    this.board = new MoveBoard(state);
    this.sites = sites;
  }

  /// Returns the items in the order in which they are placed.
  abstract List<Item> largestFirst(Stream<Item> items);

  /// Ranks an open node for the item: the lowest score wins, unless [#accepts] says no.
  abstract double score(Item item, Site site, boolean isMove);

  /// Makes the remaining checks, for the node with the best score only.
  abstract boolean accepts(Item item, Site site, boolean isMove);

  /// Notes that the item has come to the node (1) or has left it (-1).
  abstract void count(Item item, Site site, int sign);

  /// Says why [#place] has found no node.
  abstract String misfit(Item item, boolean isMove);

  abstract boolean keepsSpareRoom();

  /// Makes the places of the items that have left their nodes final, or says why they can't be.
  abstract @Nullable String confirm(List<Item> moved);

  /// Puts the item on the open node with the best score; false if none can take it.
  ///
  /// @param isMove whether a rearrangement has to do it, rather than the scheduler or a restore
  boolean place(Item item, boolean isMove) {
    var site = choose(item, isMove);
    if (site != null) {
      journal.add(new Step(item, item.site, item.held));
      put(item, site, null);
    }
    return site != null;
  }

  @Nullable Site choose(Item item, boolean isMove) {
    var scores = new double[sites.size()];
    for (var i = 0; i < scores.length; i++) {
      var site = sites.get(i);
      scores[i] = site.isOpen && site != item.site ? score(item, site, isMove) : NEVER;
    }
    while (true) {
      var best = 0;
      for (var i = 1; i < scores.length; i++) {
        best = scores[i] < scores[best] ? i : best;
      }
      if (scores[best] == NEVER) {
        return null;
      }
      var site = sites.get(best);
      if (accepts(item, site, isMove)) {
        return site;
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
  void put(Item item, @Nullable Site to, @Nullable List<Task> held) {
    var from = item.site;
    if (from != null) {
      giveBack(item, from, item.held);
      count(item, from, -1);
      from.items.remove(item);
    }
    item.site = to;
    if (to != null) {
      item.held = take(item, to, held);
      count(item, to, 1);
      to.items.add(item);
    }
  }

  List<Task> take(Item item, Site site, @Nullable List<Task> held) {
    site.load.add(item.load, 1);
    if (item.group != null && site != item.home) {
      site.incoming.add(item);
    }
    if (held != null) {
      held.forEach(task -> board.add(task, site.id()));
      return held;
    }
    var assigned = new ArrayList<>(item.tasks);
    assigned.replaceAll(task -> board.assign(task, site.node));
    return assigned;
  }

  void giveBack(Item item, Site site, List<Task> held) {
    site.load.add(item.load, -1);
    site.incoming.remove(item);
    held.forEach(task -> board.remove(task, site.id()));
  }

  List<Site> others(Item item) {
    return sites.stream().filter(site -> site.isOpen && site != item.site).toList();
  }

  static String some(List<String> names) {
    var first = String.join(", ", names.stream().limit(NAMES_MAX).toList());
    var more = names.size() - NAMES_MAX;
    return more > 0 ? first + " and " + more + " more" : first;
  }
}
