package dev.skein.overlay.tunnel;

import com.google.protobuf.ByteString;
import dev.skein.common.net.NumericAddress;
import dev.skein.host.net.Namespace;
import dev.skein.overlay.tunnel.TunnelLink.Peer;
import dev.skein.overlay.tunnel.TunnelLink.Session;
import dev.skein.overlay.wiring.WireGuardKey;
import dev.skein.proto.v1.NodeTunnel;
import dev.skein.proto.v1.TunnelPeer;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.DatagramSocket;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

/// Probes the way to each peer, and derives the link's peers, the routes' MTUs and the node's
/// report. Not thread-safe.
final class PeerPaths implements Closeable {

  private static final Duration PERIOD_MIN = Duration.ofSeconds(10);

  /// An idle node of a large cluster probes two peers a second.
  private static final Duration PERIOD_PER_PEER = Duration.ofMillis(500);

  private static final int ROUNDS_AT_ONCE = 32;

  /// A short outage, or a change to a relay, is not worth a report.
  private static final Duration GRACE = Duration.ofSeconds(12);

  private static final int REPORTED_MAX = 16;

  /// Below the shortest usual timeout of NAT, in seconds.
  private static final int KEEPALIVE = 20;

  /// WireGuard's header and its tag.
  private static final int WIREGUARD_BYTES = 32;

  /// A peer with its key in use.
  ///
  /// @param probed empty if this node has no address of the same family
  /// @param configured its endpoint by the table
  /// @param endpoint where it was last heard, or else `configured`
  /// @param ceiling the MTU that this node's interface allows
  private record Entry(
      TunnelPeer peer,
      PeerPath path,
      String key,
      Optional<InetAddress> probed,
      String configured,
      String endpoint,
      int ceiling) {}

  private final Namespace host;
  private final String nodeId;
  private final List<InetAddress> own;
  private final PathProbes probes;
  private final Map<InetAddress, Entry> byAddress = new ConcurrentHashMap<>();
  private final Map<InetAddress, Integer> interfaceMtus = new HashMap<>();
  private Map<String, Entry> entries = Map.of();

  /// @param hurry is called when a peer changes to its next key
  PeerPaths(Namespace host, String nodeId, List<InetAddress> own, Runnable hurry)
      throws IOException {
    this.host = host;
    this.nodeId = nodeId;
    this.own = own;
    probes =
        new PathProbes(
            host,
            peer -> known(peer).map(Entry::ceiling).filter(mtu -> mtu > 0).orElse(TunnelLink.MTU),
            (peer, bytes) -> known(peer).ifPresent(entry -> entry.path.answered(bytes)),
            _ -> hurry.run());
  }

  private Optional<Entry> known(InetAddress peer) {
    return Optional.ofNullable(byAddress.get(peer));
  }

  /// Returns the peers that the link should have now, by key.
  ///
  /// @param borrows whether this node's address is on no real interface
  Map<String, Peer> step(
      TunnelTable table, Map<String, Session> sessions, boolean borrows, long now) {
    var self = table.node(nodeId);
    var period = PERIOD_PER_PEER.multipliedBy(table.nodes().size()).plus(PERIOD_MIN);
    var keepalive = borrows || !self.getSeenAddr().isEmpty() ? KEEPALIVE : 0;
    var next = new TreeMap<String, Entry>();
    table
        .peersOf(nodeId)
        .forEach(peer -> next.put(peer.getNodeId(), entry(table, peer, sessions, now)));
    entries = next;
    byAddress.values().removeIf(entry -> !next.containsKey(entry.peer.getNodeId()));
    var wanted = new HashMap<String, Peer>();
    var nextKeys = new HashSet<String>();
    for (var entry : entries.values()) {
      entry.probed.ifPresent(address -> byAddress.put(address, entry));
      var ends = entry.path.step(sessions.get(entry.key), period, now);
      if (!entry.key.isEmpty() && !ends) {
        // A node that reports another's key must not take that node's addresses from the link.
        wanted
            .computeIfAbsent(entry.key, _ -> new Peer(new HashSet<>(), entry.endpoint, keepalive))
            .addresses()
            .addAll(TunnelTable.addresses(entry.peer));
        key(entry.peer.getNextKey()).ifPresent(nextKeys::add);
      }
    }
    nextKeys.forEach(key -> wanted.putIfAbsent(key, new Peer(new HashSet<>(), "", 0)));
    for (var entry : entries.values()) {
      var relay = relay(table, entry).map(via -> wanted.get(via.key));
      var direct = wanted.get(entry.key);
      if (relay.isPresent() && direct != null) {
        relay.get().addresses().addAll(direct.addresses());
        // The keepalives go on trying the direct way.
        wanted.put(entry.key, new Peer(new HashSet<>(), entry.endpoint, KEEPALIVE));
      }
    }
    return wanted;
  }

  private Entry entry(TunnelTable table, TunnelPeer peer, Map<String, Session> sessions, long now) {
    // A handshake with the next key shows that the peer has changed to it.
    var key =
        key(peer.getNextKey())
            .filter(next -> sessions.containsKey(next) && sessions.get(next).greeted())
            .or(() -> key(peer.getKey()))
            .orElse("");
    var session = sessions.get(key);
    var before = entries.get(peer.getNodeId());
    var path =
        before == null || (before.key.isEmpty() && !key.isEmpty())
            ? new PeerPath(session, nodeId.compareTo(peer.getNodeId()) < 0, now)
            : before.path;
    var probed =
        TunnelTable.addresses(peer).stream()
            .filter(address -> TunnelRoutes.source(own, address).isPresent())
            .findFirst();
    var target = table.endpoint(table.node(nodeId), peer);
    var configured =
        target
            .map(address -> NumericAddress.hostPort(address.getHostAddress(), table.port()))
            .orElse("");
    var known = Optional.ofNullable(before).filter(it -> it.configured.equals(configured));
    var ceiling = known.map(Entry::ceiling).or(() -> target.map(this::ceiling)).orElse(0);
    var endpoint =
        session != null && session.greeted()
            ? session.peer().endpoint()
            : known.filter(it -> it.key.equals(key)).map(Entry::endpoint).orElse(configured);
    return new Entry(peer, path, key, probed, configured, endpoint, ceiling);
  }

  private Optional<Entry> relay(TunnelTable table, Entry entry) {
    // Skein never turns on the forwarding of IPv6.
    var ipv4 = entry.probed.filter(Inet4Address.class::isInstance).isPresent();
    return entry.path.isIndirect() && ipv4
        ? table.relay(table.node(nodeId), entry.peer).map(via -> entries.get(via.getNodeId()))
        : Optional.empty();
  }

  private static Optional<String> key(ByteString key) {
    return Optional.of(key).filter(it -> it.size() == WireGuardKey.BYTES).map(WireGuardKey::text);
  }

  /// Larger probes would pass too, in fragments.
  private int ceiling(InetAddress endpoint) {
    var mtu = TunnelLink.MTU;
    try (var socket = host.call(DatagramSocket::new)) {
      socket.connect(endpoint, 1);
      var from = socket.getLocalAddress();
      if (!interfaceMtus.containsKey(from)) {
        interfaceMtus.put(from, host.mtu(from));
      }
      mtu = interfaceMtus.getOrDefault(from, mtu);
    } catch (IOException | UncheckedIOException e) {
      // There is no route, but a relay may reach the peer.
    }
    return (mtu - PathProbes.headerBytes(endpoint) - WIREGUARD_BYTES) / 16 * 16;
  }

  /// Sends the probes that are due. Returns the nanoseconds until more are, or a round ends.
  long probe(long now) {
    var soonest = Comparator.<Entry>comparingLong(entry -> entry.path.dueAt() - now);
    for (var entry : probed().sorted(soonest).limit(ROUNDS_AT_ONCE).toList()) {
      if (now - entry.path.dueAt() >= 0) {
        var address = entry.probed.orElseThrow();
        entry.path.beginRound(entry.ceiling, now).forEach(bytes -> probes.probe(address, bytes));
      }
    }
    return probed().mapToLong(entry -> entry.path.dueAt() - now).min().orElse(Long.MAX_VALUE);
  }

  private Stream<Entry> probed() {
    return entries.values().stream()
        .filter(entry -> !entry.peer.getDown() && !entry.key.isEmpty() && entry.probed.isPresent());
  }

  /// Tells all peers that this node changes to its next key, or greets them with that key.
  void announceNewKey() {
    probed().forEach(entry -> probes.announceNewKey(entry.probed.orElseThrow()));
  }

  /// Whether a handshake with a manager has succeeded.
  boolean reachesManager() {
    return entries.values().stream()
        .anyMatch(entry -> entry.peer.getManager() && entry.path.isReached());
  }

  /// Whether a peer has announced a key that it does not use yet.
  boolean awaitsKey() {
    return entries.values().stream()
        .anyMatch(entry -> !key(entry.peer.getNextKey()).orElse(entry.key).equals(entry.key));
  }

  /// The MTU of each peer's addresses, as [TunnelRoutes#lead] takes it.
  Map<InetAddress, Integer> mtus() {
    var mtus = new HashMap<InetAddress, Integer>();
    for (var entry : entries.values()) {
      var mtu = entry.path.mtu() > 0 ? entry.path.mtu() : -entry.ceiling;
      TunnelTable.addresses(entry.peer).forEach(address -> mtus.put(address, mtu));
    }
    return mtus;
  }

  void describe(NodeTunnel.Builder report, TunnelTable table, long now) {
    // Managers come first, because the choice of relays depends on them.
    var managersFirst = Comparator.<Entry, Boolean>comparing(entry -> !entry.peer.getManager());
    for (var entry : entries.values().stream().sorted(managersFirst).toList()) {
      var path = entry.path;
      if (entry.peer.getDown()) {
        continue;
      }
      // Before the switch, only proof counts.
      var excused = table.isOn() && path.unreachedNanos(now) < GRACE.toNanos();
      if (entry.probed.isEmpty() || !(path.isReached() || excused)) {
        if (report.getUnreachedNodeIdsCount() < REPORTED_MAX) {
          report.addUnreachedNodeIds(entry.peer.getNodeId());
        }
        continue;
      }
      if (relay(table, entry).isPresent() && report.getRelayedNodeIdsCount() < REPORTED_MAX) {
        report.addRelayedNodeIds(entry.peer.getNodeId());
      }
      if (path.mtu() > 0 && (report.getMtu() == 0 || path.mtu() < report.getMtu())) {
        report.setMtu(path.mtu());
      }
    }
  }

  @Override
  public void close() throws IOException {
    probes.close();
  }
}
