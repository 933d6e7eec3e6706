package dev.skein.cli.daemon;

import java.util.logging.LogManager;

/// The daemon's log manager, which the launcher names. The JDK's own closes all handlers at
/// SIGTERM, and a shutdown of the host would leave no trace in the log.
public final class DaemonLogManager extends LogManager {
  @Override
  public void reset() {}
}
