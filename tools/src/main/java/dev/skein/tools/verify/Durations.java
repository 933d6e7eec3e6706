package dev.skein.tools.verify;

import java.time.Duration;

/// Reads and prints the times of parts.
final class Durations {

  private Durations() {}

  /// @throws IllegalArgumentException unless the text is like `90s`, `50m` or `1h30m`
  static Duration parse(String text) {
    if (text.isEmpty() || !text.matches("(\\d{1,5}h)?(\\d{1,5}m)?(\\d{1,5}s)?")) {
      throw new IllegalArgumentException("\"" + text + "\" is no time such as 90s, 50m or 1h30m");
    }
    return Duration.parse("PT" + text);
  }

  /// Returns minutes and seconds, as `12:05`.
  static String print(Duration time) {
    return "%d:%02d".formatted(time.toMinutes(), time.toSecondsPart());
  }
}
