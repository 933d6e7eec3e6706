package dev.skein.overlay.tunnel;

import dev.skein.host.net.Namespace;
import dev.skein.model.tunnel.Tunnels;
import dev.skein.overlay.wiring.IpArguments;
import dev.skein.overlay.wiring.KernelSupport;
import dev.skein.overlay.wiring.StaticNftTable;
import java.io.IOException;
import java.net.InetAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The tunnel's WireGuard link in the host's namespace. The link itself is the only record of its
/// settings.
///
/// @param name differs between nodes, because `wireguard-go` names a socket in `/run` after it
record TunnelLink(Namespace host, String name) {

  /// Each peer's route has the MTU that counts.
  static final int MTU = 1500;

  /// Never used, but the reverse path filter drops everything on a link without an address.
  private static final String ADDRESS = "169.254.63.2/32";

  /// How long the kernel may hold a TCP segment to merge it with the next one (GRO). WireGuard
  /// often delivers one packet at a time, and each would pass VXLAN, the firewall and routing
  /// alone. The last segment of a write, which has the flag PSH, never waits.
  private static final Duration GRO_TIMEOUT = Duration.ofNanos(50_000);

  /// Writes `$2` to the file `$1`. `/sys` has only the links of the namespace that mounted it.
  private static final String WRITE_SYSFS =
      "[ -e \"$1\" ] || mount -t sysfs sysfs /sys && echo \"$2\" >\"$1\"";

  private static final Logger log = LoggerFactory.getLogger(TunnelLink.class);
  private static final String NONE = "(none)";

  /// What the link should hold for one key.
  ///
  /// @param endpoint `host:port`, for as long as WireGuard has learned none; may be empty
  /// @param keepalive in seconds; 0 for none
  record Peer(Set<InetAddress> addresses, String endpoint, int keepalive) {}

  /// What the link holds for one key.
  ///
  /// @param greeted whether a handshake has succeeded since the key was added
  /// @param received in bytes
  record Session(Peer peer, boolean greeted, long received) {}

  /// @param privateKey empty if the link has none
  /// @param sessions by public key
  record State(String privateKey, int port, Map<String, Session> sessions) {
    @Override
    public String toString() {
      return sessions.toString();
    }
  }

  static TunnelLink of(Namespace host, String nodeId) {
    return new TunnelLink(host, Tunnels.LINK_PREFIX + IpArguments.digest(nodeId));
  }

  /// Makes or completes the link. It takes those of the node's addresses that no other link has.
  ///
  /// @param program see [KernelSupport#of]
  /// @return whether it has taken any
  boolean raise(String program, List<InetAddress> own) throws IOException {
    if (!host.links().contains(name)) {
      var chosen = KernelSupport.wireGuardProgram(program);
      if (chosen.isEmpty()) {
        host.ip(List.of("link add %s type wireguard".formatted(name)));
      } else {
        host.run(chosen, name);
      }
    }
    // The higher of this setting and the host's counts, and the strict one (1) would drop answers.
    host.sysctl("net.ipv4.conf." + name + ".rp_filter", "2");
    host.sysctl("net.ipv6.conf." + name + ".addr_gen_mode", "1");
    setGroTimeout();
    var commands = new ArrayList<String>();
    commands.add("link set %s mtu %d up".formatted(name, MTU));
    // The kernel would announce even a replacement that changes nothing.
    var listing = host.run("ip", "-oneline", "address", "show", name);
    if (!listing.contains(ADDRESS)) {
      commands.add("address replace %s dev %s scope host".formatted(ADDRESS, name));
    }
    var borrowed = new ArrayList<InetAddress>();
    for (var address : own) {
      var owners = host.run("ip", "-oneline", "address", "show", "to", address.getHostAddress());
      if (owners.lines().allMatch(line -> line.contains(name))) {
        borrowed.add(address);
      }
      if (owners.isBlank()) {
        commands.add("address replace %s dev %s".formatted(address.getHostAddress(), name));
      }
    }
    for (var line : listing.lines().filter(it -> it.contains(" scope global")).toList()) {
      var present = line.split("\\s+", 5)[3];
      if (!borrowed.contains(IpArguments.address(present))) {
        commands.add("address delete %s dev %s".formatted(present, name));
      }
    }
    host.ip(commands);
    return !borrowed.isEmpty();
  }

  /// The link also works without it, as in a container whose `/sys` is read-only.
  private void setGroTimeout() {
    var file = "/sys/class/net/" + name + "/gro_flush_timeout";
    try {
      host.run(
          "unshare", "--mount", "sh", "-c", WRITE_SYSFS, "sh", file, "" + GRO_TIMEOUT.toNanos());
    } catch (IOException e) {
      log.debug("cannot write {}", file, e);
    }
  }

  State read() throws IOException {
    var rows = host.run("wg", "show", name, "dump").lines().map(line -> line.split("\t")).toList();
    var sessions = new HashMap<String, Session>();
    for (var row : rows.subList(1, rows.size())) {
      var addresses = Stream.of(row[3].split(",")).filter(text -> !text.equals(NONE));
      var peer =
          new Peer(
              addresses.map(IpArguments::address).collect(Collectors.toSet()),
              row[2].replace(NONE, ""),
              row[7].equals("off") ? 0 : Integer.parseInt(row[7]));
      sessions.put(row[0], new Session(peer, !row[4].equals("0"), Long.parseLong(row[5])));
    }
    var own = rows.getFirst();
    return new State(own[0].replace(NONE, ""), Integer.parseInt(own[2]), sessions);
  }

  void listen(State state, String privateKey, int port) throws IOException {
    if (!state.privateKey.equals(privateKey)) {
      host.feed(privateKey, "wg", "set", name, "private-key", "/dev/stdin");
    }
    if (state.port != port) {
      try {
        host.run("wg", "set", name, "fwmark", "" + TunnelTraffic.BESIDE, "listen-port", "" + port);
      } catch (IOException e) {
        throw new IOException("cannot listen on UDP port " + port + ": " + e.getMessage(), e);
      }
    }
  }

  /// Changes only the peers that differ, so all others keep their sessions.
  void connect(State state, Map<String, Peer> wanted) throws IOException {
    var words = new ArrayList<String>();
    wanted.forEach((key, peer) -> {
      var session = state.sessions.get(key);
      if (session == null || !session.peer.equals(peer)) {
        var addresses = peer.addresses.stream().map(InetAddress::getHostAddress).toList();
        words.addAll(List.of("peer", key, "allowed-ips", String.join(",", addresses)));
        words.addAll(List.of("persistent-keepalive", "" + peer.keepalive));
        if (!peer.endpoint.isEmpty() && (session == null || !session.greeted)) {
          words.addAll(List.of("endpoint", peer.endpoint));
        }
      }
    });
    state.sessions.keySet().stream()
        .filter(key -> !wanted.containsKey(key))
        .forEach(key -> words.addAll(List.of("peer", key, "remove")));
    if (!words.isEmpty()) {
      words.addAll(0, List.of("wg", "set", name));
      host.run(words.toArray(String[]::new));
    }
  }

  /// Removes the links and tables of nodes that this machine was before its data root was deleted.
  /// They would hold the port, and drop all that comes through this link. Call it only while no
  /// other daemon has a tunnel here.
  void removePredecessors() throws IOException {
    var names = new TreeSet<>(host.links());
    host.run("nft", "list tables inet")
        .lines()
        .map(line -> line.replaceFirst("^table inet skein_", "").replaceFirst("_tasks$", ""))
        .forEach(names::add);
    for (var other : names) {
      if (other.startsWith(Tunnels.LINK_PREFIX)
          && other.length() == name.length()
          && !other.equals(name)) {
        new StaticNftTable(host, "skein_" + other + "_tasks").delete();
        new StaticNftTable(host, "skein_" + other).delete();
        new TunnelLink(host, other).remove();
      }
    }
  }

  /// `wireguard-go` ends with its link.
  void remove() throws IOException {
    if (host.links().contains(name)) {
      host.ip(List.of("link delete " + name));
    }
  }
}
