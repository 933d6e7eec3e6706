package dev.skein.state.ratis;

import java.time.Duration;

/// Timeouts of a member.
///
/// @param electionMin a follower that heard no leader for a random time between this and
///     `electionMax` starts an election
/// @param electionMax see `electionMin`; a silent leader is noticed within twice this
/// @param proposal a proposal or barrier without an outcome fails after this
/// @param membership adding a member, including its catching up, fails after this
public record RaftTiming(
    Duration electionMin, Duration electionMax, Duration proposal, Duration membership) {
  /// Election timeouts for which a leader without a quorum waits before it steps down.
  private static final int STEP_DOWN_TIMEOUTS = 2;

  /// For members in one data centre, on machines with other work.
  public static final RaftTiming DEFAULT =
      new RaftTiming(
          Duration.ofMillis(300),
          Duration.ofMillis(600),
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

  /// How long a leader stays in office without a quorum, or after a pause of its own. Longer than
  /// the followers wait for it: if they are the busy ones, no other member could lead either; if
  /// the leader is cut off, they elect another meanwhile. Writes and reads need a quorum in any
  /// case.
  Duration stepDown() {
    return electionMax.multipliedBy(STEP_DOWN_TIMEOUTS);
  }
}
