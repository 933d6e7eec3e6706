package dev.skein.worker;

import dev.skein.host.cgroup.TaskUsage;
import dev.skein.host.file.DiskCaches;
import dev.skein.ingress.IngressMesh;
import dev.skein.metrics.Metrics;
import dev.skein.proto.v1.BlockedConnection;
import dev.skein.proto.v1.NodeOutlook;
import dev.skein.worker.agent.log.forward.LogForwarder;
import dev.skein.worker.runtime.TaskRuntime;
import dev.skein.worker.stats.OutlookSampler;
import dev.skein.worker.stats.StatsSampler;
import dev.skein.worker.stats.UsageMetrics;
import java.io.IOException;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.Supplier;

/// Samples the usage of a worker's tasks and mesh, and the node's outlook, and sends the samples to
/// the leader. Thread-safe.
final class NodeMeter {
  private final Runtimes runtimes;
  private final IngressMesh mesh;
  private final LogForwarder forwarder;
  private final AgentHandle agent;
  private final PeriodicWork stats;
  private final PeriodicWork forecaster;
  private final AtomicLong sessions = new AtomicLong();
  private volatile NodeOutlook outlook = NodeOutlook.getDefaultInstance();

  /// @param unusedImages what a prune would free on the file system of a path
  /// @param beforeSample runs before each sample of the usage
  NodeMeter(
      WorkerConfig config,
      InstantSource wallClock,
      Runtimes runtimes,
      IngressMesh mesh,
      LogForwarder forwarder,
      AgentHandle agent,
      Function<Path, DiskCaches.Amount> unusedImages,
      Supplier<List<BlockedConnection>> blocked,
      Runnable beforeSample) {
    this.runtimes = runtimes;
    this.mesh = mesh;
    this.forwarder = forwarder;
    this.agent = agent;
    var sampler = new StatsSampler(config.nanoTime());
    stats =
        new PeriodicWork(
            "node-stats",
            sampler::pauseNanos,
            () -> {
              beforeSample.run();
              measure(sampler);
            });
    var outlooks =
        new OutlookSampler(
            List.of(
                Objects.requireNonNull(config.directory().getParent()),
                config.directory().resolveSibling("volumes")),
            new DataRootLayout(config.directory()),
            unusedImages,
            runtimes.containers(),
            runtimes.all(),
            wallClock,
            config.nanoTime());
    forecaster =
        new PeriodicWork(
            "node-outlook",
            OutlookSampler.PERIOD::toNanos,
            () ->
                outlook =
                    outlooks.sample(agent.leader().orElse(null)).toBuilder()
                        .addAllBlockedConnections(blocked.get())
                        .build());
  }

  void start() {
    stats.start();
    forecaster.start();
  }

  /// Samples the outlook at once, because the leader may be another, with another clock.
  void sessionBegan() {
    sessions.incrementAndGet();
    forecaster.wake();
  }

  private void measure(StatsSampler sampler) {
    var error = forwarder.error();
    var forecast = outlook;
    // Changes of these must not wait for the next sample of an idle node.
    var context = List.of(sessions.get(), error, forecast);
    var sample =
        sampler.sample(agent.tasks(), this::usage, mesh.stats(), mesh.httpStats(), context);
    if (sample != null) {
      var report = sample.toBuilder().setLogForwardingError(error).setOutlook(forecast).build();
      agent.tell(present -> present.measured(report));
    }
  }

  /// Reports the tasks' usage. Blocks while it reads the kernel's counters.
  void report(Metrics metrics) {
    agent.tasks().values().forEach(task -> UsageMetrics.task(metrics, task, this::usage));
  }

  private TaskUsage usage(String taskId) throws IOException {
    return TaskRuntime.holding(runtimes.all(), taskId).usage(taskId);
  }

  void stop() {
    stats.stop();
    forecaster.stop();
  }
}
