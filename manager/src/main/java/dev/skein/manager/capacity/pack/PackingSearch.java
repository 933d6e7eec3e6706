package dev.skein.manager.capacity.pack;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Decides which nodes are relieved and which are emptied.
final class PackingSearch {
  /// The emptied nodes, in the order in which their replicas leave.
  final List<Bin> emptied = new ArrayList<>();

  /// The reason why each node that was tried must stay.
  final Map<Bin, String> reasons = new HashMap<>();

  private final BinPacking packing;

  PackingSearch(BinPacking packing) {
    this.packing = packing;
  }

  /// Moves replicas off a node until it is not overloaded: those without data first, and then those
  /// that help most. Returns whether that has sufficed.
  boolean relieve(Bin bin) {
    var nothing = new LoadProfile(bin.load.steps());
    var left = new ArrayList<>(bin.items);
    left.removeIf(item -> item.obstacle != null);
    for (var worst = bin.worst(nothing);
        bin.share(nothing, worst) > Bin.FULL;
        worst = bin.worst(nothing)) {
      var position = worst;
      var next =
          left.stream()
              .filter(item -> item.load.values[position] > 0)
              .min(
                  Comparator.<PlacementUnit, Boolean>comparing(item -> item.group != null)
                      .thenComparingDouble(item -> -item.load.values[position]))
              .orElse(null);
      if (next == null) {
        return false;
      }
      bin.isRelieved = true;
      left.remove(next);
      packing.place(next, true);
    }
    return true;
  }

  /// Empties as many of the nodes as possible, preferring the first.
  void empty(List<Bin> candidates) {
    if (!packing.keepsSpareRoom()) {
      emptyEach(candidates);
      return;
    }
    emptyHalves(candidates);
    // A reason must hold for the final plan, so the last pass is one that changes nothing.
    for (var count = 0; count < emptied.size(); ) {
      count = emptied.size();
      emptyEach(candidates);
    }
  }

  private void emptyEach(List<Bin> candidates) {
    for (var bin : candidates) {
      if (bin.keeper != null) {
        reasons.put(bin, bin.keeper);
      } else if (!emptied.contains(bin)) {
        emptyHalves(List.of(bin));
      }
    }
  }

  /// Simulating every node's loss is the slow part, so many nodes are emptied before each check.
  private void emptyHalves(List<Bin> bins) {
    var obstacle = bins.isEmpty() ? null : emptyAll(bins);
    if (obstacle != null && bins.size() == 1) {
      reasons.put(bins.getFirst(), obstacle);
    } else if (obstacle != null) {
      emptyHalves(bins.subList(0, bins.size() / 2));
      emptyHalves(bins.subList(bins.size() / 2, bins.size()));
    }
  }

  /// Empties all of the nodes, or changes nothing and says why.
  private @Nullable String emptyAll(List<Bin> bins) {
    var mark = packing.mark();
    var open = bins.stream().filter(bin -> bin.isOpen).toList();
    open.forEach(bin -> bin.isOpen = false);
    var obstacle = placeAll(packing.largestFirst(bins.stream().flatMap(bin -> bin.items.stream())));
    if (obstacle == null) {
      emptied.addAll(bins);
    } else {
      packing.undo(mark);
      open.forEach(bin -> bin.isOpen = true);
    }
    return obstacle;
  }

  private @Nullable String placeAll(List<PlacementUnit> items) {
    for (var item : items) {
      if (!packing.place(item, true)) {
        return packing.misfit(item, true);
      }
    }
    return packing.confirm(items);
  }
}
