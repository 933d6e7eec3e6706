package dev.skein.overlay.wiring;

import dev.skein.common.net.Cidr;
import dev.skein.host.net.Namespace;
import dev.skein.host.net.Netlink;
import dev.skein.model.network.Networks;
import dev.skein.overlay.table.NetworkTable;
import dev.skein.overlay.table.Overlay;
import dev.skein.proto.v1.Guest.Stage;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.SandboxRecord.Link;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// One network's part of the [SwitchNamespace]: a bridge, its VXLAN link and a port for each local
/// task. Not thread-safe.
final class NetworkSegment {

  /// The state of a link that is down or was not set up to the end.
  static final String DOWN = "down";

  private final Underlay node;
  private final Namespace namespace;
  private final Network network;
  private final Map<String, String> links;
  private final int vni;
  private final String bridge;
  private final String tunnel;
  private @Nullable Overlay followed;

  /// 0 when unknown. Finding it lists all links of the host.
  private int mtu;

  /// Null when only the kernel knows.
  private @Nullable ForwardingEntries entries;

  /// @param links the switch's links by name: [#DOWN], or else the name of their bridge, if any
  NetworkSegment(Underlay node, Namespace namespace, Network network, Map<String, String> links) {
    this.node = node;
    this.namespace = namespace;
    this.network = network;
    this.links = links;
    vni = Underlay.vni(network, node.dataAddress());
    var id = IpArguments.name(network.getId());
    bridge = "br-" + id.substring(0, Math.min(id.length(), 12));
    tunnel = "vx-" + IpArguments.digest(id + node.dataAddress().getHostAddress());
  }

  String bridge() {
    return bridge;
  }

  /// The name changes with the node's address, and so the link is made anew.
  String tunnel() {
    return tunnel;
  }

  static String port(NetworkSandbox sandbox, Link link) {
    return "ve-"
        + IpArguments.digest(sandbox.id() + link.getNetwork().getId() + link.getAddressesList());
  }

  /// Makes the bridge, and leads it to the other nodes while the table has the network.
  void follow(NetworkTable table) throws IOException {
    if (!links.containsKey(bridge())) {
      namespace.ip(
          List.of("link add %s type bridge forward_delay 0 mcast_snooping 0".formatted(bridge())));
    }
    raise(bridge(), "");
    var overlay = table.networks().get(network.getId());
    if (overlay == null) {
      return;
    }
    if (!links.containsKey(tunnel())) {
      addTunnel(table.port());
      entries = ForwardingEntries.NONE;
      followed = null;
    }
    raise(tunnel(), bridge());
    if (!overlay.equals(followed)) {
      var before = entries == null ? ForwardingEntries.found(namespace, tunnel(), vni) : entries;
      var wanted = ForwardingEntries.wanted(node, overlay, tunnel());
      entries = null;
      wanted.replace(namespace, before);
      entries = wanted;
      followed = overlay;
    }
  }

  /// A VXLAN link sends and receives in the namespace that made it. An encrypted network's is made
  /// in the switch, whose only route is WireGuard: it can neither send nor receive plaintext.
  private void addTunnel(int port) throws IOException {
    var encrypted = Networks.isEncrypted(network.getSpec());
    var local = encrypted ? WireGuard.inside(node.dataAddress()) : node.tunnelAddress();
    var command =
        "link add %s mtu %d netns %s type vxlan id %d dstport %d local %s nolearning proxy"
            .formatted(tunnel(), mtu(), namespace.file(), vni, port, local);
    try {
      (encrypted ? namespace : node.host()).ip(List.of(command));
    } catch (IOException e) {
      throw new IOException(
          ("VXLAN id %d on UDP port %d: %s. Docker's swarm or another node of this machine may use"
                  + " them: see \"swarm init --data-path-port\" and \"dev up --isolated\"")
              .formatted(vni, port, e.getMessage()),
          e);
    }
  }

  /// Makes or completes a task's link. The switch's end comes up last, so it stands for both. The
  /// port of an arriving guest stays out of the bridge.
  void plug(NetworkSandbox sandbox, Link link) throws IOException {
    var port = port(sandbox, link);
    var arriving = sandbox.stage() == Stage.STAGE_ARRIVING;
    var master = arriving ? "" : bridge();
    if (master.equals(links.get(port))) {
      return;
    }
    var inner = link.getName();
    try (var task = new Netlink(sandbox.namespace())) {
      if (!links.containsKey(port)) {
        var mac =
            link.getMacAddress().isEmpty()
                ? Networks.mac(link.getAddresses(0))
                : link.getMacAddress();
        task.addVeth(inner, mac, mtu(), port, namespace);
        links.put(port, DOWN);
      }
      if (link.getAddressesList().stream().noneMatch(address -> address.contains(":"))) {
        sandbox.namespace().disableIpv6(inner);
      }
      task.raise(inner);
      for (var address : link.getAddressesList()) {
        task.address(inner, IpArguments.address(address), Cidr.parse(address).prefixLength());
      }
      var own = link.getAddressesList().stream().map(Cidr::parse).toList();
      for (var config : network.getSubnetsList()) {
        var subnet = Cidr.parse(config.getSubnet());
        if (!own.contains(subnet)) {
          task.route(inner, IpArguments.address(subnet.toString()), subnet.prefixLength(), null);
        }
      }
    }
    if (arriving && links.containsKey(tunnel())) {
      // A late frame from the guest's source would lead its address away from its port.
      namespace.bridge(List.of("link set dev %s learning off".formatted(tunnel())));
    }
    raise(port, master);
  }

  /// Makes the next link look at the node's MTU.
  void forgetMtu() {
    mtu = 0;
  }

  private int mtu() throws IOException {
    if (mtu == 0 && Bridges.isBridge(network)) {
      var chosen = Networks.mtu(network.getSpec());
      mtu = chosen == 0 ? node.mtu() : chosen;
    } else if (mtu == 0) {
      mtu = node.mtu(network);
    }
    return mtu;
  }

  private void raise(String link, String master) throws IOException {
    if (!master.equals(links.get(link))) {
      links.put(link, DOWN);
      try (var netlink = new Netlink(namespace)) {
        if (!master.isEmpty()) {
          netlink.setMaster(link, master);
        }
        netlink.raise(link);
      }
      links.put(link, master);
    }
  }
}
