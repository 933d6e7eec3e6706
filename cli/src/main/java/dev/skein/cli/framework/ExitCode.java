package dev.skein.cli.framework;

/// The program's exit codes, as listed in `docs/reference/cli.md`. `skein whoami` may end with any
/// other code.
public final class ExitCode {
  /// The command succeeded.
  public static final int SUCCESS = 0;

  /// The daemon refused, or the work failed.
  public static final int FAILURE = 1;

  /// The command line is wrong; nothing was sent.
  public static final int USAGE = 2;

  /// The answer was lost; the change may have been made.
  public static final int UNKNOWN = 124;

  /// The daemon can't be reached or did not answer like a daemon.
  public static final int UNREACHABLE = 125;

  private ExitCode() {}
}
