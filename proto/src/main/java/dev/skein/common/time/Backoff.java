package dev.skein.common.time;

import java.time.Duration;

/// An exponential back-off: delays that double up to a limit. The caller keeps the count of
/// failures or the last delay, and adds any jitter.
///
/// @param max limits every delay, even the first
public record Backoff(Duration first, Duration max) {
  public static Backoff ofMillis(long first, long max) {
    return new Backoff(Duration.ofMillis(first), Duration.ofMillis(max));
  }

  /// Returns the first delay, doubled this often. A negative count is taken as zero.
  public Duration delay(int doublings) {
    var delay = first;
    for (var left = doublings; left > 0 && delay.isPositive() && delay.compareTo(max) < 0; left--) {
      delay = delay.multipliedBy(2);
    }
    return limited(delay);
  }

  /// Returns the delay that follows `last`, or the first delay if `last` is zero.
  public Duration next(Duration last) {
    return limited(last.isZero() ? first : last.multipliedBy(2));
  }

  private Duration limited(Duration delay) {
    return delay.compareTo(max) < 0 ? delay : max;
  }
}
