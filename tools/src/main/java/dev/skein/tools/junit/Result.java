package dev.skein.tools.junit;

import java.util.Optional;

/// One line of a part's file `results`.
///
/// @param className without its package
/// @param detail why a test failed or was skipped, or the milliseconds that a class took
public record Result(Kind kind, String className, String test, String detail) {

  /// What a line reports.
  public enum Kind {
    PASSED,
    FAILED,
    SKIPPED,
    CLASS_ENDED
  }

  private static final int FIELD_LENGTH_MAX = 300;

  /// Returns the line, without control characters in its fields.
  public String line() {
    return String.join("\t", kind.name(), className, field(test), field(detail));
  }

  private static String field(String text) {
    var plain = text.replaceAll("[\\p{Cc}\\s]+", " ").strip();
    return plain.substring(0, Math.min(plain.length(), FIELD_LENGTH_MAX));
  }

  /// Reads a line, unless the death of its writer has cut it short.
  public static Optional<Result> parse(String line) {
    var fields = line.split("\t", -1);
    return fields.length == 4
        ? Optional.of(new Result(Kind.valueOf(fields[0]), fields[1], fields[2], fields[3]))
        : Optional.empty();
  }
}
