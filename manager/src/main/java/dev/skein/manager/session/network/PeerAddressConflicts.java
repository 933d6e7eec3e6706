package dev.skein.manager.session.network;

import com.google.protobuf.ByteString;
import dev.skein.common.net.NumericAddress;
import dev.skein.common.time.Times;
import dev.skein.model.node.NodeStates;
import dev.skein.proto.v1.NetworkPeer;
import dev.skein.proto.v1.Node;
import dev.skein.state.ClusterState;
import java.net.InetAddress;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;

/// Resolves conflicts between the data addresses and WireGuard keys that nodes report. Each belongs
/// to the node that had it first, so that no node can take or cut another's encrypted traffic.
/// Pure.
public final class PeerAddressConflicts {

  private PeerAddressConflicts() {}

  /// Returns a node's report as the state may hold it: without another node's key, and with the
  /// time of a new address.
  public static Node admitted(ClusterState state, Node before, Node reported, Instant now) {
    var node = reported.toBuilder();
    var key = reported.getDescription().getWireguardKey();
    if (!key.isEmpty()
        && !key.equals(before.getDescription().getWireguardKey())
        && state.nodes().values().stream()
            .anyMatch(other -> key.equals(other.getDescription().getWireguardKey()))) {
      node.getDescriptionBuilder().clearWireguardKey();
    }
    var added =
        tunnelKeys(reported).filter(each -> tunnelKeys(before).noneMatch(each::equals)).toList();
    if (!added.isEmpty()
        && state.nodes().values().stream()
            .flatMap(PeerAddressConflicts::tunnelKeys)
            .anyMatch(added::contains)) {
      node.getDescriptionBuilder()
          .getTunnelBuilder()
          .clearKey()
          .clearNextKey()
          .setError("another node has its key");
    }
    if (!addresses(reported).equals(addresses(before))) {
      node.setDataPathSince(Times.timestamp(now));
    }
    return node.build();
  }

  private static Stream<ByteString> tunnelKeys(Node node) {
    var tunnel = node.getDescription().getTunnel();
    return Stream.of(tunnel.getKey(), tunnel.getNextKey()).filter(key -> !key.isEmpty());
  }

  /// A node's advertised address, and then its data address if that differs.
  public static List<InetAddress> addresses(Node node) {
    return Stream.of(NumericAddress.parse(node.getStatus().getAddr()), address(node))
        .flatMap(Optional::stream)
        .distinct()
        .toList();
  }

  /// The node that each address leads to inside the tunnel. A node that is down yields to one that
  /// is not, and a worker to a manager, which may have been restored in the worker's place.
  public static Map<InetAddress, Node> owners(ClusterState state) {
    var owners = new HashMap<InetAddress, Node>();
    state.nodes().values().stream()
        .sorted(
            Comparator.comparing(NodeStates::isDown)
                .thenComparing(node -> !node.hasManagerStatus())
                .thenComparing(PeerAddressConflicts::since))
        .forEach(node -> addresses(node).forEach(address -> owners.putIfAbsent(address, node)));
    return owners;
  }

  /// The nodes that take part in overlay networks, by id. WireGuard gives an address to the last
  /// key that names it, so a node that yields its address to another is listed without its key.
  static Map<String, NetworkPeer> peers(ClusterState state) {
    var claimants = new HashMap<Optional<InetAddress>, List<Node>>();
    for (var node : state.nodes().values()) {
      if (!node.getDescription().getWireguardKey().isEmpty()) {
        claimants.computeIfAbsent(address(node), _ -> new ArrayList<>()).add(node);
      }
    }
    var peers = new TreeMap<String, NetworkPeer>();
    for (var node : state.nodes().values()) {
      var peer = NetworkMembers.peer(node);
      if (peer != null) {
        var rivals = claimants.getOrDefault(address(node), List.of());
        var yields = rivals.stream().anyMatch(rival -> yields(node, rival));
        var told = yields ? peer.toBuilder().clearWireguardKey() : peer.toBuilder();
        told.setGivenUp(peer.getUnreachable() && !LostTasks.awaitsReplicas(state, node.getId()));
        peers.put(node.getId(), told.build());
      }
    }
    return peers;
  }

  /// A node that is down yields to its successor. If it is unknown which was first, both yield.
  private static boolean yields(Node node, Node rival) {
    if (rival.getId().equals(node.getId()) || NetworkMembers.peer(rival) == null) {
      return false;
    }
    if (NodeStates.isDown(node) != NodeStates.isDown(rival)) {
      return NodeStates.isDown(node);
    }
    return !since(node).isBefore(since(rival));
  }

  private static Instant since(Node node) {
    return Times.instant(node.hasDataPathSince() ? node.getDataPathSince() : node.getCreatedAt());
  }

  private static Optional<InetAddress> address(Node node) {
    return NumericAddress.parse(NetworkMembers.dataPathAddr(node));
  }
}
