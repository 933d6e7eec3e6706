package dev.skein.overlay.wiring;

import dev.skein.host.net.Firewall;
import dev.skein.host.net.IpForwarding;
import dev.skein.host.net.Ipv6Forwarding;
import dev.skein.host.net.NftChains;
import dev.skein.overlay.table.NetworkTable;
import java.io.IOException;
import java.util.List;
import java.util.function.Supplier;

/// Keeps the rules in the host's packet filter that a node's tasks need. Thread-safe, except for
/// [#repair].
final class HostFilter {
  private final Underlay node;
  private final Supplier<NetworkTable> table;
  private final SandboxTable sandboxes;
  private final NetworkErrors problems;
  private final StaticNftTable rules;
  private final NftChains ports;
  private final PortGuard guard;

  /// The state of the host's packet filter before the last repair that succeeded.
  private List<Object> repairedFilter = List.of();

  HostFilter(
      Underlay node, Supplier<NetworkTable> table, SandboxTable sandboxes, NetworkErrors problems) {
    this.node = node;
    this.table = table;
    this.sandboxes = sandboxes;
    this.problems = problems;
    rules = new StaticNftTable(node.host(), "skein_" + node.tag());
    ports = new NftChains(node.host(), "skein_" + node.tag() + "_ports");
    guard = new PortGuard(node, table);
  }

  PortGuard guard() {
    return guard;
  }

  /// One transaction serves all tasks that have waited for it.
  ///
  /// @param check whether to compare the rules with the kernel's
  void apply(boolean check) throws IOException {
    synchronized (rules) {
      if (sandboxes.isUnused()) {
        return;
      }
      var records = sandboxes.records();
      var open =
          sandboxes.values().stream()
              .map(task -> OpenPort.of(node, task.record().getPortsList(), guard.policy(task.id())))
              .flatMap(List::stream)
              .toList();
      problems.attempt("firewall's refusals", () -> guard.set(PortGuard.Kind.TASKS, open));
      ports.apply(PortNftRules.of(node, records));
      var chains = HostNftRules.of(node, table.get(), records);
      if (check) {
        ports.repair();
      }
      rules.apply(chains, check);
    }
  }

  /// Restores the rules if the packet filter has changed since the last repair.
  ///
  /// @param forwards whether a task has an uplink
  /// @param forwardsIpv6 whether one has IPv6
  void repair(boolean forwards, boolean forwardsIpv6) {
    var now = List.of(Firewall.version(node.host()), forwards, forwardsIpv6);
    if (!now.equals(repairedFilter)) {
      var done = problems.attempt("host rules", () -> apply(true));
      done &= problems.attempt("firewall", () -> Firewall.openTasks(node.host()));
      done &= !forwards || problems.attempt("forwarding", () -> IpForwarding.repair(node.host()));
      done &=
          problems.attempt(
              "forwarding of IPv6",
              () -> {
                if (forwardsIpv6) {
                  Ipv6Forwarding.require(node.host());
                }
                Ipv6Forwarding.repair(node.host());
              });
      repairedFilter = done ? now : List.of();
    }
  }

  void deleteRules() throws IOException {
    synchronized (rules) {
      ports.delete();
      rules.delete();
      guard.set(PortGuard.Kind.TASKS, List.of());
      TaskTrafficProbe.trap(node).deleteIfPresent();
    }
  }

  /// The rules stay in the kernel.
  void close() {
    synchronized (rules) {
      problems.attempt("host rules", ports::close);
    }
  }
}
