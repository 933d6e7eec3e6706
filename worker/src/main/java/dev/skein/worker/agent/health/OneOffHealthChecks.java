package dev.skein.worker.agent.health;

import dev.skein.proto.v1.Health;
import dev.skein.worker.runtime.RunningTask;
import dev.skein.worker.runtime.RuntimeRejection;
import dev.skein.worker.runtime.TaskRuntime;
import java.io.IOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/// Runs the health checks of containers that are no tasks, by the same rules as those of tasks. As
/// in Docker, the result is only reported. Thread-safe.
///
/// @param closed whether the containers are the next daemon's by now
public record OneOffHealthChecks(TaskRuntime runtime, InstantSource clock, BooleanSupplier closed) {
  /// Watches a container until it ends. Does nothing if it has no health check.
  ///
  /// @param report gets the first status at once, and the others on another thread
  public void begin(RunningTask container, Consumer<Health> report) {
    var options = container.spec().container();
    var check = options == null ? null : HealthCheck.of(options.spec());
    if (options == null || check == null || container.exit().isDone()) {
      return;
    }
    var test = options.spec().getHealthcheck().getTestList();
    var command = new ArrayList<>(test.subList(1, test.size()));
    if (test.getFirst().equals("CMD-SHELL")) {
      command.addAll(0, List.of("/bin/sh", "-c"));
    }
    report.accept(TaskHealth.starting(check, clock.instant()).status(check));
    Thread.startVirtualThread(() -> watch(container, check, command, report));
  }

  private void watch(
      RunningTask container, HealthCheck check, List<String> command, Consumer<Health> report) {
    var ended = new CountDownLatch(1);
    var _ = container.exit().thenRun(ended::countDown);
    var health = TaskHealth.starting(check, clock.instant());
    try {
      while (!ended.await(
              Duration.between(clock.instant(), health.probeAt()).toMillis(), TimeUnit.MILLISECONDS)
          && !closed.getAsBoolean()) {
        var failure = failure(container.id(), command, check.timeout());
        health = health.probed(check, failure.isEmpty(), failure, clock.instant());
        if (!container.exit().isDone()) {
          report.accept(health.status(check));
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /// Empty if the probe passes.
  private String failure(String id, List<String> command, Duration timeout)
      throws InterruptedException {
    try {
      var probe = runtime.exec(id, command, timeout);
      if (probe.timedOut()) {
        return "the probe took too long: " + probe.output();
      }
      return probe.code() == 0 ? "" : "exit code " + probe.code() + ": " + probe.output();
    } catch (IOException | RuntimeRejection e) {
      return "the probe could not be started: " + e.getMessage();
    }
  }
}
