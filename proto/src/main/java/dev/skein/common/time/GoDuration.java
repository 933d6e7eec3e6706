package dev.skein.common.time;

import static dev.skein.common.text.InputChecks.require;

import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.regex.Pattern;

/// Durations in Go's format: `1m30s`, `500ms`, `1.5h`.
public final class GoDuration {
  private static final long MICRO = 1_000L;
  private static final long MILLI = 1_000_000L;
  private static final long SECOND = 1_000_000_000L;

  private static final Pattern PART = Pattern.compile("(?!\\z)([0-9.]*)([^0-9.]*)");

  private static final Pattern DAYS = Pattern.compile("([0-9]{1,9}(?:\\.[0-9]{1,9})?)d(.*)");

  private record Part(int digits, BigDecimal nanos) {}

  private GoDuration() {}

  /// Parses a duration.
  ///
  /// @return nanoseconds, 0 or more
  /// @throws IllegalArgumentException naming the offending part
  public static long parse(String text) {
    if (text.equals("0")) {
      return 0;
    }
    require(!text.startsWith("-"), "duration must not be negative: \"" + text + "\"");
    require(!text.isEmpty(), "invalid duration \"\": use for example 1m30s or 500ms");
    var parts = new ArrayList<Part>();
    for (var part = PART.matcher(text); part.find(); ) {
      BigDecimal amount = amount(part.group(1), text);
      BigDecimal unit = BigDecimal.valueOf(unit(part.group(2), text));
      parts.add(new Part(part.group(1).length(), amount.multiply(unit)));
    }
    // Short numbers first: each addition to a long sum would cost the sum's whole length.
    parts.sort(Comparator.comparingInt(Part::digits));
    BigDecimal nanos = parts.stream().map(Part::nanos).reduce(BigDecimal.ZERO, BigDecimal::add);
    try {
      return nanos.toBigInteger().longValueExact();
    } catch (ArithmeticException e) {
      throw new IllegalArgumentException("duration \"" + text + "\" is longer than 292 years");
    }
  }

  /// As [#parse], but the text may begin with days of 24 hours: `7d`, `1d12h`.
  public static long parseWithDays(String text) {
    var days = DAYS.matcher(text);
    try {
      return parse(
          days.matches()
              ? new BigDecimal(days.group(1)).multiply(BigDecimal.valueOf(24)).toPlainString()
                  + "h"
                  + days.group(2)
              : text);
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException(
          "invalid duration \"" + text + "\": use for example 15m, 6h, 7d or 1d12h", e);
    }
  }

  private static BigDecimal amount(String number, String text) {
    try {
      return new BigDecimal(number);
    } catch (NumberFormatException e) {
      throw new IllegalArgumentException(
          "invalid duration \"" + text + "\": use for example 1m30s or 500ms");
    }
  }

  private static long unit(String unit, String text) {
    return switch (unit) {
      case "ns" -> 1;
      case "us", "µs", "μs" -> MICRO;
      case "ms" -> MILLI;
      case "s" -> SECOND;
      case "m" -> 60 * SECOND;
      case "h" -> 3600 * SECOND;
      case "" ->
          throw new IllegalArgumentException(
              "missing unit in duration \"" + text + "\": one of ns, us, ms, s, m, h");
      default ->
          throw new IllegalArgumentException(
              "unknown unit \"%s\" in duration \"%s\": one of ns, us, ms, s, m, h"
                  .formatted(unit, text));
    };
  }

  /// The duration in Go's format.
  ///
  /// @param nanos 0 or more
  public static String format(long nanos) {
    if (nanos == 0) {
      return "0s";
    }
    if (nanos < MICRO) {
      return nanos + "ns";
    }
    if (nanos < MILLI) {
      return fraction(nanos, MICRO) + "µs";
    }
    if (nanos < SECOND) {
      return fraction(nanos, MILLI) + "ms";
    }
    long hours = nanos / (3600 * SECOND);
    long minutes = nanos / (60 * SECOND) % 60;
    String seconds = fraction(nanos % (60 * SECOND), SECOND) + "s";
    if (hours > 0) {
      return hours + "h" + minutes + "m" + seconds;
    }
    return minutes > 0 ? minutes + "m" + seconds : seconds;
  }

  private static String fraction(long nanos, long unit) {
    return BigDecimal.valueOf(nanos)
        .divide(BigDecimal.valueOf(unit))
        .stripTrailingZeros()
        .toPlainString();
  }
}
