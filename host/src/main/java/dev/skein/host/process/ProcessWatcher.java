package dev.skein.host.process;

import java.io.IOException;

/// Reports when processes end, including those that are not children of this one.
public interface ProcessWatcher extends AutoCloseable {

  /// Runs `onGone` once, on its own virtual thread, when the process has ended; at once if it
  /// already has, and never after [#close].
  void watch(ProcessId id, Runnable onGone) throws IOException;

  /// How exits are noticed.
  String description();

  /// Stops all reports and ends the watcher's thread.
  @Override
  void close();

  /// The best watcher for this system.
  static ProcessWatcher open() throws IOException {
    return Pidfd.isAvailable() ? new PidfdWatcher() : new PollingWatcher();
  }
}
