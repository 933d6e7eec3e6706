package dev.skein.node;

import dev.skein.api.http.ApiException;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The one thread that changes what this node is, so that its steps never overlap.
final class LifecycleThread {
  private static final Logger LOG = LoggerFactory.getLogger(LifecycleThread.class);
  private static final int CLOSE_SECONDS = 5;

  private final ExecutorService thread =
      Executors.newSingleThreadExecutor(
          Thread.ofPlatform().daemon().name("node-lifecycle").factory());

  interface Step extends Callable<String> {
    void run() throws Exception;

    @Override
    default String call() throws Exception {
      run();
      return "";
    }
  }

  void execute(Runnable step) {
    thread.execute(step);
  }

  /// Like [#call], for a step without a result.
  void run(Step step) throws InterruptedException {
    call(step);
  }

  /// Runs a user's request, waits for it, and words its failure for the API.
  <T> T call(Callable<T> step) throws InterruptedException {
    try {
      return thread.submit(step).get();
    } catch (ExecutionException e) {
      throw switch (e.getCause()) {
        case ApiException known -> known;
        case ExecutionException inner when inner.getCause() != null ->
            new ApiException(500, String.valueOf(inner.getCause().getMessage()));
        case TimeoutException late ->
            new ApiException(500, "the first manager did not become the leader in time");
        case IOException known -> new ApiException(500, String.valueOf(known.getMessage()));
        case StatusRuntimeException known ->
            new ApiException(500, String.valueOf(known.getStatus().getDescription()));
        case null, default -> new IllegalStateException(e.getCause());
      };
    }
  }

  /// Runs a step, and waits for its result until the limit. The step goes on after that.
  <T> T call(Callable<T> step, Duration limit)
      throws ExecutionException, TimeoutException, InterruptedException {
    return thread.submit(step).get(limit.toMillis(), TimeUnit.MILLISECONDS);
  }

  /// Runs a step after a delay, unless the daemon stops first.
  void later(Duration delay, Runnable step) {
    Thread.startVirtualThread(() -> {
      try {
        if (waited(delay)) {
          thread.execute(step);
        }
      } catch (InterruptedException | RejectedExecutionException e) {
        LOG.debug("closing", e);
      }
    });
  }

  /// Blocks, and repeats a step until the daemon stops or the step fails.
  void repeat(Duration period, Step step, Consumer<Throwable> failed) {
    try {
      while (waited(period)) {
        thread.submit(step).get();
      }
    } catch (InterruptedException | RejectedExecutionException e) {
      LOG.debug("closing", e);
    } catch (ExecutionException e) {
      if (!thread.isShutdown()) {
        failed.accept(Objects.requireNonNullElse(e.getCause(), e));
      }
    }
  }

  private boolean waited(Duration time) throws InterruptedException {
    return !thread.awaitTermination(time.toMillis(), TimeUnit.MILLISECONDS);
  }

  /// Lets a running step end, and interrupts it if that takes too long.
  void stop() {
    thread.shutdown();
    try {
      if (waited(Duration.ofSeconds(CLOSE_SECONDS))) {
        thread.shutdownNow();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
