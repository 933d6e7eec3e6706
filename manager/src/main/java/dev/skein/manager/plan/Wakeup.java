package dev.skein.manager.plan;

import java.time.Instant;

/// A request to examine a key again at a given time, even if it has not changed.
public record Wakeup(DirtyKey key, Instant at) {
  /// A time that is earlier than any reading of a clock.
  static final Instant AT_ONCE = Instant.EPOCH;
}
