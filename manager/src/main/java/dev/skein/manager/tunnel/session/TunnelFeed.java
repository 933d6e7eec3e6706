package dev.skein.manager.tunnel.session;

import dev.skein.manager.network.NetworkCatalog;
import dev.skein.manager.session.feed.FeedOutput;
import dev.skein.manager.session.feed.NodeFeed;
import dev.skein.manager.session.network.PeerAddressConflicts;
import dev.skein.manager.tunnel.state.ClusterTunnel;
import dev.skein.model.node.NodeStates;
import dev.skein.model.tunnel.Tunnels;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.TunnelPeer;
import dev.skein.proto.v1.TunnelPhase;
import dev.skein.proto.v1.TunnelUpdate;
import dev.skein.state.ClusterState;
import dev.skein.state.Commit;
import dev.skein.state.Kinds;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;

/// Sends each node the tunnel's settings and peers: all of them when its session begins, and then
/// the changes of each commit.
public final class TunnelFeed implements NodeFeed {
  private final FeedOutput output;
  private final Set<String> receivers = new TreeSet<>();
  private TunnelUpdate settings;
  private Map<String, TunnelPeer> peers;

  public TunnelFeed(FeedOutput output, ClusterState state) {
    this.output = output;
    settings = settings(state);
    peers = peers(state);
  }

  /// Handles a new session, before any other table. An older release would not know the message.
  public void subscribe(String nodeId, int featureLevel) {
    if (featureLevel >= Feature.FEATURE_PROJECTS_VALUE) {
      receivers.add(nodeId);
      send(nodeId, settings.toBuilder().setComplete(true).addAllPeers(peers.values()).build());
    }
  }

  @Override
  public void closed(String nodeId) {
    receivers.remove(nodeId);
  }

  @Override
  public void committed(Commit commit) {
    if (commit.changes().stream()
        .noneMatch(each -> each.is(Kinds.NODE) || each.is(Kinds.CLUSTER))) {
      return;
    }
    var sentSettings = settings;
    var sentPeers = peers;
    reset(commit.after());
    var update = settings.toBuilder();
    peers.values().stream()
        .filter(peer -> !peer.equals(sentPeers.get(peer.getNodeId())))
        .forEach(update::addPeers);
    sentPeers.keySet().stream()
        .filter(id -> !peers.containsKey(id))
        .forEach(update::addRemovedPeers);
    var changes = update.build();
    if (!changes.equals(sentSettings)) {
      receivers.forEach(nodeId -> send(nodeId, changes));
    }
  }

  @Override
  public void reset(ClusterState state) {
    settings = settings(state);
    peers = peers(state);
  }

  private void send(String nodeId, TunnelUpdate update) {
    output.send(nodeId, DispatcherMessage.newBuilder().setTunnel(update));
  }

  private static TunnelUpdate settings(ClusterState state) {
    return TunnelUpdate.newBuilder()
        .setPhase(ClusterTunnel.phase(state))
        .setPort(Tunnels.port(ClusterTunnel.settings(state)))
        .setDataPathPort(NetworkCatalog.dataPathPort(state))
        .build();
  }

  private static Map<String, TunnelPeer> peers(ClusterState state) {
    var peers = new TreeMap<String, TunnelPeer>();
    if (ClusterTunnel.phase(state) == TunnelPhase.TUNNEL_PHASE_OFF) {
      return peers;
    }
    var owners = PeerAddressConflicts.owners(state);
    for (var node : state.nodes().values()) {
      var peer =
          TunnelPeer.newBuilder()
              .setNodeId(node.getId())
              .setSeenAddr(node.getStatus().getSeenAddr())
              .setKey(node.getDescription().getTunnel().getKey())
              .setNextKey(node.getDescription().getTunnel().getNextKey())
              .setManager(node.hasManagerStatus())
              .setDown(NodeStates.isDown(node));
      node.getDescription().getTunnel().getUnreachedNodeIdsList().stream()
          .filter(id -> Stream.ofNullable(state.nodes().get(id)).anyMatch(Node::hasManagerStatus))
          .forEach(peer::addUnreachedManagerIds);
      PeerAddressConflicts.addresses(node).stream()
          .filter(address -> node.equals(owners.get(address)))
          .forEach(address -> peer.addAddrs(address.getHostAddress()));
      peers.put(node.getId(), peer.build());
    }
    return peers;
  }
}
