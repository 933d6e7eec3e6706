package dev.skein.chaos.experiment;

import dev.skein.common.time.GoDuration;
import java.time.Duration;
import java.util.Locale;

/// Formats values for people.
public final class TimeFormat {

  private TimeFormat() {}

  /// A duration: `1m30s`, `500ms`.
  public static String of(Duration duration) {
    return GoDuration.format(duration.toNanos());
  }

  /// A measured time: `850 ms`, `12.3 s`.
  public static String seconds(long millis) {
    return millis < 1_000 ? millis + " ms" : String.format(Locale.ROOT, "%.1f s", millis / 1000.0);
  }

  /// Seconds since the start: `+12.3s`.
  public static String since(long millis) {
    return "+%.1fs".formatted(millis / 1000.0);
  }
}
