package dev.skein.worker.volume.lease;

import dev.skein.host.cgroup.ProcessContainment;
import dev.skein.host.net.Namespace;
import dev.skein.host.net.Nftables;
import dev.skein.host.process.ProcFs;
import dev.skein.host.process.ProcessStat;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Lets packets into and out of a task's network namespace only until a deadline. The kernel closes
/// the gate by itself, so it also holds when all processes of the host were paused. A task on the
/// host's network has no gate. Not thread-safe.
final class TrafficGate implements AutoCloseable {
  private final ProcessContainment containment;
  private final String taskId;

  /// The task's oldest process.
  private @Nullable ProcessStat main;

  private @Nullable Nftables kernel;
  private long applied;
  private List<GateTable> tables = List.of();

  TrafficGate(ProcessContainment containment, String taskId) {
    this.containment = containment;
    this.taskId = taskId;
  }

  /// Follows the deadline and the task's processes. After a failure, the next deadline tries again.
  void passUntil(long deadline) throws IOException {
    if (main != null && !ProcFs.alive(main.id())) {
      if (ProcFs.uptimeMillis() >= deadline) {
        // What a killed task has left in its sockets must not leave.
        return;
      }
      remove();
    }
    var process = main == null ? oldestProcess() : main;
    main = process;
    if (process == null
        || (kernel == null ? !ProcFs.hasOwnNetwork(process.pid()) : applied == deadline)) {
      return;
    }
    var namespace = new Namespace(Path.of("/proc/" + process.pid() + "/ns/net"));
    var open = kernel == null ? new Nftables(namespace) : kernel;
    kernel = open;
    applied = deadline;
    if (tables.isEmpty()) {
      tables = List.of(GateTable.IP, GateTable.ofLans(namespace));
    }
    for (var table : tables) {
      table.passUntil(open, namespace, deadline);
    }
  }

  private @Nullable ProcessStat oldestProcess() throws IOException {
    return containment.processes(taskId, null).stream()
        .flatMap(pid -> ProcFs.stat(pid).stream())
        .min(Comparator.comparingLong(ProcessStat::startTicks))
        .orElse(null);
  }

  /// Lets all packets pass. Other containers may share the namespace, and outlive the task.
  void remove() throws IOException {
    try (var _ = this) {
      if (kernel != null) {
        for (var table : tables) {
          table.remove(kernel);
        }
      }
    }
  }

  /// Leaves the gate in the kernel.
  @Override
  public void close() throws IOException {
    try (var _ = kernel) {
      kernel = null;
      main = null;
    }
  }
}
