package dev.skein.manager.plan.pack;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Decides which nodes are relieved and which are emptied.
final class Search {
  /// In the order in which their replicas leave.
  final List<Site> emptied = new ArrayList<>();

  /// Why each node that was tried stays.
  final Map<Site, String> reasons = new HashMap<>();

  private final Packing packing;

  Search(Packing packing) {
    this.packing = packing;
  }

  /// Moves replicas off a node until it is not overloaded: those without data first, and then those
  /// that help most. Returns whether that has sufficed.
  boolean relieve(Site site) {
    var nothing = new Load(site.load.steps());
    var left = new ArrayList<>(site.items);
    left.removeIf(item -> item.obstacle != null);
    for (var worst = site.worst(nothing);
        site.share(nothing, worst) > Site.FULL;
        worst = site.worst(nothing)) {
      var position = worst;
      var next =
          left.stream()
              .filter(item -> item.load.values[position] > 0)
              .min(
                  Comparator.<Item, Boolean>comparing(item -> item.group != null)
                      .thenComparingDouble(item -> -item.load.values[position]))
              .orElse(null);
      if (next == null) {
        return false;
      }
      site.isRelieved = true;
      left.remove(next);
      packing.place(next, true);
    }
    return true;
  }

  /// Empties as many of the nodes as it can, preferring the first.
  void empty(List<Site> candidates) {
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

  private void emptyEach(List<Site> candidates) {
    for (var site : candidates) {
      if (site.keeper != null) {
        reasons.put(site, site.keeper);
      } else if (!emptied.contains(site)) {
        emptyHalves(List.of(site));
      }
    }
  }

  /// Trying every loss is what takes time, so many nodes are emptied before it.
  private void emptyHalves(List<Site> sites) {
    var obstacle = sites.isEmpty() ? null : emptyAll(sites);
    if (obstacle != null && sites.size() == 1) {
      reasons.put(sites.getFirst(), obstacle);
    } else if (obstacle != null) {
      emptyHalves(sites.subList(0, sites.size() / 2));
      emptyHalves(sites.subList(sites.size() / 2, sites.size()));
    }
  }

  /// Empties all of the nodes, or changes nothing and says why.
  private @Nullable String emptyAll(List<Site> sites) {
    var mark = packing.mark();
    var open = sites.stream().filter(site -> site.isOpen).toList();
    open.forEach(site -> site.isOpen = false);
    var obstacle =
        placeAll(packing.largestFirst(sites.stream().flatMap(site -> site.items.stream())));
    if (obstacle == null) {
      emptied.addAll(sites);
    } else {
      packing.undo(mark);
      open.forEach(site -> site.isOpen = true);
    }
    return obstacle;
  }

  private @Nullable String placeAll(List<Item> items) {
    for (var item : items) {
      if (!packing.place(item, true)) {
        return packing.misfit(item, true);
      }
    }
    return packing.confirm(items);
  }
}
