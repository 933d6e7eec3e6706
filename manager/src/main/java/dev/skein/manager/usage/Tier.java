package dev.skein.manager.usage;

import java.time.Duration;
import java.util.List;

/// A length of steps, and how long they are kept. All times are in seconds, and steps and files
/// begin at multiples of their length since 1970.
enum Tier {
  FINE(10, Duration.ofMinutes(10), Duration.ofHours(6)),
  MINUTE(60, Duration.ofHours(1), Duration.ofDays(1)),
  TEN_MINUTES(600, Duration.ofHours(6), Duration.ofDays(7)),
  HOUR(3600, Duration.ofDays(1), Duration.ofDays(35));

  /// From the finest.
  static final List<Tier> ALL = List.of(values());

  final int step;
  final long file;
  final long kept;

  Tier(int step, Duration file, Duration kept) {
    this.step = step;
    this.file = file.toSeconds();
    this.kept = kept.toSeconds();
  }

  /// Not of [#FINE].
  Tier finer() {
    return ALL.get(ALL.indexOf(this) - 1);
  }

  long stepAt(long time) {
    return time - Math.floorMod(time, step);
  }

  long fileAt(long time) {
    return time - Math.floorMod(time, file);
  }

  /// The start of the window of time in which nothing is evicted.
  long windowStart(long now) {
    return fileAt(now - kept);
  }

  /// The window reaches a whole file into the future, for a leader whose clock is ahead.
  long windowLength() {
    return kept + 2 * file;
  }

  int windowSteps() {
    return (int) (windowLength() / step);
  }

  boolean isInWindow(long time, long now) {
    return time >= windowStart(now) && time < windowStart(now) + windowLength();
  }
}
