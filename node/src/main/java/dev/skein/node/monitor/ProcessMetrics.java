package dev.skein.node.monitor;

import dev.skein.host.jvm.HeapUse;
import dev.skein.host.process.MemoryUse;
import dev.skein.metrics.Metrics;
import java.nio.file.Path;

/// Reports the daemon's own process from `/proc`, which spares it the classes of JMX. Stateless.
public final class ProcessMetrics {
  private ProcessMetrics() {}

  /// Reports under Prometheus' standard names, where it has one.
  public static void report(Metrics metrics, int openFilesMax) {
    var process = ProcessHandle.current().info();
    process
        .startInstant()
        .ifPresent(at ->
            metrics.gauge(
                "process_start_time_seconds", "When the daemon started.", at.getEpochSecond()));
    process
        .totalCpuDuration()
        .ifPresent(time ->
            metrics.counter(
                "process_cpu_seconds_total",
                "CPU time used by the daemon.",
                time.toMillis() / 1e3));
    var memory = MemoryUse.SELF;
    metrics.gauge(
        "process_resident_memory_bytes", "Resident memory of the daemon.", memory.residentBytes());
    metrics.gauge(
        "process_anonymous_memory_bytes",
        "Anonymous (not file-backed) memory of the daemon.",
        memory.anonymousBytes());
    metrics.gauge(
        "process_proportional_memory_bytes",
        "Proportional set size of the daemon.",
        memory.proportionalBytes());
    var open = Path.of("/proc/self/fd").toFile().list();
    if (open != null) {
      metrics.gauge("process_open_fds", "Open file descriptors.", open.length);
    }
    metrics.gauge("process_max_fds", "File descriptor limit.", openFilesMax);
    metrics.gauge(
        "jvm_memory_used_bytes",
        "JVM memory in use, including uncollected garbage.",
        HeapUse.now().usedBytes(),
        "area",
        "heap");
    metrics.gauge(
        "jvm_memory_max_bytes",
        "JVM memory limit.",
        Runtime.getRuntime().maxMemory(),
        "area",
        "heap");
  }
}
