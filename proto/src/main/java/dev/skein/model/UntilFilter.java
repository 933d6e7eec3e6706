package dev.skein.model;

import java.time.DateTimeException;
import java.time.Instant;

/// Docker's filter `until`, for containers, images and networks.
public final class UntilFilter {
  private UntilFilter() {}

  /// Reads an age before `now`, Unix seconds, a date in UTC, or an RFC 3339 time.
  ///
  /// @throws IllegalArgumentException for anything else
  public static Instant parse(String text, Instant now) {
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
