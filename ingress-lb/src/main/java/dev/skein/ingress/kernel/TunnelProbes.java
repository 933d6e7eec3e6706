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
import java.util.Objects;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Finds the nodes that answer through the tunnel, so that a closed port or an older daemon costs
/// no client. A probe is a TCP connection that the peer's rules refuse. Never waits; not
/// thread-safe.
final class TunnelProbes {
  private static final Logger log = LoggerFactory.getLogger(TunnelProbes.class);

  /// Allows for two lost packets.
  private static final Duration TIMEOUT = Duration.ofSeconds(4);

  private static final int ADDRESSES_MAX = 16;

  private record Probe(SocketChannel channel, long deadlineNanos) {}

  private final Map<InetAddress, Probe> open = new HashMap<>();
  private final Map<InetAddress, Boolean> answers = new HashMap<>();

  boolean reaches(InetAddress node) {
    return answers.getOrDefault(node, false);
  }

  /// Probes every peer that has no probe under way.
  void send(Tunnel tunnel, long nowNanos) throws IOException {
    answers
        .keySet()
        .retainAll(tunnel.others().stream().map(Peer::address).collect(Collectors.toSet()));
    tunnel
        .host()
        .call(
            () -> {
              var self = tunnel.self().address();
              var further =
                  LocalAddresses.all().stream()
                      .filter(
                          each ->
                              each instanceof Inet4Address
                                  && !each.isLoopbackAddress()
                                  && !each.equals(self))
                      .limit(ADDRESSES_MAX)
                      .toList();
              for (var peer : tunnel.others()) {
                var to = new InetSocketAddress(peer.address(), tunnel.port());
                for (var from : further) {
                  // Tells the peer that the address is a node's: the tunnel can't bring us our own
                  // packets.
                  connect(from, to).close();
                }
                if (!open.containsKey(peer.address())) {
                  open.put(
                      peer.address(), new Probe(connect(self, to), nowNanos + TIMEOUT.toNanos()));
                }
              }
              return open;
            });
  }

  /// Reads the probes' outcomes; returns the nodes whose outcome differs from their last.
  List<InetAddress> collect(long nowNanos) throws IOException {
    var changed = new ArrayList<InetAddress>();
    for (var entry : Map.copyOf(open).entrySet()) {
      var probe = entry.getValue();
      boolean answered = isRefused(probe.channel());
      if (answered || nowNanos - probe.deadlineNanos() > 0) {
        open.remove(entry.getKey());
        probe.channel().close();
        if (!Objects.equals(answers.put(entry.getKey(), answered), answered)) {
          changed.add(entry.getKey());
          log.info(
              answered
                  ? "the mesh's tunnel reaches {}"
                  : "the mesh's tunnel does not reach {}: ports with replicas there use the proxy",
              entry.getKey().getHostAddress());
        }
      }
    }
    return changed;
  }

  void clear() throws IOException {
    for (var probe : open.values()) {
      probe.channel().close();
    }
    open.clear();
    answers.clear();
  }

  private static SocketChannel connect(InetAddress from, InetSocketAddress to) throws IOException {
    var channel = SocketChannel.open();
    try {
      channel.configureBlocking(false);
      channel.bind(new InetSocketAddress(from, 0)).connect(to);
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
