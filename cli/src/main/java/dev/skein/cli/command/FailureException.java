package dev.skein.cli.command;

import java.io.IOException;

/// The command itself failed, not the daemon. The program prints the message and ends with
/// [dev.skein.cli.ExitCode#FAILURE].
public final class FailureException extends IOException {
  /// @param message the problem and the remedy
  public FailureException(String message) {
    super(message);
  }
}
