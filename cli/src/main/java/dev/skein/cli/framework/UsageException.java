package dev.skein.cli.framework;

/// The command line is wrong. The program prints the message, points to the help, and ends with
/// [dev.skein.cli.framework.ExitCode#USAGE].
public final class UsageException extends RuntimeException {
  /// @param message the problem, with the offending value
  public UsageException(String message) {
    super(message);
  }
}
