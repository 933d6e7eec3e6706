package dev.skein.overlay.wiring;

import dev.skein.model.Cidr;
import dev.skein.model.Networks;
import dev.skein.overlay.kernel.Namespace;
import dev.skein.overlay.table.NetworkTable;
import dev.skein.overlay.table.Overlay;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.SandboxRecord.Link;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// One network's part of the [Switch]: a bridge, its VXLAN link and a port for each local task. Not
/// thread-safe.
final class Segment {

  /// The state of a link that is down or was not set up to the end.
  static final String DOWN = "down";

  private final Underlay node;
  private final Namespace namespace;
  private final Network network;
  private final Map<String, String> links;
  private final int vni;
  private @Nullable Overlay followed;

  /// Null when only the kernel knows.
  private @Nullable Forwarding entries;

  /// @param links the switch's links by name: [#DOWN], or else the name of their bridge, if any
  Segment(Underlay node, Namespace namespace, Network network, Map<String, String> links) {
    this.node = node;
    this.namespace = namespace;
    this.network = network;
    this.links = links;
    vni = Underlay.vni(network, node.dataAddress());
  }

  String bridge() {
    var id = Words.name(network.getId());
    return "br-" + id.substring(0, Math.min(id.length(), 12));
  }

  /// The name changes with the node's address, and so the link is made anew.
  String tunnel() {
    return "vx-" + Words.digest(network.getId() + node.dataAddress().getHostAddress());
  }

  static String port(Sandbox sandbox, Link link) {
    return "ve-" + Words.digest(sandbox.id() + link.getNetwork().getId() + link.getAddressesList());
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
      entries = Forwarding.NONE;
      followed = null;
    }
    raise(tunnel(), bridge());
    if (!overlay.equals(followed)) {
      var before = entries == null ? Forwarding.found(namespace, tunnel(), vni) : entries;
      var wanted = Forwarding.wanted(node, overlay, tunnel());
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
    var any = Words.family(node.dataAddress()).equals("ip") ? "0.0.0.0" : "::";
    var local = encrypted || node.ownsDataAddress() ? node.dataAddress().getHostAddress() : any;
    var command =
        "link add %s mtu %d netns %s type vxlan id %d dstport %d local %s nolearning proxy"
            .formatted(tunnel(), node.mtu(network), namespace.file(), vni, port, local);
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

  /// Makes or completes a task's link. The switch's end comes up last, so it stands for both.
  void plug(Sandbox sandbox, Link link) throws IOException {
    var port = port(sandbox, link);
    if (bridge().equals(links.get(port))) {
      return;
    }
    var inner = link.getName();
    if (!links.containsKey(port)) {
      namespace.ip(
          List.of(
              "link add %1$s mtu %2$d type veth peer name %3$s mtu %2$d address %4$s netns %5$s"
                  .formatted(
                      port,
                      node.mtu(network),
                      inner,
                      Words.mac(link.getAddresses(0)),
                      sandbox.namespace().file())));
      links.put(port, DOWN);
    }
    var commands = new ArrayList<>(List.of("link set %s up".formatted(inner)));
    for (var address : link.getAddressesList()) {
      var flags = address.contains(":") ? "nodad" : "broadcast +";
      commands.add(
          "address replace %s %s dev %s".formatted(Words.withPrefix(address), flags, inner));
    }
    var own = link.getAddressesList().stream().map(Cidr::parse).toList();
    network.getSubnetsList().stream()
        .map(config -> Cidr.parse(config.getSubnet()))
        .filter(subnet -> !own.contains(subnet))
        .forEach(subnet -> commands.add("route replace %s dev %s".formatted(subnet, inner)));
    sandbox.namespace().ip(commands);
    raise(port, bridge());
  }

  private void raise(String link, String master) throws IOException {
    if (!master.equals(links.get(link))) {
      links.put(link, DOWN);
      namespace.ip(
          List.of("link set %s %s up".formatted(link, master.isEmpty() ? "" : "master " + master)));
      links.put(link, master);
    }
  }
}
