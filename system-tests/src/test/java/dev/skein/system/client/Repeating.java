package dev.skein.system.client;

import dev.skein.testcluster.Await;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// A load of clients that each repeat a step on a thread of their own, until the step fails.
public final class Repeating implements AutoCloseable {
  private final List<CompletableFuture<Void>> clients;
  private volatile boolean stopped;

  public Repeating(List<Await.Step> steps) {
    clients =
        steps.stream()
            .map(step -> CompletableFuture.runAsync(() -> repeat(step), Thread.ofPlatform()::start))
            .toList();
  }

  private void repeat(Await.Step step) {
    try {
      do {
        step.check();
      } while (!stopped);
    } catch (Exception | AssertionError e) {
      throw new AssertionError("a client failed at " + Instant.now() + ": " + e, e);
    }
  }

  /// Lets the steps end, and fails if any has failed.
  @Override
  public void close() {
    stopped = true;
    CompletableFuture.allOf(clients.toArray(CompletableFuture<?>[]::new)).join();
  }
}
