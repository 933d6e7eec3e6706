package dev.skein.host.process;

import java.io.IOException;

/// A [Runnable] that may throw an [IOException].
@FunctionalInterface
public interface IoRunnable {
  void run() throws IOException;
}
