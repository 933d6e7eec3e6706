package dev.skein.ingress.kernel;

import dev.skein.ingress.socket.LocalAddresses;
import java.io.IOException;
import java.net.ConnectException;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Finds the nodes that answer through the tunnel, so that a closed port or an older daemon costs
/// no client. A probe is a TCP connection that the peer's rules refuse. Thread-safe.
final class TunnelProbes {
  private static final Logger log = LoggerFactory.getLogger(TunnelProbes.class);

  private static final Duration PERIOD = Duration.ofSeconds(1);

  /// Allows for one lost packet. A dead node is known before a client's SYN of second 3.
  private static final Duration TIMEOUT = Duration.ofMillis(1_500);

  /// How many probes in a row a node misses before it is no longer [Reachability#LOST]: about a
  /// minute's.
  private static final int MISSES_MAX = 30;

  /// Keeps the cluster's probes from growing with the square of its size.
  private static final int PEERS_PER_PERIOD = 8;

  private static final int ADDRESSES_MAX = 16;

  private record Probe(SocketChannel channel, long deadlineNanos) {}

  private final Map<InetAddress, Probe> open = new HashMap<>();
  private final Map<InetAddress, Integer> misses = new ConcurrentHashMap<>();
  private long sentNanos;
  private long period;

  Reachability reach(InetAddress node) {
    int missed = misses.getOrDefault(node, MISSES_MAX);
    if (missed == 0) {
      return Reachability.REACHED;
    }
    return missed < MISSES_MAX ? Reachability.LOST : Reachability.UNREACHED;
  }

  Set<InetAddress> lost() {
    return misses.keySet().stream()
        .filter(node -> reach(node) == Reachability.LOST)
        .collect(Collectors.toSet());
  }

  /// Whether no node is being probed or remembered.
  synchronized boolean isEmpty() {
    return open.isEmpty() && misses.isEmpty();
  }

  /// Probes the new and the lost peers, and a few others in turn, at most once a period.
  synchronized void send(MeshTunnel tunnel, LongSupplier nanoTime) throws IOException {
    long nowNanos = nanoTime.getAsLong();
    if (Math.abs(nowNanos - sentNanos) < PERIOD.toNanos()) {
      return;
    }
    sentNanos = nowNanos;
    var nodes = tunnel.others().stream().map(TunnelPeer::address).collect(Collectors.toSet());
    misses.keySet().retainAll(nodes);
    var turns = Math.ceilDiv(nodes.size(), PEERS_PER_PERIOD);
    var place = period++;
    for (var peer : tunnel.others()) {
      var node = peer.address();
      var isDue =
          place++ % turns == 0 || !misses.containsKey(node) || reach(node) == Reachability.LOST;
      if (isDue && !open.containsKey(node)) {
        var channel = connect(tunnel, tunnel.self().address(), node);
        // The clock is read again: on a busy node the time may be over before the probe has left.
        open.put(node, new Probe(channel, nanoTime.getAsLong() + TIMEOUT.toNanos()));
      }
    }
  }

  /// Tells the peers this node's further addresses: the tunnel can't bring us our own packets.
  static void announce(MeshTunnel tunnel) throws IOException {
    var further =
        tunnel.host().call(LocalAddresses::all).stream()
            .filter(each -> each instanceof Inet4Address && !each.isLoopbackAddress())
            .filter(each -> !each.equals(tunnel.self().address()))
            .limit(ADDRESSES_MAX)
            .toList();
    for (var peer : tunnel.others()) {
      for (var from : further) {
        connect(tunnel, from, peer.address()).close();
      }
    }
  }

  /// Reads the probes' outcomes; returns the nodes whose outcome differs from their last.
  synchronized List<InetAddress> collect(long nowNanos) throws IOException {
    var changed = new ArrayList<InetAddress>();
    for (var entry : Map.copyOf(open).entrySet()) {
      var probe = entry.getValue();
      boolean answered = isRefused(probe.channel());
      if (answered || nowNanos - probe.deadlineNanos() > 0) {
        open.remove(entry.getKey());
        probe.channel().close();
        if (count(entry.getKey(), answered)) {
          changed.add(entry.getKey());
          log.info(reach(entry.getKey()).message, entry.getKey().getHostAddress());
        }
      }
    }
    return changed;
  }

  /// Returns whether the outcome is the node's first or changes its reach.
  private boolean count(InetAddress node, boolean answered) {
    var before = reach(node);
    int missed = answered ? 0 : Math.min(misses.getOrDefault(node, MISSES_MAX) + 1, MISSES_MAX);
    return misses.put(node, missed) == null || reach(node) != before;
  }

  synchronized void clear() throws IOException {
    for (var probe : open.values()) {
      probe.channel().close();
    }
    open.clear();
    misses.clear();
  }

  private static SocketChannel connect(MeshTunnel tunnel, InetAddress from, InetAddress to)
      throws IOException {
    var channel = tunnel.host().call(SocketChannel::open);
    try {
      channel.configureBlocking(false);
      channel
          .bind(new InetSocketAddress(from, 0))
          .connect(new InetSocketAddress(to, tunnel.port()));
    } catch (IOException e) {
      // No route: this probe stays unanswered, and the other peers get theirs.
      channel.close();
    }
    return channel;
  }

  private static boolean isRefused(SocketChannel channel) {
    try {
      channel.finishConnect();
      return false;
    } catch (IOException e) {
      return e instanceof ConnectException;
    }
  }
}
