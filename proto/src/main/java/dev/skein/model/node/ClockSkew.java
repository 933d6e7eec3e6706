package dev.skein.model.node;

import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;

/// Compares wall clocks, for the doctor and the list of problems alike.
public final class ClockSkew {
  private static final Duration WRONG_FROM = Duration.ofSeconds(1);

  private ClockSkew() {}

  /// Returns how far this clock is surely ahead of another; negative if behind. The other clock was
  /// read at some time during a call, so the call's duration is not skew.
  public static Duration ahead(Instant before, Instant theirs, Instant after) {
    if (theirs.isBefore(before)) {
      return Duration.between(theirs, before);
    }
    return theirs.isAfter(after) ? Duration.between(theirs, after) : Duration.ZERO;
  }

  /// Returns the median of a clock's differences from the managers', so that one manager's wrong
  /// clock is blamed on it alone.
  ///
  /// @param differences not empty
  public static Duration median(List<Duration> differences) {
    var sorted = differences.stream().sorted(Comparator.comparing(Duration::abs)).toList();
    return sorted.get(sorted.size() / 2);
  }

  public static boolean isWrong(Duration ahead) {
    return ahead.abs().compareTo(WRONG_FROM) >= 0;
  }

  /// Returns `3 s ahead of` or `3 s behind`.
  public static String text(Duration ahead) {
    return ahead.abs().plusMillis(500).toSeconds()
        + (ahead.isNegative() ? " s behind" : " s ahead of");
  }
}
