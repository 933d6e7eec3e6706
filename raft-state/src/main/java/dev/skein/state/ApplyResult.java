package dev.skein.state;

import java.util.List;

/// The result of applying one log entry.
///
/// @param state the state after it
/// @param outcomes one per change set, in their order
/// @param changes the effective changes, in order; an object that changed twice appears twice
public record ApplyResult(
    ClusterState state, List<ChangeOutcome> outcomes, List<ObjectChange<?>> changes) {
  public ApplyResult {
    outcomes = List.copyOf(outcomes);
    changes = List.copyOf(changes);
  }
}
