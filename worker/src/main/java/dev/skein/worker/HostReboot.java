package dev.skein.worker;

import dev.skein.host.process.ProcFs;
import dev.skein.host.process.Programs;
import dev.skein.proto.v1.NodeBoot;
import dev.skein.proto.v1.RebootOrder;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Reboots this machine at the leader's order. Thread-safe.
final class HostReboot {
  private static final Logger LOG = LoggerFactory.getLogger(HostReboot.class);

  private final List<String> command;
  private final Runnable changed;
  private volatile NodeBoot boot;
  private String followed = "";

  /// @param changed is called when [#describe] has news
  HostReboot(NodeBoot boot, List<String> command, Runnable changed) {
    this.boot = boot;
    this.command = command;
    this.changed = changed;
  }

  static HostReboot ofThisMachine(Runnable changed) throws IOException {
    var self = ProcessHandle.current();
    var parent = self.parent().map(ProcessHandle::pid).orElse(0L);
    var refusal = refusal(System.getProperty("user.name", ""), self.pid(), parent, System.getenv());
    var boot = NodeBoot.newBuilder().setId(ProcFs.bootId()).setRefusal(refusal).build();
    return new HostReboot(boot, List.of("systemctl", "reboot"), changed);
  }

  /// Returns why a daemon must not reboot its machine, or "". Only the main process of a system
  /// service may: any other daemon would not return, and may share a laptop with its user.
  static String refusal(String user, long pid, long parent, Map<String, String> environment) {
    if (parent != 1 || !Long.toString(pid).equals(environment.get("SYSTEMD_EXEC_PID"))) {
      return "its daemon is not a system service of systemd; nodes of 'skein dev' never reboot";
    }
    return user.equals("root") ? "" : "its daemon does not run as root";
  }

  NodeBoot describe() {
    return boot;
  }

  /// Returns at once. Follows an order only once, and only in the boot that it names.
  synchronized void follow(RebootOrder order) {
    if (boot.getRefusal().isEmpty()
        && order.getBootId().equals(boot.getId())
        && !order.getId().equals(followed)) {
      followed = order.getId();
      Thread.ofVirtual().name("reboot").start(() -> reboot(order));
    }
  }

  private void reboot(RebootOrder order) {
    LOG.info("the leader has ordered a reboot of this machine");
    try {
      Programs.output(command);
    } catch (IOException e) {
      LOG.warn("the reboot has failed: {}", e.getMessage());
      var failure = String.valueOf(e.getMessage());
      boot = boot.toBuilder().setFailedRebootId(order.getId()).setFailure(failure).build();
      changed.run();
    }
  }
}
