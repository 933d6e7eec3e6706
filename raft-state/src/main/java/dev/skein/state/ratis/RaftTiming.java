package dev.skein.state.ratis;

import java.time.Duration;

/// Timeouts of a member.
///
/// @param electionMin how long a member may be silent while its port accepts connections, because
///   it is busy or paused. `FastFailover` does not wait that long for a member that is gone
/// @param electionMax the end of the range from which Ratis draws its own timeouts
/// @param proposal a proposal or barrier without an outcome fails after this
/// @param membership adding a member, including its catching up, fails after this
public record RaftTiming(
    Duration electionMin, Duration electionMax, Duration proposal, Duration membership) {
  /// For machines with other work. Agents wait longer for a silent leader than its followers do.
  public static final RaftTiming DEFAULT =
      new RaftTiming(
          Duration.ofSeconds(2),
          Duration.ofSeconds(3),
          Duration.ofSeconds(5),
          Duration.ofSeconds(30));

  public RaftTiming {
    if (electionMin.toMillis() < 20 || electionMax.compareTo(electionMin) <= 0) {
      throw new IllegalArgumentException(
          "election timeout %s to %s must begin at 20 ms or later, and end after that"
              .formatted(electionMin, electionMax));
    }
    if (!proposal.isPositive() || !membership.isPositive()) {
      throw new IllegalArgumentException(
          "timeouts must be positive: " + proposal + ", " + membership);
    }
  }
}
