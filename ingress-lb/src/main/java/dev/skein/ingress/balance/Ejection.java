package dev.skein.ingress.balance;

import dev.skein.common.time.Backoff;
import java.time.Duration;

/// The time for which an outlier gets no requests. The replica is on trial afterwards, and the time
/// doubles with each trial that it fails. Its [EndpointPool]'s monitor guards it.
final class Ejection {
  private static final Backoff PAUSES = new Backoff(Duration.ofSeconds(2), Duration.ofSeconds(30));

  private int count;
  private long untilNanos;

  void begin(long nowNanos) {
    untilNanos = nowNanos + PAUSES.delay(count++).toNanos();
  }

  /// Ends the trial, because the replica has recovered.
  void clear() {
    count = 0;
  }

  boolean isActive(long nowNanos) {
    return count > 0 && untilNanos - nowNanos > 0;
  }

  /// Returns the number of ejections since the replica last passed a trial.
  int count() {
    return count;
  }

  /// Whether the replica was ejected, and has not passed a trial since.
  boolean isOnTrial() {
    return count > 0;
  }
}
