package dev.skein.manager.service.state;

import dev.skein.state.ClusterState;
import java.util.HashMap;
import java.util.Map;

/// The slot histories of the state being planned on, each computed once for all planners of a
/// round. Owned by the planning thread.
public final class SlotHistories {
  // The histories by the slot's place.
  private final Map<Slot, SlotHistory> known = new HashMap<>();
  private ClusterState state = ClusterState.empty();

  /// Switches to a state that differs only in the places that were forgotten.
  public SlotHistories in(ClusterState next) {
    state = next;
    return this;
  }

  public void forget(Slot slot) {
    known.remove(slot.place());
  }

  /// Returns the history of a slot.
  public SlotHistory of(Slot slot) {
    var history = known.get(slot.place());
    if (history == null) {
      history = SlotHistory.of(state, slot.place());
      known.put(slot.place(), history);
    }
    return slot.iteration() == 0 ? history : new SlotHistory(history.tasks(), slot.iteration());
  }
}
