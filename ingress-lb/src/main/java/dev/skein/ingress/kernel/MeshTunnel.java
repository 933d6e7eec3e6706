package dev.skein.ingress.kernel;

import dev.skein.host.net.Firewall;
import dev.skein.host.net.IpForwarding;
import dev.skein.host.net.Namespace;
import dev.skein.host.net.NetworkChanges;
import java.io.IOException;
import java.net.NetworkInterface;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The VXLAN link that carries clients' packets between nodes with their source unchanged. A
/// packet's mark chooses the node, so the link needs no subnet.
///
/// The link is as wide as the node's interface, and the largest packets cross it in two fragments:
/// a datagram that the link refused would be lost, because nobody repeats it. TCP avoids fragments
/// by its segment size. With a `pathMtu` the link is narrower instead, since the kernel would
/// fragment for the interface's MTU.
///
/// @param peers this node first
/// @param port the UDP port of VXLAN
/// @param pathMtu of the path between the nodes, in bytes; 0 for that of this node's interface
record MeshTunnel(Namespace host, List<TunnelPeer> peers, int port, int pathMtu) {
  static final String LINK = "skmesh";
  static final int VNI = 4096;

  private static final Logger log = LoggerFactory.getLogger(MeshTunnel.class);
  private static final int VXLAN_BYTES = 50;
  private static final int TCP_IP_BYTES = 40;

  /// Never used, but the reverse path filter drops everything on a link without an address.
  private static final String ADDRESS = "169.254.63.1/32";

  private static final Pattern RULE = Pattern.compile("fwmark 0x(53000\\p{XDigit}{3}) .*");

  /// When systemd-networkd starts, it deletes all rules of others but those with this protocol.
  private static final String LASTING = " protocol kernel";

  TunnelPeer self() {
    return peers.getFirst();
  }

  List<TunnelPeer> others() {
    return peers.subList(1, peers.size());
  }

  /// Follows what can undo [#ensure], besides the packet filter. The numbers are the groups of
  /// IPv4's rules and settings.
  static NetworkChanges changes(Namespace host) {
    var groups = NetworkChanges.ROUTES | NetworkChanges.NEIGHBOURS | 0x80 | 0x80_0000;
    return new NetworkChanges(host, groups, LINK);
  }

  static boolean exists(Namespace host) throws IOException {
    return host.call(() -> NetworkInterface.getByName(LINK) != null);
  }

  /// Makes or corrects the link and the way to each peer.
  void ensure() throws IOException {
    var found = host.ip(List.of("link show type vxlan", "address show to " + ADDRESS));
    var commands = new ArrayList<String>();
    if (!found.contains(LINK + ":")) {
      commands.add(
          "link add %s type vxlan id %s dstport %s local %s nolearning"
              .formatted(LINK, VNI, port, self().dataAddress().getHostAddress()));
    }
    if (!found.contains(self().mac())) {
      // Only if necessary: it empties the link's neighbours.
      commands.add("link set %s address %s".formatted(LINK, self().mac()));
    }
    int mtu = pathMtu == 0 ? host.mtu(self().dataAddress()) : pathMtu - VXLAN_BYTES;
    commands.add("link set %s mtu %s up".formatted(LINK, mtu));
    if (!found.contains(ADDRESS + " scope host " + LINK)) {
      // Only if necessary: the kernel would announce it as a change.
      commands.add("address replace %s dev %s scope host".formatted(ADDRESS, LINK));
    }
    var stale = marks(rules(host));
    var forwarding = new ArrayList<String>();
    for (var peer : others()) {
      forwarding.add(
          "fdb replace %s dev %s dst %s self permanent"
              .formatted(peer.mac(), LINK, peer.dataAddress().getHostAddress()));
      if (!stale.remove(peer.mark())) {
        commands.add(rule("add", peer.mark()) + LASTING);
      }
    }
    stale.forEach(mark -> commands.add(rule("delete", mark) + LASTING));
    host.ip(commands);
    route(others());
    host.bridge(forwarding);
    // The higher of both settings counts, and the strict one (1) would drop all clients.
    host.sysctl(
        "net.ipv4.conf." + LINK + ".rp_filter",
        host.setting("net.ipv4.conf.all.rp_filter").equals("0") ? "0" : "2");
    // A node without tasks forwards too.
    IpForwarding.repair(host);
    Firewall.open(host, LINK);
  }

  /// Routes each peer's mark to it. If the kernel refuses one address, for example a broadcast
  /// address, only that peer stays unreached, and its probes report it.
  private void route(List<TunnelPeer> some) {
    var commands = new ArrayList<String>();
    for (var peer : some) {
      commands.add(
          "neigh replace %s lladdr %s dev %s nud permanent"
              .formatted(peer.host(), peer.mac(), LINK));
      commands.add(
          "route replace default via %s dev %s onlink table %s"
              .formatted(peer.host(), LINK, peer.mark()));
    }
    try {
      host.ip(commands);
    } catch (IOException e) {
      log.debug("no route to one of {}", some, e);
      if (some.size() > 1) {
        some.forEach(peer -> route(List.of(peer)));
      }
    }
  }

  /// Removes all that [#ensure] made; routes and neighbours go with the link.
  static void remove(Namespace host) throws IOException {
    Firewall.close(host, LINK);
    var found = host.ip(List.of("link show type vxlan"));
    var commands = new ArrayList<String>();
    RULE.matcher(rules(host))
        .results()
        .forEach(rule -> commands.add(rule("delete", HexFormat.fromHexDigits(rule.group(1)))));
    if (found.contains(LINK + ":")) {
      commands.add("link delete " + LINK);
    }
    host.ip(commands);
    IpForwarding.release(host);
  }

  /// The largest TCP segment that crosses the tunnel without fragments, in bytes.
  int segmentSize() throws IOException {
    return (pathMtu == 0 ? host.mtu(self().dataAddress()) : pathMtu) - VXLAN_BYTES - TCP_IP_BYTES;
  }

  private static String rule(String verb, int mark) {
    return "rule %s pref 90 fwmark %s lookup %s".formatted(verb, mark, mark);
  }

  private static String rules(Namespace host) throws IOException {
    return host.run("ip", "-N", "-details", "rule");
  }

  private static Set<Integer> marks(String rules) {
    return RULE.matcher(rules)
        .results()
        .filter(rule -> rule.group().strip().endsWith(" proto 2"))
        .map(rule -> HexFormat.fromHexDigits(rule.group(1)))
        .collect(Collectors.toCollection(HashSet::new));
  }
}
