package dev.skein.node.monitor;

import dev.skein.host.jvm.HeapUse;
import dev.skein.host.process.ProcFs;
import dev.skein.metrics.Metrics;
import java.nio.file.Path;

/// Reports the daemon's own process from `/proc`, which spares it the classes of JMX. Stateless.
public final class ProcessMetrics {
  private ProcessMetrics() {}

  /// Reports under Prometheus' standard names; leaves out what the kernel doesn't tell.
  public static void report(Metrics metrics, int openFilesMax) {
    var process = ProcessHandle.current().info();
    process
        .startInstant()
        .ifPresent(
            at ->
                metrics.gauge(
                    "process_start_time_seconds", "When the daemon started.", at.getEpochSecond()));
    process
        .totalCpuDuration()
        .ifPresent(
            time ->
                metrics.counter(
                    "process_cpu_seconds_total",
                    "Processor time of the daemon.",
                    time.toMillis() / 1e3));
    for (var line : ProcFs.table("self/status")) {
      if (line.startsWith("VmRSS:")) {
        metrics.gauge(
            "process_resident_memory_bytes",
            "Resident memory of the daemon.",
            Long.parseLong(line.replaceAll("\\D", "")) << 10);
      }
    }
    var open = Path.of("/proc/self/fd").toFile().list();
    if (open != null) {
      metrics.gauge("process_open_fds", "Open files of the daemon.", open.length);
    }
    metrics.gauge("process_max_fds", "Limit of open files.", openFilesMax);
    metrics.gauge(
        "jvm_memory_used_bytes",
        "Memory in use, garbage included.",
        HeapUse.now().usedBytes(),
        "area",
        "heap");
    metrics.gauge(
        "jvm_memory_max_bytes",
        "Limit of memory.",
        Runtime.getRuntime().maxMemory(),
        "area",
        "heap");
  }
}
