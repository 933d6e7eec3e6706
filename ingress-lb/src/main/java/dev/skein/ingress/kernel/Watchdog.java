package dev.skein.ingress.kernel;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/// Kills a program unless it is closed in time, so that reading the program's output always ends.

final class Watchdog implements AutoCloseable {
  private static final long SECONDS_MAX = 60;

  private final CompletableFuture<Process> overdue = new CompletableFuture<>();

  Watchdog(Process process) {
    var _ =
        overdue
            .completeOnTimeout(process, SECONDS_MAX, TimeUnit.SECONDS)
            .thenAccept(Process::destroyForcibly);
  }

  @Override
  public void close() {
    overdue.cancel(false);
  }
}
