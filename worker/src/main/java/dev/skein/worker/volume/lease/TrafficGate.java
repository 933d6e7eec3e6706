package dev.skein.worker.volume.lease;

import dev.skein.host.cgroup.ProcessContainment;
import dev.skein.host.net.Namespace;
import dev.skein.host.net.NftBatch;
import dev.skein.host.net.Nftables;
import dev.skein.host.process.ProcFs;
import dev.skein.host.process.ProcessStat;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import org.jspecify.annotations.Nullable;

/// Lets packets into and out of a task's network namespace only until a deadline. The kernel closes
/// the gate by itself, so it also holds when all processes of the host were paused. A task on the
/// host's network has no gate. Not thread-safe.
final class TrafficGate implements AutoCloseable {
  static final String TABLE = "skein_lease";
  static final String SET = "open";
  private static final byte[] IPV4 = {2};
  private static final byte[] IPV6 = {10};

  /// The kernel rounds a timeout down to its ticks, and takes 0 as no timeout.
  static final long TIMEOUT_MILLIS_MIN = 20;

  /// A VM's packets pass both hooks on their way through the namespace.
  private static final String CLOSED =
      """
      add table inet %1$s
      delete table inet %1$s
      table inet %1$s {
        set %2$s { type nf_proto; flags timeout; }
        chain arriving {
          type filter hook prerouting priority -500; iif != lo meta nfproto != @%2$s drop
        }
        chain leaving {
          type filter hook postrouting priority -500; oif != lo meta nfproto != @%2$s drop
        }
      }
      """
          .formatted(TABLE, SET);

  private final ProcessContainment containment;
  private final String taskId;

  /// The task's oldest process.
  private @Nullable ProcessStat main;

  private @Nullable Nftables kernel;
  private long applied;
  private final LanGate lan = new LanGate();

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
    try {
      open.commit(renewal(deadline));
    } catch (IOException e) {
      // The table is new, or the task has flushed its rules.
      namespace.nft(CLOSED + opening(deadline - ProcFs.uptimeMillis()));
      // The start of nft has taken some of that time.
      open.commit(renewal(deadline));
    }
    lan.passUntil(open, namespace, deadline);
  }

  private @Nullable ProcessStat oldestProcess() throws IOException {
    return containment.processes(taskId, null).stream()
        .flatMap(pid -> ProcFs.stat(pid).stream())
        .min(Comparator.comparingLong(ProcessStat::startTicks))
        .orElse(null);
  }

  private static String opening(long millis) {
    return millis < TIMEOUT_MILLIS_MIN
        ? ""
        : "add element inet %s %s { ipv4 timeout %3$sms, ipv6 timeout %3$sms }"
            .formatted(TABLE, SET, millis);
  }

  private static NftBatch renewal(long deadline) throws IOException {
    var batch = new NftBatch(NftBatch.INET, TABLE).flushSet(SET);
    var left = Duration.ofMillis(deadline - ProcFs.uptimeMillis());
    return left.toMillis() < TIMEOUT_MILLIS_MIN
        ? batch
        : batch.addElement(SET, IPV4, left).addElement(SET, IPV6, left);
  }

  /// Lets all packets pass. Other containers may share the namespace, and outlive the task.
  void remove() throws IOException {
    try (var _ = this) {
      if (kernel != null) {
        kernel.commit(new NftBatch(NftBatch.INET, TABLE).addTable().deleteTable());
        lan.remove(kernel);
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
