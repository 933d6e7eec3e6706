package dev.skein.overlay.wiring;

import dev.skein.host.net.Namespace;
import dev.skein.host.net.Netlink;
import dev.skein.host.net.NetworkChanges;
import dev.skein.model.network.Networks;
import dev.skein.overlay.table.NetworkTable;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.SandboxRecord.Link;
import java.io.IOException;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/// The namespace that holds a node's bridges. The host's firewall and routes never see their
/// frames, networks may have the same subnet, and all in it is ours. Not thread-safe.
final class SwitchNamespace {
  private static final Map<String, String> SETTINGS =
      Map.of(
          "net.bridge.bridge-nf-call-iptables", "0",
          "net.bridge.bridge-nf-call-ip6tables", "0",
          "net.ipv4.ip_forward", "0",
          "net.ipv4.conf.all.arp_ignore", "8",
          "net.ipv6.conf.default.addr_gen_mode", "1",
          "net.ipv6.conf.default.accept_ra", "0");

  private final Underlay node;
  private final Namespace namespace;
  private final WireGuard wireGuard;
  private final Map<String, String> links = new HashMap<>();
  private final Map<String, NetworkSegment> segments = new HashMap<>();
  private final NetworkChanges changes;
  private boolean known;

  SwitchNamespace(Underlay node, WireGuard wireGuard) {
    this.node = node;
    this.wireGuard = wireGuard;
    namespace = namespace(node);
    changes = new NetworkChanges(namespace, NetworkChanges.NEIGHBOURS | NetworkChanges.ROUTING);
  }

  static Namespace namespace(Underlay node) {
    return new Namespace(node.directory().resolve("switch"));
  }

  /// Makes the next step look at the kernel. Until then nothing here keeps the namespace alive.
  void forget() throws IOException {
    known = false;
    changes.close();
  }

  /// Works like [#forget], if the kernel may differ from what was made.
  void check() throws IOException {
    segments.values().forEach(NetworkSegment::forgetMtu);
    if (!known || !namespace.exists() || changes.any()) {
      forget();
    } else {
      namespace.sysctl(SETTINGS);
      wireGuard.check();
    }
  }

  private void look() throws IOException {
    if (known) {
      return;
    }
    links.clear();
    segments.clear();
    wireGuard.forget();
    Namespace.create(namespace.file()).sysctl(SETTINGS);
    // Listening begins before the listing, so no change falls between them.
    var _ = changes.any();
    for (var row : IpArguments.rows(namespace.run("ip", "-json", "link"))) {
      var up = IpArguments.text(row, "flags").contains("\"UP\"");
      links.put(
          IpArguments.text(row, "ifname"),
          up ? IpArguments.text(row, "master") : NetworkSegment.DOWN);
    }
    known = true;
  }

  private NetworkSegment segment(Network network) {
    return segments.computeIfAbsent(
        network.getId(), _ -> new NetworkSegment(node, namespace, network, links));
  }

  /// Connects a task to its networks, and those to the other nodes.
  void connect(NetworkSandbox sandbox, NetworkTable table) throws IOException {
    for (var link : switched(sandbox)) {
      look();
      if (Networks.isEncrypted(link.getNetwork().getSpec())) {
        wireGuard.follow(table);
      }
      var segment = segment(link.getNetwork());
      segment.follow(table);
      segment.plug(sandbox, link);
    }
  }

  /// Adds the ports of a guest that has arrived to their bridges. Thread-safe.
  static void activate(Underlay node, NetworkSandbox sandbox) throws IOException {
    if (!switched(sandbox).isEmpty()) {
      try (var netlink = new Netlink(namespace(node))) {
        for (var link : switched(sandbox)) {
          var segment = new NetworkSegment(node, namespace(node), link.getNetwork(), Map.of());
          netlink.setMaster(NetworkSegment.port(sandbox, link), segment.bridge());
        }
      }
    }
  }

  /// Notes that a task's ports have gone with its namespace.
  void unplugged(NetworkSandbox sandbox) {
    switched(sandbox).forEach(link -> links.remove(NetworkSegment.port(sandbox, link)));
  }

  private static List<Link> switched(NetworkSandbox sandbox) {
    return sandbox.record().getLinksList().stream().filter(link -> !LanLinks.isLan(link)).toList();
  }

  /// Removes the links that these tasks don't need, and the namespace with the last.
  void prune(Collection<NetworkSandbox> sandboxes, NetworkTable table) throws IOException {
    if (!namespace.exists()) {
      forget();
      return;
    }
    var wanted = wanted(sandboxes, table);
    NetworkSandbox.deleteLinks(
        namespace,
        namespace.links().stream()
            .filter(name -> !wanted.contains(name) && name.matches("(br|vx|ve|wg)-[\\w.-]+"))
            .toList());
    links.keySet().retainAll(wanted);
    if (!wanted.contains(wireGuard.link())) {
      wireGuard.forget();
    }
    if (wanted.isEmpty()) {
      forget();
      namespace.delete();
    }
  }

  private Set<String> wanted(Collection<NetworkSandbox> sandboxes, NetworkTable table) {
    var wanted = new HashSet<String>();
    for (var sandbox : sandboxes) {
      for (var link : switched(sandbox)) {
        var network = link.getNetwork();
        wanted.add(NetworkSegment.port(sandbox, link));
        wanted.add(segment(network).bridge());
        if (table.networks().containsKey(network.getId())) {
          wanted.add(segment(network).tunnel());
        }
        if (Networks.isEncrypted(network.getSpec())) {
          wanted.add(wireGuard.link());
        }
      }
    }
    return wanted;
  }
}
