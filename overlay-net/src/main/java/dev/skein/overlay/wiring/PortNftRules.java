package dev.skein.overlay.wiring;

import static dev.skein.host.net.NftRule.ANY;

import dev.skein.host.net.NftBatch.Hook;
import dev.skein.host.net.NftChains.Chain;
import dev.skein.host.net.NftRule;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.PublishMode;
import dev.skein.proto.v1.SandboxRecord;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/// The rules that lead a node's ports to its tasks. Pure.
final class PortNftRules {

  /// The routing mesh, at -100, comes first.
  private static final int NAT_PRIORITY = -90;

  /// A neighbour can address our loopback, and the kernel would notice only after the translation.
  private static final Chain<?> FROM_OUTSIDE =
      Chain.fixed(
          Hook.prerouting("nat", NAT_PRIORITY), ANY.toThisHost().notToLoopback().goTo("ports"));

  private static final Chain<?> FROM_INSIDE =
      Chain.fixed(Hook.output("nat", NAT_PRIORITY), ANY.toThisHost().goTo("ports"));

  private PortNftRules() {}

  static Map<String, Chain<?>> of(Underlay node, List<SandboxRecord> sandboxes) {
    var all = new ArrayList<Port>();
    for (var sandbox : sandboxes) {
      sandbox.getPortsList().forEach(port -> all.add(new Port(node, port, sandbox.getUplink())));
    }
    var udp = all.stream().filter(port -> port.protocol() == NftRule.UDP).toList();
    return Map.of(
        "prerouting",
        FROM_OUTSIDE,
        "output",
        FROM_INSIDE,
        "ports",
        new Chain<>(null, all, ports -> ports.stream().map(Port::translation).toList()),
        "postrouting",
        ReturnPath.onNode(sandboxes),
        "zones_in",
        new Chain<>(Hook.prerouting("filter", -300), udp, PortNftRules::zones),
        "zones_out",
        new Chain<>(Hook.output("filter", -300), udp, PortNftRules::zones));
  }

  /// In a zone of its own a task also gets the flows that went to its predecessor.
  private static List<NftRule> zones(List<Port> ports) {
    return ports.stream().map(port -> port.match().zone(port.uplink)).toList();
  }

  private record Port(Underlay node, PortConfig config, int uplink) {
    int protocol() {
      return NftRule.number(config.getProtocol());
    }

    NftRule match() {
      var rule = ANY.protocol(protocol()).toPort(config.getPublishedPort());
      if (config.getPublishMode() != PublishMode.PUBLISH_MODE_HOST) {
        return rule.to(node.address());
      }
      if (!config.getHostAddr().isEmpty()) {
        return rule.to(IpArguments.address(config.getHostAddr()));
      }
      return node.everyAddress() ? rule.toThisHost() : rule.to(node.address());
    }

    NftRule translation() {
      return match().dnat(new InetSocketAddress(Uplinks.address(uplink), config.getTargetPort()));
    }
  }
}
