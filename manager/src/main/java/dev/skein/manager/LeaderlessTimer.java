package dev.skein.manager;

import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import org.jspecify.annotations.Nullable;

/// Measures how long the cluster has had no leader, as far as this manager knows. Not thread-safe.
///
/// After a long absence, nodes look for a leader less often. They are alive, so the next leader has
/// to wait longer for them than after a usual election.
final class LeaderlessTimer {

  /// Elections are much shorter. The pauses of the nodes' agents are still short until then.
  static final Duration LONG = Duration.ofSeconds(5);

  private final InstantSource clock;

  /// Null while there is a leader. A manager that has just started may have been off for years.
  private @Nullable Instant since = Instant.MIN;

  /// @param clock never jumps
  LeaderlessTimer(InstantSource clock) {
    this.clock = clock;
  }

  /// There is no leader. An absence that goes on keeps its beginning.
  void begin() {
    if (since == null) {
      since = clock.instant();
    }
  }

  /// There is a leader.
  void end() {
    since = null;
  }

  boolean isLong() {
    return since != null && since.isBefore(clock.instant().minus(LONG));
  }
}
