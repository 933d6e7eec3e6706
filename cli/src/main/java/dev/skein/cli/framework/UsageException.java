package dev.skein.cli.framework;

import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// The command line is wrong. The program prints the message, points to the help, and ends with
/// [dev.skein.cli.framework.ExitCode#USAGE].
public final class UsageException extends RuntimeException {
  /// @param message the problem, with the offending value
  public UsageException(String message) {
    super(message);
  }

  /// Reads a part of the command line with a function that throws [IllegalArgumentException].
  public static <T extends @Nullable Object> T unless(Supplier<T> reader) {
    try {
      return reader.get();
    } catch (IllegalArgumentException e) {
      throw new UsageException(String.valueOf(e.getMessage()));
    }
  }

  /// An option's value is invalid.
  ///
  /// @param label see [Flag#label]
  public static UsageException invalid(String value, String label, @Nullable String why) {
    return new UsageException(
        "invalid argument \"%s\" for \"%s\" flag: %s".formatted(value, label, why));
  }
}
