package dev.skein.state;

/// The outcome of one proposed change set.
public sealed interface ChangeOutcome {
  /// All of its changes are in the state.
  record Accepted() implements ChangeOutcome {}

  /// The change set conflicts with the state, so nothing changes. The proposer plans again.
  record Conflict(String message) implements ChangeOutcome {}

  /// The shared instance.
  ChangeOutcome ACCEPTED = new Accepted();
}
