package dev.skein.manager.fact;

import dev.skein.state.ClusterState;
import java.util.HashMap;
import java.util.Map;

/// The lineages of one state, each computed once for all planners. Owned by the planning thread.
public final class Lineages {
  private final ClusterState state;
  private final Map<Slot, Lineage> known = new HashMap<>();

  public Lineages(ClusterState state) {
    this.state = state;
  }

  public boolean areOf(ClusterState other) {
    return state == other;
  }

  /// The lineage of a slot.
  public Lineage of(Slot slot) {
    return known.computeIfAbsent(slot, each -> Lineage.of(state, each));
  }
}
