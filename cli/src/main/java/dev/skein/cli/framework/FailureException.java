package dev.skein.cli.framework;

import java.io.IOException;

/// The command itself failed, not the daemon. The program prints the message and ends with
/// [dev.skein.cli.framework.ExitCode#FAILURE].
public final class FailureException extends IOException {
  /// @param message the problem and the remedy
  public FailureException(String message) {
    super(message);
  }
}
