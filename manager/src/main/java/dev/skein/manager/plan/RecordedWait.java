package dev.skein.manager.plan;

import java.time.Duration;
import java.time.Instant;

/// A wait recorded in the state: when it began by some leader's clock, and how long it lasts.
///
/// That clock may have been wrong, and set back since or replaced by another leader's. A beginning
/// more than [#AHEAD_MAX] in the future says nothing about the end, so such a wait is over at once:
/// otherwise everything would stand still until then.
///
/// @param from when the wait began
/// @param length how long it lasts
public record RecordedWait(Instant from, Duration length) {

  /// How far ahead of the clock a past event may seem.
  public static final Duration AHEAD_MAX = Duration.ofMinutes(1);

  /// Whether the time of a past event is so far ahead that a clock was wrong.
  public static boolean isImpossible(Instant from, Instant now) {
    return from.isAfter(now.plus(AHEAD_MAX));
  }

  /// Returns the time at which the wait is over.
  public Instant end(Instant now) {
    return isImpossible(from, now) ? now : from.plus(length);
  }
}
