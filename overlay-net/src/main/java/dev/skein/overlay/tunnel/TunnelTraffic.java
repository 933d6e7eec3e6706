package dev.skein.overlay.tunnel;

import static dev.skein.overlay.wiring.IpArguments.family;
import static dev.skein.overlay.wiring.IpArguments.set;

import dev.skein.host.net.NftRule;
import dev.skein.model.Ports;
import dev.skein.overlay.HostTaskNetwork;
import dev.skein.overlay.tunnel.TunnelRoutes.Rule;
import dev.skein.overlay.wiring.StaticNftTable.Chain;
import dev.skein.overlay.wiring.Uplinks;
import dev.skein.proto.v1.PortConfig;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/// Says which packets belong into the tunnel, once as routing rules and once as nftables rules that
/// drop them elsewhere. Either kind alone keeps plain text off the wire. Pure.
///
/// @param own this node's addresses
/// @param peers the other nodes' addresses
/// @param transferPort where this node sends blobs; 0 while it does not
/// @param carried further ports that nodes connect to
/// @param targets the ports from which tasks answer, before the translation
record TunnelTraffic(
    TunnelTable table,
    String link,
    List<InetAddress> own,
    List<InetAddress> peers,
    Tunnel.RpcPorts rpc,
    int transferPort,
    Set<Integer> carried,
    Set<Integer> targets) {

  /// Marks the answers to what came through the link, and numbers the table of the peers' routes.
  static final int INSIDE = 0x5300_3000;

  /// Marks WireGuard's own packets, and the answers to other programs' connections beside the link.
  static final int BESIDE = INSIDE + 1;

  /// The table of the probes, whose route has no peer's MTU.
  static final int PROBING = INSIDE + 2;

  /// The leader also probes hosts there.
  private static final int DEFAULT_TRANSFER_PORT = 7946;

  private static final String ASSIGNED =
      HostTaskNetwork.FIRST_PORT + "-" + HostTaskNetwork.LAST_PORT;
  private static final String MESH = "skmesh";
  private static final String TASKS = "\"" + Uplinks.PREFIX + "*\"";

  /// The headers of VXLAN, IP and TCP.
  private static final int MESH_BYTES = 90;

  /// The rules of one address family. They follow the mesh's, which have the priority 90.
  List<Rule> rules(boolean ipv4) {
    var inside = "lookup " + INSIDE;
    var skip = "goto 99";
    var rules = new ArrayList<Rule>();
    rules.add(new Rule(99, "", "nop"));
    rules.add(new Rule(91, "fwmark 0x%x".formatted(BESIDE), skip));
    rules.add(new Rule(91, "", "iif " + link + " " + inside));
    var probes = "dport %d ipproto 17 lookup %d".formatted(PathProbes.PORT, PROBING);
    rules.add(new Rule(92, "sport " + PathProbes.PORT, probes));
    rules.add(new Rule(93, "fwmark 0x%x".formatted(INSIDE), inside));
    if (!table.isOn()) {
      return rules;
    }
    rules.add(new Rule(94, "dport " + table.port(), "ipproto 17 " + skip));
    rpc.all().forEach(port -> rules.add(new Rule(95, "dport " + port, "ipproto 6 " + skip)));
    if (rpc.own() != 0) {
      rules.add(new Rule(95, "sport " + rpc.own(), "ipproto 6 " + skip));
    }
    // ICMP's errors quote packets. The kernel compares their type and code as it does a port.
    for (var types : ipv4 ? List.of("768-1535", "2816-3071") : List.of("256-1279")) {
      rules.add(new Rule(96, "dport " + types, "ipproto %d %s".formatted(ipv4 ? 1 : 58, inside)));
    }
    // Routing rules can't name the last port, so its packets are dropped.
    for (var port : ports().stream().filter(port -> !port.equals("65535")).toList()) {
      rules.add(new Rule(97, "dport " + port, inside));
      rules.add(new Rule(97, "sport " + port, inside));
    }
    // Without nftables, nothing would mark or translate these answers.
    for (var port : targets.stream().filter(port -> ipv4 && port < 0xffff).toList()) {
      rules.add(new Rule(98, "sport " + port, "from " + Uplinks.RANGE + " " + inside));
    }
    return rules;
  }

  private List<String> ports() {
    var single = new TreeSet<>(carried);
    single.addAll(
        List.of(
            table.dataPathPort(), table.dataPathPort() + 1, DEFAULT_TRANSFER_PORT, transferPort));
    rpc.all().forEach(port -> single.add(port + 1));
    single.removeIf(port -> port == 0 || HostTaskNetwork.isAssignable(port));
    return Stream.concat(Stream.of(ASSIGNED), single.stream().map(String::valueOf)).toList();
  }

  /// @param mtu the smallest to any peer; 0 if unknown
  Map<String, Chain> chains(int mtu) {
    var answer =
        "ct direction reply ct mark { %d, %d } meta mark set ct mark".formatted(INSIDE, BESIDE);
    var arriving =
        new ArrayList<>(
            List.of(
                "iifname %s ct direction original ct state new,established ct mark set %d"
                    .formatted(link, INSIDE),
                answer,
                "iifname " + trusted(link) + " accept"));
    var leaving = new ArrayList<>(List.of("oifname { lo, %s, %s } accept".formatted(link, MESH)));
    var ports = "meta l4proto { tcp, udp, sctp } th %s " + set(ports().stream()) + " drop";
    for (var family : table.isOn() ? List.of("ip", "ip6") : List.<String>of()) {
      var some = peers.stream().filter(peer -> family(peer).equals(family)).toList();
      if (!some.isEmpty()) {
        var nodes = set(some.stream().map(InetAddress::getHostAddress));
        arriving.add("%s saddr != %s accept".formatted(family, nodes));
        leaving.add("%s daddr != %s accept".formatted(family, nodes));
      } else {
        arriving.add(family + " version != 0 accept");
        leaving.add(family + " version != 0 accept");
      }
    }
    if (table.isOn()) {
      var rpcPorts = set(rpc.all().stream().sorted());
      var wireGuard = "udp dport %d accept".formatted(table.port());
      arriving.add("tcp flags & (syn | ack) == syn ct state new ct mark set " + BESIDE);
      arriving.addAll(List.of(wireGuard, "tcp sport %s accept".formatted(rpcPorts)));
      arriving.add("ct direction reply " + ports.formatted("sport"));
      leaving.add("meta mark vmap { %d : drop, %d : accept }".formatted(INSIDE, BESIDE));
      leaving.addAll(List.of(wireGuard, "tcp dport %s accept".formatted(rpcPorts)));
      leaving.add("tcp sport %d accept".formatted(rpc.own()));
      leaving.addAll(List.of(ports.formatted("dport"), ports.formatted("sport")));
    } else {
      // A connection keeps its mark from an earlier tunnel, and this one may not work yet.
      arriving.add("ct direction original ct mark %d ct mark set 0".formatted(INSIDE));
    }
    return Map.of(
        "listeners", closed(link, table.isOn() ? listeners() : List.of()),
        "arriving", new Chain("filter hook prerouting priority -150", arriving),
        "answers", new Chain("route hook output priority -150", List.of(answer)),
        "segments", new Chain("filter hook forward priority -140", segments(mtu)),
        "leaving", new Chain("filter hook postrouting priority 0", leaving),
        "sources", new Chain("nat hook postrouting priority 100", sources()));
  }

  private List<String> listeners() {
    var udp = Stream.of(table.dataPathPort(), table.dataPathPort() + 1, PathProbes.PORT);
    var tcp = Stream.of(transferPort, rpc.own() == 0 ? 0 : rpc.own() + 1).filter(port -> port != 0);
    return Stream.concat(udp.map(port -> "udp . " + port), tcp.map(port -> "tcp . " + port))
        .toList();
  }

  /// The mesh's link is wider than the tunnel, and TCP would cross it in fragments.
  private List<String> segments(int mtu) {
    var rule =
        "oifname " + MESH + " tcp flags syn tcp option maxseg size set " + (mtu - MESH_BYTES);
    return table.isOn() && mtu > 0 ? List.of(rule) : List.of();
  }

  /// Peers accept only this node's addresses, and masquerading might choose another.
  private List<String> sources() {
    return own.stream()
        .map(
            address ->
                "iifname %s oifname %s snat %s to %s"
                    .formatted(TASKS, link, family(address), address.getHostAddress()))
        .toList();
  }

  /// Closes the ports that this node has assigned to its tasks.
  static Map<String, Chain> taskChains(String link, List<PortConfig> assigned) {
    var ports =
        assigned.stream()
            .map(port -> NftRule.number(Ports.protocol(port)) + " . " + port.getPublishedPort());
    return Map.of("listeners", closed(link, ports.sorted().toList()));
  }

  /// Comes before any translation of the port.
  private static Chain closed(String link, List<String> ports) {
    var rule =
        "meta l4proto . th dport %s iifname != %s fib daddr type != unicast drop"
            .formatted(set(ports.stream()), trusted(link));
    return new Chain(
        "filter hook prerouting priority -310", ports.isEmpty() ? List.of() : List.of(rule));
  }

  private static String trusted(String link) {
    return set(Stream.of("lo", link, MESH, TASKS));
  }
}
