package dev.skein.manager.capacity.usage;

import java.time.Duration;
import java.util.List;

/// A step length with its retention period. All times are in seconds, and steps begin at multiples
/// of their length since 1970.
enum RetentionTier {
  FINE(10, Duration.ofHours(6)),
  MINUTE(60, Duration.ofDays(1)),
  TEN_MINUTES(600, Duration.ofDays(7)),
  HOUR(3600, Duration.ofDays(35));

  /// All tiers, finest first.
  static final List<RetentionTier> ALL = List.of(values());

  final int step;
  final long kept;

  RetentionTier(int step, Duration kept) {
    this.step = step;
    this.kept = kept.toSeconds();
  }

  /// Returns the next finer tier. Must not be called on [#FINE].
  RetentionTier finer() {
    return ALL.get(ALL.indexOf(this) - 1);
  }

  long stepAt(long time) {
    return time - Math.floorMod(time, step);
  }

  long oldestStep(long now) {
    return stepAt(now - kept);
  }

  /// The ring has a spare slot, so that a late copy of the oldest step does not replace the newest.
  int slots() {
    return (int) (kept / step) + 1;
  }

  /// Returns the step's slot in the ring.
  int slot(long start) {
    return Math.floorMod(start / step, slots());
  }
}
