package dev.skein.manager.service.state;

import dev.skein.state.ClusterState;
import java.util.HashMap;
import java.util.Map;

/// The lineages of the state being planned on, each computed once for all planners of a round.
/// Owned by the planning thread.
public final class SlotHistories {
  // By the slot's place.
  private final Map<Slot, SlotHistory> known = new HashMap<>();
  private ClusterState state = ClusterState.empty();

  /// Moves on to a state in which only the places that were forgotten differ.
  public SlotHistories in(ClusterState next) {
    state = next;
    return this;
  }

  public void forget(Slot slot) {
    known.remove(slot.place());
  }

  /// The lineage of a slot.
  public SlotHistory of(Slot slot) {
    var lineage = known.get(slot.place());
    if (lineage == null) {
      lineage = SlotHistory.of(state, slot.place());
      known.put(slot.place(), lineage);
    }
    return slot.iteration() == 0 ? lineage : new SlotHistory(lineage.tasks(), slot.iteration());
  }
}
