package dev.skein.overlay.tunnel;

import static dev.skein.overlay.wiring.IpArguments.family;
import static dev.skein.overlay.wiring.IpArguments.set;

import dev.skein.host.net.Firewall;
import dev.skein.host.net.NftRule;
import dev.skein.model.network.Ports;
import dev.skein.overlay.HostTaskNetwork;
import dev.skein.overlay.wiring.StaticNftTable.Chain;
import dev.skein.overlay.wiring.Uplinks;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.PublishMode;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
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
/// @param peers the other nodes' addresses, and all others at which a proxy reaches a replica
/// @param transferPort where this node sends blobs; 0 while it does not
/// @param dialled the ports from which this node gets blobs
/// @param replicas where proxies connect to
/// @param targets the ports from which tasks answer, before the translation
record TunnelTraffic(
    TunnelTable table,
    String link,
    List<InetAddress> own,
    List<InetAddress> peers,
    Tunnel.RpcPorts rpc,
    int transferPort,
    Set<Integer> dialled,
    Set<InetSocketAddress> replicas,
    Set<Integer> targets) {

  /// Marks the answers to what came through the link, and numbers the table of the peers' routes.
  static final int INSIDE = 0x5300_3000;

  /// Marks WireGuard's own packets, and the answers to other programs' connections beside the link.
  static final int BESIDE = INSIDE + 1;

  /// The table of the probes, whose route has no peer's MTU.
  static final int PROBING = INSIDE + 2;

  /// The leader also probes hosts there.
  private static final int DEFAULT_TRANSFER_PORT = 7946;

  /// No routing rule can name it.
  private static final int LAST_PORT = 0xffff;

  private static final String ASSIGNED =
      HostTaskNetwork.FIRST_PORT + "-" + HostTaskNetwork.LAST_PORT;
  private static final String MESH = "skmesh";
  private static final String TASKS = "\"" + Uplinks.PREFIX + "*\"";

  /// The headers of VXLAN, IP and TCP.
  private static final int MESH_BYTES = 90;

  /// A routing rule.
  ///
  /// @param key its selectors `to`, `fwmark`, `ipproto`, `sport` and `dport`, in the order in which
  ///   `ip` lists them
  record Rule(int priority, String key, String rest) {}

  /// The rules of one address family. They follow the mesh's, which have the priority 90.
  List<Rule> rules(boolean ipv4) {
    var inside = "lookup " + INSIDE;
    var skip = "goto 99";
    var rules = new ArrayList<Rule>();
    rules.add(new Rule(99, "", "nop"));
    rules.add(new Rule(91, "fwmark 0x%x".formatted(BESIDE), skip));
    rules.add(new Rule(91, "", "iif " + link + " " + inside));
    var probes = "ipproto 17 sport %1$d dport %1$d".formatted(PathProbes.PORT);
    rules.add(new Rule(92, probes, "lookup " + PROBING));
    rules.add(new Rule(93, "fwmark 0x%x".formatted(INSIDE), inside));
    if (!table.isOn()) {
      return rules;
    }
    // Without nftables, nothing would mark or translate these answers.
    for (var port : targets.stream().filter(port -> ipv4 && port < LAST_PORT).toList()) {
      rules.add(new Rule(93, "sport " + port, "from " + Uplinks.RANGE + " " + inside));
    }
    rules.add(new Rule(94, "ipproto 17 dport " + table.port(), skip));
    for (var replica : atRpcPorts()) {
      if (replica.getAddress() instanceof Inet4Address == ipv4) {
        var match = "to %s ipproto 6 dport %d".formatted(host(replica), replica.getPort());
        rules.add(new Rule(94, match, inside));
      }
    }
    rpc.all().forEach(port -> rules.add(new Rule(95, "ipproto 6 dport " + port, skip)));
    if (rpc.own() != 0) {
      rules.add(new Rule(95, "ipproto 6 sport " + rpc.own(), skip));
    }
    // ICMP's errors quote packets. The kernel compares their type and code as it does a port.
    for (var types : ipv4 ? List.of("768-1535", "2816-3071") : List.of("256-1279")) {
      rules.add(new Rule(96, "ipproto %d dport %s".formatted(ipv4 ? 1 : 58, types), inside));
    }
    var ports = new ArrayList<>(ports());
    if (ports.remove(String.valueOf(LAST_PORT))) {
      // It is what remains when all others are skipped. A new connection has no source yet.
      var others = "port 1-" + (LAST_PORT - 1);
      rules.add(new Rule(97, "s" + others + " d" + others, skip));
      if (ipv4) {
        rules.add(new Rule(97, "d" + others, "from 0.0.0.0/32 " + skip));
      }
      Stream.of(6, 17, 132).forEach(kind -> rules.add(new Rule(98, "ipproto " + kind, inside)));
    }
    for (var port : ports) {
      rules.add(new Rule(96, "dport " + port, inside));
      rules.add(new Rule(96, "sport " + port, inside));
    }
    return rules;
  }

  /// A replica on a worker can have the port that managers have for RPC.
  private List<InetSocketAddress> atRpcPorts() {
    return replicas.stream()
        .filter(replica -> rpc.all().contains(replica.getPort()))
        .filter(
            replica -> peers.contains(replica.getAddress()) && !rpc.managers().contains(replica))
        .toList();
  }

  private static String host(InetSocketAddress replica) {
    return replica.getAddress().getHostAddress();
  }

  private List<String> ports() {
    var single = new TreeSet<>(dialled);
    replicas.forEach(replica -> single.add(replica.getPort()));
    single.addAll(
        List.of(
            table.dataPathPort(), table.dataPathPort() + 1, DEFAULT_TRANSFER_PORT, transferPort));
    rpc.all().forEach(port -> single.add(port + 1));
    single.removeIf(port -> port == 0 || HostTaskNetwork.isAssignable(port));
    return Stream.concat(Stream.of(ASSIGNED), single.stream().map(String::valueOf)).toList();
  }

  /// @param mtu the smallest to any peer; 0 if unknown
  /// @param unguarded whether the host's firewall accepts everything from the link
  /// @param formerPeers are clients like any other, but the routing rules still stop some answers
  Map<String, Chain> chains(int mtu, boolean unguarded, List<InetAddress> formerPeers) {
    var markBeside = "tcp flags & (syn | ack) == syn ct state new ct mark set " + BESIDE;
    var answer =
        "ct direction reply ct mark { %d, %d } meta mark set ct mark".formatted(INSIDE, BESIDE);
    var arriving =
        new ArrayList<>(
            List.of(
                "iifname %s ct direction original ct state new,established ct mark set %d"
                    .formatted(link, INSIDE),
                answer,
                "iifname " + trusted(link) + " accept",
                "iifname " + TASKS + " accept"));
    var leaving = new ArrayList<>(List.of("oifname { lo, %s, %s } accept".formatted(link, MESH)));
    // Somebody may have deleted the routing rules.
    leaving.add("udp sport %1$d udp dport %1$d drop".formatted(PathProbes.PORT));
    var ports = "meta l4proto { tcp, udp, sctp } th %s " + set(ports().stream()) + " drop";
    for (var peer : formerPeers) {
      arriving.add("%s saddr %s %s".formatted(family(peer), peer.getHostAddress(), markBeside));
    }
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
      arriving.add(markBeside);
      arriving.addAll(List.of(wireGuard, "tcp sport %s accept".formatted(rpcPorts)));
      arriving.add("ct direction reply " + ports.formatted("sport"));
      leaving.add("meta mark vmap { %d : drop, %d : accept }".formatted(INSIDE, BESIDE));
      for (var replica : atRpcPorts()) {
        leaving.add(
            "%s daddr %s tcp dport %d drop"
                .formatted(family(replica.getAddress()), host(replica), replica.getPort()));
      }
      leaving.addAll(List.of(wireGuard, "tcp dport %s accept".formatted(rpcPorts)));
      leaving.add("tcp sport %d accept".formatted(rpc.own()));
      leaving.addAll(List.of(ports.formatted("dport"), ports.formatted("sport")));
    } else {
      // A connection keeps its mark from an earlier tunnel, and this one may not work yet.
      arriving.add("ct direction original ct mark %d ct mark set 0".formatted(INSIDE));
    }
    var open = new ArrayList<>(listeners());
    open.add("tcp . " + DEFAULT_TRANSFER_PORT);
    open.add("tcp . " + HostTaskNetwork.PROBED_PORT);
    var others = "iifname %s meta mark != %d drop".formatted(link, Firewall.ADMITTED);
    return Map.of(
        "admitted", admitted(link, open),
        "others",
            new Chain("filter hook input priority -140", unguarded ? List.of(others) : List.of()),
        "transit", new Chain("filter hook forward priority -150", transit()),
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

  /// A peer reaches tasks and other peers through this node, but no network behind it.
  private List<String> transit() {
    return List.of(
        "iifname != " + link + " accept",
        "oifname " + link + " accept",
        "ct status snat,dnat accept",
        "drop");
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
        .map(address ->
            "iifname %s oifname %s snat %s to %s"
                .formatted(TASKS, link, family(address), address.getHostAddress()))
        .toList();
  }

  /// Opens the ports of this node's tasks to the link.
  ///
  /// @param close whether those that the node has chosen are closed to all others
  static Map<String, Chain> taskChains(String link, List<PortConfig> ports, boolean close) {
    var chosen =
        ports.stream()
            .filter(port -> close && port.getPublishMode() != PublishMode.PUBLISH_MODE_HOST);
    return Map.of(
        "listeners", closed(link, words(chosen)),
        "admitted", admitted(link, words(ports.stream())));
  }

  private static List<String> words(Stream<PortConfig> ports) {
    return ports
        .map(port -> NftRule.number(Ports.protocol(port)) + " . " + port.getPublishedPort())
        .sorted()
        .toList();
  }

  /// Lets answers, and packets for these ports, pass the host's firewall. It judges all others.
  private static Chain admitted(String link, List<String> ports) {
    var mark = "meta mark set " + Firewall.ADMITTED + " accept";
    var rules = new ArrayList<String>();
    rules.add("iifname != " + link + " accept");
    rules.add("ct state established,related " + mark);
    if (!ports.isEmpty()) {
      rules.add("meta l4proto . th dport " + set(ports.stream()) + " " + mark);
    }
    return new Chain("filter hook input priority -150", rules);
  }

  /// Comes before any translation of the port.
  private static Chain closed(String link, List<String> ports) {
    var rule =
        "meta l4proto . th dport %s iifname != %s iifname != %s fib daddr type != unicast drop"
            .formatted(set(ports.stream()), trusted(link), TASKS);
    return new Chain(
        "filter hook prerouting priority -310", ports.isEmpty() ? List.of() : List.of(rule));
  }

  /// So is [#TASKS], but before version 1.0.3, `nft` takes no wildcard in a set.
  private static String trusted(String link) {
    return set(Stream.of("lo", link, MESH));
  }
}
