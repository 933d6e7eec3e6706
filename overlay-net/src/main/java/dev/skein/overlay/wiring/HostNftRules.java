package dev.skein.overlay.wiring;

import dev.skein.common.net.NumericAddress;
import dev.skein.host.net.Firewall;
import dev.skein.host.net.NftRule;
import dev.skein.overlay.table.NetworkTable;
import dev.skein.overlay.wiring.StaticNftTable.Chain;
import dev.skein.proto.v1.PublishMode;
import dev.skein.proto.v1.SandboxRecord;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/// The rules in the node's own namespace: the tasks' way out, their isolation, and who may send
/// VXLAN. Nodes that share a namespace have the same rules for uplinks. Pure.
final class HostNftRules {

  private static final String UPLINKS = "\"" + Uplinks.PREFIX + "*\"";

  /// The routing mesh's link, which takes packets only from members.
  static final String MESH_TUNNEL = "skmesh";

  private static final String INTERNAL_STAYS_IN =
      "iifgroup " + Uplinks.INTERNAL + " ct direction original drop";

  /// The answers of tasks pass the host's firewall, which judges all else that they send to it.
  private static final Chain ADMITTED =
      new Chain(
          "filter hook input priority -150",
          List.of(
              "iifname %s ct state established,related meta mark set %d"
                  .formatted(UPLINKS, Firewall.ADMITTED)));

  private HostNftRules() {}

  /// The rules of a node with one task, for a trial.
  static Map<String, Chain> sample() {
    var own = InetAddress.ofLiteral("192.0.2.1");
    var task = SandboxRecord.newBuilder();
    task.addLinksBuilder().getNetworkBuilder().setVni(4097);
    task.addPortsBuilder().setPublishedPort(20_000).setHostAddr("127.0.0.1");
    return of(Underlay.of("trial", own, own, true), NetworkTable.EMPTY, List.of(task.build()));
  }

  static Map<String, Chain> of(Underlay node, NetworkTable table, List<SandboxRecord> sandboxes) {
    return Map.of(
        "guard", new Chain("filter hook prerouting priority -300", guard(node, table, sandboxes)),
        "admitted", ADMITTED,
        "input", new Chain("filter hook input priority 0", input(node, table, sandboxes)),
        "forward", new Chain("filter hook forward priority 0", forward(table)),
        "postrouting", new Chain("nat hook postrouting priority 110", masquerade()));
  }

  /// A task sends from its own address only, and never to the node's loopback (CVE-2020-8558).
  /// Behind a published port with an address, the node's own port for the task is for the mesh
  /// alone. [TaskFirewallRules] rejects the node's own tasks there, so that they don't hang.
  private static List<String> guard(
      Underlay node, NetworkTable table, List<SandboxRecord> sandboxes) {
    var rules = new ArrayList<String>();
    rules.add("iifname " + UPLINKS + " ip daddr 127.0.0.0/8 drop");
    rules.add("iifname " + UPLINKS + " fib saddr . iif oif missing drop");
    var confined =
        sandboxes.stream()
            .flatMap(sandbox -> sandbox.getPortsList().stream())
            .filter(port ->
                !port.getHostAddr().isEmpty()
                    && port.getPublishMode() != PublishMode.PUBLISH_MODE_HOST)
            .map(port -> NftRule.number(port.getProtocol()) + " . " + port.getPublishedPort())
            .sorted()
            .toList();
    if (!confined.isEmpty()) {
      var peers =
          table.peers().values().stream()
              .flatMap(peer -> Stream.of(peer.getAddr(), peer.getAdvertiseAddr()))
              .flatMap(text -> NumericAddress.parse(text).stream())
              .filter(Inet4Address.class::isInstance);
      var members =
          Stream.concat(Stream.of(node.address()), peers).map(InetAddress::getHostAddress);
      rules.add(
          "ip daddr %s meta l4proto . th dport %s iifname != { lo, %s } iifname != %s ip saddr != %s drop"
              .formatted(
                  node.address().getHostAddress(),
                  IpArguments.set(confined.stream()),
                  MESH_TUNNEL,
                  UPLINKS,
                  IpArguments.set(members)));
    }
    return rules;
  }

  /// Matches our VXLAN ids only, because other programs may use the port too.
  private static List<String> input(
      Underlay node, NetworkTable table, List<SandboxRecord> sandboxes) {
    var vnis =
        sandboxes.stream()
            .flatMap(sandbox -> sandbox.getLinksList().stream())
            .map(link -> Underlay.vni(link.getNetwork(), node.dataAddress()))
            .sorted()
            .toList();
    var vxlan = "udp dport " + table.port();
    var rules = new ArrayList<>(List.of(INTERNAL_STAYS_IN));
    for (var sandbox : sandboxes) {
      for (var relay : MigrationTunnel.of(sandbox.getGuest())) {
        var match = "%s @th,96,24 %d".formatted(vxlan, relay.vni());
        var peer = relay.peer();
        rules.add(
            "%s %s saddr %s accept"
                .formatted(match, IpArguments.family(peer), peer.getHostAddress()));
        rules.add(match + " drop");
      }
    }
    if (vnis.isEmpty()) {
      return rules;
    }
    var family = IpArguments.family(node.dataAddress());
    var members =
        Stream.concat(
                Stream.of(node.dataAddress()),
                table.peers().values().stream()
                    .flatMap(peer -> NumericAddress.parse(peer.getAddr()).stream()))
            .filter(address -> IpArguments.family(address).equals(family))
            .map(InetAddress::getHostAddress);
    rules.add("%s %s saddr %s accept".formatted(vxlan, family, IpArguments.set(members)));
    rules.add("%s @th,96,24 %s drop".formatted(vxlan, IpArguments.set(vnis.stream())));
    return rules;
  }

  private static List<String> forward(NetworkTable table) {
    return List.of(
        // Behind the node's address a task would pass as a member.
        "iifname " + UPLINKS + " udp dport " + table.port() + " drop",
        INTERNAL_STAYS_IN,
        "ct state established,related accept",
        "ct status dnat accept",
        "iifgroup %1$d oifgroup %1$d accept".formatted(Uplinks.BRIDGED),
        "oifname " + UPLINKS + " drop",
        "iifname " + UPLINKS + " ct state invalid drop");
  }

  private static List<String> masquerade() {
    return List.of(
        "iifname %1$s oifname != %1$s masquerade".formatted(UPLINKS),
        // A task could not answer loopback or itself. All other clients keep their address.
        "oifname %s ct status dnat ip saddr { 127.0.0.0/8, %s } masquerade"
            .formatted(UPLINKS, Uplinks.RANGE));
  }
}
