package dev.skein.model.filter;

import dev.skein.common.time.GoDuration;
import java.time.DateTimeException;
import java.time.Instant;
import java.util.Map;

/// Reads the values that Docker's filters of all kinds of objects have in common.
public final class FilterValue {
  private FilterValue() {}

  /// Whether the labels have `KEY` or `KEY=VALUE`.
  public static boolean hasLabel(Map<String, String> labels, String wanted) {
    var parts = wanted.split("=", 2);
    return parts.length == 1 ? labels.containsKey(wanted) : parts[1].equals(labels.get(parts[0]));
  }

  /// Reads `true`, `1`, `false` or `0`. Throws [IllegalArgumentException] for anything else.
  public static boolean isTrue(String name, String value) {
    return switch (value) {
      case "true", "1" -> true;
      case "false", "0" -> false;
      default ->
          throw new IllegalArgumentException(
              "invalid filter '%s=%s': use true or false".formatted(name, value));
    };
  }

  /// Reads an age before `now`, Unix seconds, a date in UTC, or an RFC 3339 time.
  ///
  /// @throws IllegalArgumentException for anything else
  public static Instant until(String text, Instant now) {
    if (text.matches("[0-9]{1,12}")) {
      return Instant.ofEpochSecond(Long.parseLong(text));
    }
    try {
      return text.contains("-")
          ? Instant.parse(text.contains("T") ? text : text + "T00:00:00Z")
          : now.minusNanos(GoDuration.parse(text));
    } catch (DateTimeException | IllegalArgumentException e) {
      throw new IllegalArgumentException(
          "invalid filter 'until=%s': give an age such as 24h or a time such as 2026-01-31T12:00:00Z"
              .formatted(text),
          e);
    }
  }
}
