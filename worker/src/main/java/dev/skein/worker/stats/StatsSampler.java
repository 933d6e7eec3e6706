package dev.skein.worker.stats;

import dev.skein.host.cgroup.TaskUsage;
import dev.skein.ingress.MeshStats;
import dev.skein.proto.v1.NodeStats;
import dev.skein.proto.v1.NodeUsage;
import dev.skein.proto.v1.ProxyStats;
import dev.skein.proto.v1.ServiceTraffic;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.TaskStats;
import dev.skein.worker.agent.task.WorkerTask;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Turns counters into rates per second since the last sample. The node computes the rates, so a
/// new leader has them with the first message. Confined to one thread, which may block.
public final class StatsSampler {
  /// The sampling period while samples are cheap.
  static final long PERIOD_NANOS = 2_000_000_000;

  /// Samples may take 1/20 of a CPU; expensive ones are taken less often.
  private static final long COST_SHARE = 20;

  /// The leader drops a report after ten seconds, and a busy machine makes every sample look
  /// costly.
  private static final long PAUSE_NANOS_MAX = 6_000_000_000L;

  private static final double NANOS_PER_SECOND = 1e9;

  private final LongSupplier nanoTime;
  private final Supplier<HostCounters> counters;
  private final TrafficSampler traffic = new TrafficSampler();
  private final RouteSampler routes = new RouteSampler();
  private Map<String, TaskUsage> tasks = new HashMap<>();
  private HostCounters machine;
  private long takenAt;
  private long costNanos;

  /// @param nanoTime a monotonic clock in nanoseconds
  public StatsSampler(LongSupplier nanoTime) {
    this(nanoTime, HostCounters::read);
  }

  /// @param counters returns the machine's current counters
  StatsSampler(LongSupplier nanoTime, Supplier<HostCounters> counters) {
    this.nanoTime = nanoTime;
    this.counters = counters;
    machine = counters.get();
    takenAt = nanoTime.getAsLong();
  }

  /// Measures a task's usage so far.
  @FunctionalInterface
  public interface Meter {
    /// Reads the usage of one task.
    ///
    /// @throws IOException when the task has no process left
    TaskUsage read(String taskId) throws IOException;
  }

  /// The pause before the next sample.
  public long pauseNanos() {
    return Math.clamp(costNanos * COST_SHARE, PERIOD_NANOS, PAUSE_NANOS_MAX);
  }

  /// Takes a sample. Leaves out tasks that were not in the last one.
  public NodeStats sample(
      Map<String, WorkerTask> known, Meter meter, MeshStats mesh, ProxyStats http) {
    var now = nanoTime.getAsLong();
    var seconds = Math.max(1, now - takenAt) / NANOS_PER_SECOND;
    var stats = NodeStats.newBuilder().setNode(machine(seconds));
    var seen = new HashMap<String, TaskUsage>();
    for (var task : known.values()) {
      var usage = usage(task, meter);
      if (usage != null) {
        seen.put(task.id(), usage);
        var before = tasks.get(task.id());
        if (before != null) {
          stats.addTasks(task(task.id(), before, usage, seconds));
        }
      }
    }
    tasks = seen;
    var services = traffic.sample(mesh, http, seconds);
    stats
        .addAllServices(services)
        .addAllRoutes(routes.sample(http))
        .getNodeBuilder()
        .setRequestsPerSecond(
            services.stream().mapToDouble(ServiceTraffic::getRequestsPerSecond).sum())
        .setErrorsPerSecond(
            services.stream().mapToDouble(ServiceTraffic::getErrorsPerSecond).sum());
    takenAt = now;
    costNanos = nanoTime.getAsLong() - now;
    return stats.build();
  }

  private NodeUsage machine(double seconds) {
    var before = machine;
    machine = counters.get();
    return NodeUsage.newBuilder()
        .setNanoCpus(rate(before.cpuNanos(), machine.cpuNanos(), seconds))
        .setMemoryBytes(machine.memoryBytes())
        .setReadBytesPerSecond(rate(before.readBytes(), machine.readBytes(), seconds))
        .setWrittenBytesPerSecond(rate(before.writtenBytes(), machine.writtenBytes(), seconds))
        .setReceivedBytesPerSecond(rate(before.receivedBytes(), machine.receivedBytes(), seconds))
        .setSentBytesPerSecond(rate(before.sentBytes(), machine.sentBytes(), seconds))
        .build();
  }

  /// Null unless the task has processes.
  static @Nullable TaskUsage usage(WorkerTask task, Meter meter) {
    if (task.state() != TaskState.TASK_STATE_RUNNING
        && task.state() != TaskState.TASK_STATE_STARTING) {
      return null;
    }
    try {
      return meter.read(task.id());
    } catch (IOException e) {
      // The task has just ended.
      return null;
    }
  }

  private static TaskStats task(String id, TaskUsage before, TaskUsage after, double seconds) {
    var stats = TaskStats.newBuilder();
    var from = before.links();
    var to = after.links();
    if (from != null && to != null) {
      stats
          .setReceivedBytesPerSecond(rate(from.receivedBytes(), to.receivedBytes(), seconds))
          .setSentBytesPerSecond(rate(from.sentBytes(), to.sentBytes(), seconds));
    }
    return stats
        .setTaskId(id)
        .setNanoCpus(rate(before.cpuTime().toNanos(), after.cpuTime().toNanos(), seconds))
        .setMemoryBytes(after.memoryBytes())
        .setReadBytesPerSecond(rate(before.readBytes(), after.readBytes(), seconds))
        .setWrittenBytesPerSecond(rate(before.writtenBytes(), after.writtenBytes(), seconds))
        .setProcesses(after.processes())
        .build();
  }

  /// A sum may decrease, because the counters of ended processes are gone.
  private static long rate(long before, long after, double seconds) {
    return (long) (Math.max(0, after - before) / seconds);
  }
}
