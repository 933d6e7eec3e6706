package dev.skein.overlay.table;

import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.NetworkPeer;
import dev.skein.proto.v1.NetworkUpdate;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/// All that a node knows of the cluster's networks. Immutable.
///
/// @param networks those with an endpoint on this node, by id
/// @param peers the nodes that may send overlay traffic, this one included, by id
/// @param port the UDP port of VXLAN; 0 until the managers have told it
/// @param ingress the settings of the routing mesh
public record NetworkTable(
    Map<String, Overlay> networks, Map<String, NetworkPeer> peers, int port, Network ingress) {

  /// What a node knows before its first session.
  public static final NetworkTable EMPTY =
      new NetworkTable(Map.of(), Map.of(), 0, Network.getDefaultInstance());

  /// This table after an update, or after one part of it.
  public NetworkTable with(NetworkUpdate update) {
    var base = update.getComplete() ? EMPTY : this;
    var newNetworks = new TreeMap<>(base.networks);
    update.getRemovedNetworksList().forEach(newNetworks::remove);
    for (var delta : update.getNetworksList()) {
      var id = delta.getNetworkId();
      newNetworks.put(id, newNetworks.getOrDefault(id, Overlay.EMPTY).with(delta));
    }
    var newPeers = new TreeMap<>(base.peers);
    update.getRemovedPeersList().forEach(newPeers::remove);
    update.getPeersList().forEach(peer -> newPeers.put(peer.getNodeId(), peer));
    return new NetworkTable(
        Collections.unmodifiableMap(newNetworks),
        Collections.unmodifiableMap(newPeers),
        update.getComplete() ? update.getDataPathPort() : port,
        update.hasIngress() ? update.getIngress() : base.ingress);
  }

  /// This table with the endpoints of these nodes, and then those of restarting nodes, left out of
  /// [Overlay#ready], where a service has others. [#whole] stays the same.
  public NetworkTable avoiding(Set<String> nodeIds) {
    var restarting =
        peers.values().stream()
            .filter(NetworkPeer::getRestarting)
            .map(NetworkPeer::getNodeId)
            .collect(Collectors.toSet());
    if (nodeIds.isEmpty() && restarting.isEmpty()) {
      return this;
    }
    var changed = new TreeMap<>(networks);
    changed.replaceAll((_, overlay) -> overlay.avoiding(List.of(nodeIds, restarting)));
    return new NetworkTable(Collections.unmodifiableMap(changed), peers, port, ingress);
  }

  /// The update that turns any table into this one.
  public NetworkUpdate whole() {
    return NetworkUpdate.newBuilder()
        .setComplete(true)
        .addAllNetworks(networks.values().stream().map(Overlay::whole).toList())
        .addAllPeers(peers.values())
        .setDataPathPort(port)
        .setIngress(ingress)
        .build();
  }
}
