package dev.skein.chaos.experiment;

import dev.skein.common.time.GoDuration;
import java.time.Duration;

/// Formats values for people.
public final class TimeFormat {

  private TimeFormat() {}

  /// A duration: `1m30s`, `500ms`.
  public static String of(Duration duration) {
    return GoDuration.format(duration.toNanos());
  }

  /// Seconds since the start: `+12.3s`.
  public static String since(long millis) {
    return "+%.1fs".formatted(millis / 1000.0);
  }
}
