package dev.skein.state.ratis;

import java.time.Duration;

/// Spaces out work that can be batched, but only under load: a burst passes at once, then one run
/// in each [#INTERVAL]. A token bucket. Owned by one thread.
final class Throttle {
  /// The longest delay.
  static final Duration INTERVAL = Duration.ofMillis(25);

  /// Runs that pass without delay after a quiet time. One command causes fewer.
  static final int BURST = 32;

  private static final long INTERVAL_NANOS = INTERVAL.toNanos();

  private long nextNanos;

  /// All times are readings of one monotonic clock.
  Throttle(long nowNanos) {
    nextNanos = nowNanos - (BURST - 1) * INTERVAL_NANOS;
  }

  /// Counts a run, even one that did not wait.
  void ran(long nowNanos) {
    var saved = Math.clamp(nowNanos - nextNanos, 0, (BURST - 1) * INTERVAL_NANOS);
    nextNanos = nowNanos - saved + INTERVAL_NANOS;
  }

  /// How long the next run should wait; 0 if it may begin.
  long delayNanos(long nowNanos) {
    return Math.max(0, nextNanos - nowNanos);
  }
}
