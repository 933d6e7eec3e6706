package dev.skein.ingress.kernel;

import dev.skein.host.process.IoRunnable;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Runs the mesh's work on the kernel, and logs when a part begins and ceases to fail. Thread-safe.
final class KernelJobs implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(KernelJobs.class);

  /// One each for probes, sweeps and repairs.
  private static final int THREADS = 3;

  /// Large tables take long to read. The pause is then this many times as long, up to a maximum.
  private static final int PAUSE_PER_WORK = 10;

  private final LongSupplier nanoTime;
  private final Map<String, String> failures = new ConcurrentHashMap<>();
  private final ScheduledThreadPoolExecutor threads =
      new ScheduledThreadPoolExecutor(
          THREADS,
          Thread.ofPlatform().name("skein-mesh-kernel-", 1).daemon().factory(),
          new ThreadPoolExecutor.DiscardPolicy());

  KernelJobs(LongSupplier nanoTime) {
    this.nanoTime = nanoTime;
    threads.setExecuteExistingDelayedTasksAfterShutdownPolicy(false);
  }

  /// Runs a step on the caller's thread.
  ///
  /// @param what completes "the mesh can't …"
  void attempt(String what, IoRunnable step) {
    try {
      step.run();
      if (failures.remove(what) != null) {
        log.info("the kernel's mesh can {} again", what);
      }
    } catch (IOException e) {
      var reason = String.valueOf(e.getMessage());
      if (!reason.equals(failures.put(what, reason))) {
        log.warn("the kernel's mesh can't {}: {}", what, reason);
      }
    }
  }

  /// Why the last attempt failed; null if it did not.
  @Nullable String failure(String what) {
    return failures.get(what);
  }

  /// Attempts a step again and again until [#close].
  void repeat(String what, IoRunnable step, Duration pauseMin, Duration pauseMax) {
    threads.execute(() -> run(what, step, pauseMin, pauseMax));
  }

  private void run(String what, IoRunnable step, Duration pauseMin, Duration pauseMax) {
    long start = nanoTime.getAsLong();
    try {
      attempt(what, step);
    } catch (RuntimeException bug) {
      log.error("the kernel's mesh can't {}", what, bug);
    }
    long pause = (nanoTime.getAsLong() - start) * PAUSE_PER_WORK;
    var _ =
        threads.schedule(
            () -> run(what, step, pauseMin, pauseMax),
            Math.clamp(pause, pauseMin.toNanos(), pauseMax.toNanos()),
            TimeUnit.NANOSECONDS);
  }

  /// Waits for the steps that are running.
  @Override
  public void close() {
    threads.close();
  }
}
