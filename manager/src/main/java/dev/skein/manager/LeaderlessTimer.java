package dev.skein.manager;

import dev.skein.manager.session.dispatch.Takeover;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import org.jspecify.annotations.Nullable;

/// Measures how long the cluster has had no leader, as far as this manager knows. Only Raft's event
/// thread changes it.
///
/// After a long absence, nodes look for a leader less often. They are alive, so the next leader has
/// to wait longer for them than after a usual election.
final class LeaderlessTimer {

  /// Elections are much shorter than this. Until then, the agents' retry pauses are still short.
  static final Duration LONG = Duration.ofSeconds(5);

  /// Until then, an agent tries again within a second, so the former leader's node needs no more
  /// time than any other silent node.
  static final Duration BRIEF = Duration.ofSeconds(2);

  private final InstantSource clock;
  private final Instant startedAt;

  /// The start of the leaderless period, or null. A manager that just started may have been off for
  /// years.
  private volatile @Nullable Instant since = Instant.MIN;

  private volatile String formerLeader = "";
  private volatile Instant standstillEndedAt = Instant.MIN;

  /// @param clock never jumps
  LeaderlessTimer(InstantSource clock) {
    this.clock = clock;
    this.startedAt = clock.instant();
  }

  /// Records that there is no leader. A leaderless period in progress keeps its start time.
  void begin() {
    if (since == null) {
      since = clock.instant();
    }
  }

  /// Records that there is a leader.
  ///
  /// @param leader its Raft id; empty if it is this manager
  void end(String leader) {
    if (exceeds(LONG)) {
      standstillEndedAt = clock.instant();
    }
    since = null;
    formerLeader = leader;
  }

  /// Returns how long this process has been without a leader; zero while there is one.
  Duration length() {
    var from = since;
    return from == null
        ? Duration.ZERO
        : Duration.between(from.isBefore(startedAt) ? startedAt : from, clock.instant());
  }

  /// What this manager knows if it begins to lead now.
  Takeover takeover() {
    return new Takeover(exceeds(LONG), exceeds(BRIEF) ? "" : formerLeader);
  }

  /// Whether a long leaderless period ends now, or ended a moment ago. Its first leader may not
  /// have recorded that: a witness, for example, transfers leadership at once.
  boolean followsStandstill() {
    return exceeds(LONG) || standstillEndedAt.isAfter(clock.instant().minus(LONG));
  }

  private boolean exceeds(Duration length) {
    var from = since;
    return from != null && from.isBefore(clock.instant().minus(length));
  }
}
