package dev.skein.overlay.tunnel;

import dev.skein.common.net.NumericAddress;
import dev.skein.proto.v1.TunnelPeer;
import dev.skein.proto.v1.TunnelPhase;
import dev.skein.proto.v1.TunnelUpdate;
import java.net.InetAddress;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/// What the leader has told this node of the tunnel. Immutable.
///
/// @param port the UDP port of WireGuard
/// @param nodes by id, this node included
record TunnelTable(
    TunnelPhase phase, int port, int dataPathPort, SortedMap<String, TunnelPeer> nodes) {

  static final TunnelTable OFF =
      new TunnelTable(TunnelPhase.TUNNEL_PHASE_OFF, 0, 0, new TreeMap<>());

  TunnelTable with(TunnelUpdate update) {
    var next = update.getComplete() ? new TreeMap<String, TunnelPeer>() : new TreeMap<>(nodes);
    update.getRemovedPeersList().forEach(next::remove);
    update.getPeersList().forEach(peer -> next.put(peer.getNodeId(), peer));
    return new TunnelTable(update.getPhase(), update.getPort(), update.getDataPathPort(), next);
  }

  /// The update that makes this table.
  TunnelUpdate whole() {
    return TunnelUpdate.newBuilder()
        .setPhase(phase)
        .setPort(port)
        .setDataPathPort(dataPathPort)
        .addAllPeers(nodes.values())
        .build();
  }

  boolean isOff() {
    return phase == TunnelPhase.TUNNEL_PHASE_OFF;
  }

  boolean isOn() {
    return phase == TunnelPhase.TUNNEL_PHASE_ON;
  }

  /// A node's entry; an empty one if it has none.
  TunnelPeer node(String id) {
    return nodes.getOrDefault(id, TunnelPeer.getDefaultInstance());
  }

  List<TunnelPeer> peersOf(String id) {
    return nodes.values().stream().filter(peer -> !peer.getNodeId().equals(id)).toList();
  }

  /// The manager through which two workers talk if they must. Both workers choose the same.
  Optional<TunnelPeer> relay(TunnelPeer one, TunnelPeer other) {
    if (one.getManager() || other.getManager()) {
      return Optional.empty();
    }
    return nodes.values().stream()
        .filter(node -> node.getManager() && !node.getDown() && !node.getKey().isEmpty())
        .filter(node -> !one.getUnreachedManagerIdsList().contains(node.getNodeId()))
        .filter(node -> !other.getUnreachedManagerIdsList().contains(node.getNodeId()))
        .findFirst();
  }

  /// Where one node first looks for another. Behind the same NAT they use their own addresses.
  Optional<InetAddress> endpoint(TunnelPeer from, TunnelPeer to) {
    return usable(to.getSeenAddr().equals(from.getSeenAddr()) ? "" : to.getSeenAddr())
        .or(() -> addresses(to).reversed().stream().findFirst());
  }

  static List<InetAddress> addresses(TunnelPeer peer) {
    return peer.getAddrsList().stream().flatMap(text -> usable(text).stream()).toList();
  }

  static Optional<InetAddress> usable(String text) {
    return NumericAddress.parse(text)
        .filter(it -> !it.isLoopbackAddress() && !it.isAnyLocalAddress())
        .filter(it -> !it.isMulticastAddress());
  }
}
