package dev.skein.chaos.experiment;

import java.util.Locale;

/// The checks at the end of an experiment.
public enum FinalCheck {
  /// Each object's acknowledged operations fit into one order.
  LINEARIZABLE("linearizable"),
  /// The Raft indexes that clients received agree with that order.
  INDEX_ORDER("index-order"),
  /// Acknowledged writes are still there.
  NO_LOST_ACK("no-lost-write"),
  /// All managers have the same state.
  EQUAL_STATES("equal-states"),
  /// Watches reported every change once and in order.
  WATCH("watch"),
  /// No term had two leaders.
  ONE_LEADER_PER_TERM("one-leader-per-term"),
  /// No slot had two tasks.
  SLOTS_UNIQUE("slots-unique"),
  /// No two tasks had the same address or port.
  ADDRESSES_UNIQUE("endpoints-unique"),
  /// Everything that should run does.
  CONVERGED("converged");

  private final String verdict;

  FinalCheck(String verdict) {
    this.verdict = verdict;
  }

  /// The name in experiment files: `no_lost_ack`.
  public String word() {
    return name().toLowerCase(Locale.ROOT);
  }

  /// The name of the check's verdict.
  public String verdict() {
    return verdict;
  }
}
