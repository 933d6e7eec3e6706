package dev.skein.overlay.wiring;

import static dev.skein.host.net.NftRule.ANY;
import static dev.skein.host.net.NftRule.UDP;

import dev.skein.common.net.Cidr;
import dev.skein.common.net.NumericAddress;
import dev.skein.host.net.Netlink;
import dev.skein.host.net.NftBatch.Hook;
import dev.skein.host.net.NftChains.Chain;
import dev.skein.host.net.NftRule;
import dev.skein.proto.v1.SandboxRecord;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;

/// Sends a task's answers back through its uplink when the client of a published port has an
/// address in one of the task's subnets, or when a LAN has the task's default route. The task's
/// routes would send them another way.
final class ReturnPath {

  /// Marks those answers in the task's namespace, and numbers their routing table.
  static final int MARK = 0x5300_2000;

  /// After the translations that the task makes itself, at -100.
  private static final int NAT_PRIORITY = -90;

  private static final Cidr EVERYWHERE = Cidr.parse("0.0.0.0/0");

  /// An IPv4 subnet of one of the task's networks, and the task's address in that network.
  private record Subnet(Cidr range, InetAddress own) {}

  private ReturnPath() {}

  /// Adds the route that marked answers take. Does nothing without the uplink.
  static void route(NetworkSandbox sandbox) throws IOException {
    if (subnets(sandbox.record()).isEmpty() && !sandbox.record().hasGuest()) {
      return;
    }
    var link = Uplinks.innerName(sandbox.record());
    try (var task = new Netlink(sandbox.namespace())) {
      if (task.has(link)) {
        // A namespace inherits the node's filter, and the strict one (1) would drop these clients.
        sandbox.namespace().sysctl("net.ipv4.conf." + link + ".rp_filter", "2");
        task.routeMarked(MARK, link, IpArguments.address(Uplinks.GATEWAY));
      }
    }
  }

  /// The chains in the task's namespace; none if the task needs none, or has [GuestNftRules].
  static Map<String, Chain<?>> inTask(SandboxRecord task) {
    return subnets(task).isEmpty() || task.hasGuest()
        ? Map.of()
        : Map.of(
            "requests",
                new Chain<>(Hook.prerouting("nat", NAT_PRIORITY), task, ReturnPath::requests),
            "answers", new Chain<>(Hook.output("route", -150), task, ReturnPath::answers));
  }

  /// A UDP socket answers from the address that the task's routes choose. Only if the request went
  /// to that address does conntrack know the answer.
  private static List<NftRule> requests(SandboxRecord task) {
    var udp = ANY.to(uplink(task)).protocol(UDP);
    return subnets(task).stream()
        .map(subnet -> udp.from(subnet.range).dnat(new InetSocketAddress(subnet.own, 0)))
        .toList();
  }

  private static List<NftRule> answers(SandboxRecord task) {
    return subnets(task).stream()
        .map(subnet -> ANY.to(subnet.range).originallyTo(uplink(task)).mark(MARK))
        .toList();
  }

  /// The chain in the node's namespace. A task can't answer its own address or a broadcast address,
  /// so those clients get the node's. Before Linux 5.14 a subnet's first address is one too.
  static Chain<?> onNode(List<SandboxRecord> tasks) {
    return new Chain<>(
        Hook.postrouting("nat", 100),
        tasks.stream().filter(task -> task.getPortsCount() > 0).toList(),
        published -> published.stream().flatMap(task -> masquerade(task).stream()).toList());
  }

  private static List<NftRule> masquerade(SandboxRecord task) {
    var clients = new LinkedHashSet<InetAddress>();
    for (var subnet : subnets(task)) {
      if (subnet.range.contains(subnet.own)) {
        clients.addAll(List.of(subnet.own, subnet.range.network(), broadcast(subnet.range)));
      }
    }
    return clients.isEmpty()
        ? List.of()
        : List.of(ANY.to(uplink(task)).fromAny(clients).masquerade());
  }

  private static InetAddress broadcast(Cidr range) {
    var bytes = ByteBuffer.wrap(range.network().getAddress());
    return NumericAddress.of(
        bytes.putInt(0, bytes.getInt(0) | (-1 >>> range.prefixLength())).array());
  }

  /// None for a task without ports.
  private static List<Subnet> subnets(SandboxRecord task) {
    var subnets = new ArrayList<Subnet>();
    if (task.getPortsCount() > 0) {
      for (var link : task.getLinksList()) {
        if (link.getAddressesCount() == 0) {
          continue;
        }
        var own = IpArguments.address(link.getAddresses(0));
        link.getNetwork().getSubnetsList().stream()
            .map(config -> Cidr.parse(config.getSubnet()))
            .filter(Cidr::isIpv4)
            .forEach(range -> subnets.add(new Subnet(range, own)));
      }
      LanLinks.leading(task)
          .map(link -> new Subnet(EVERYWHERE, IpArguments.address(link.getAddresses(0))))
          .ifPresent(subnets::add);
    }
    return subnets;
  }

  private static InetAddress uplink(SandboxRecord task) {
    return IpArguments.address(Uplinks.address(task.getUplink()));
  }
}
