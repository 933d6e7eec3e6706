package dev.skein.model.task;

import java.util.Optional;
import java.util.regex.Pattern;

/// Recognizes permissions that were meant as octal but read as decimal, such as `mode: 400`.
public final class FileModes {
  /// Digits that somebody might mean as permissions.
  private static final Pattern PLAUSIBLE = Pattern.compile("[1-3]?[4-7][04-7][04-7]|7[15]1");

  /// Permissions that programs print in decimal, such as 420 for 0644.
  private static final Pattern USUAL = Pattern.compile("[1-3]?([46][046]{2}|[57][0157]{2})");

  private FileModes() {}

  /// Returns what to write instead of a mode that looks mistyped.
  public static Optional<String> mistake(int mode) {
    var decimal = Integer.toString(mode);
    var octal = Integer.toOctalString(mode);
    return PLAUSIBLE.matcher(decimal).matches() && !USUAL.matcher(octal).matches()
        ? Optional.of(
            "the mode %1$s is decimal, and means 0%2$s: write 0%1$s".formatted(decimal, octal))
        : Optional.empty();
  }
}
