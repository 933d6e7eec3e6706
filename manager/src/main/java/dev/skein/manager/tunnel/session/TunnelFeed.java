package dev.skein.manager.tunnel.session;

import dev.skein.manager.network.NetworkCatalog;
import dev.skein.manager.session.feed.FeedOutput;
import dev.skein.manager.session.feed.NodeFeed;
import dev.skein.manager.session.feed.TableHistory;
import dev.skein.manager.session.network.PeerAddressConflicts;
import dev.skein.manager.tunnel.state.ClusterTunnel;
import dev.skein.model.node.NodeStates;
import dev.skein.model.tunnel.Tunnels;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.TableVersion;
import dev.skein.proto.v1.TunnelPeer;
import dev.skein.proto.v1.TunnelPhase;
import dev.skein.proto.v1.TunnelUpdate;
import dev.skein.state.ClusterState;
import dev.skein.state.Commit;
import dev.skein.state.Kinds;
import dev.skein.state.ObjectChange;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;

/// Sends each node the tunnel's settings and peers: those that it lacks when its session begins,
/// and then the changes of each commit.
public final class TunnelFeed implements NodeFeed {
  private static final String PEERS = "peers";

  private final FeedOutput output;
  private final TableHistory history = new TableHistory("tunnel");
  private final Set<String> receivers = new TreeSet<>();
  private TunnelUpdate settings;
  private Map<String, TunnelPeer> peers;

  public TunnelFeed(FeedOutput output, ClusterState state) {
    this.output = output;
    settings = settings(state);
    peers = Map.of();
    refreshPeers(state);
  }

  /// Handles a new session, before any other table.
  public void subscribe(String nodeId, TableVersion known) {
    receivers.add(nodeId);
    var changes = history.changesSince(known, 0);
    send(
        nodeId,
        changes == null
            ? update(peers.keySet()).setComplete(true).build()
            : update(changes.getOrDefault(PEERS, Set.of())).build());
  }

  @Override
  public void closed(String nodeId) {
    receivers.remove(nodeId);
  }

  @Override
  public void committed(Commit commit) {
    if (commit.changes().stream().noneMatch(TunnelFeed::mayChangeTable)) {
      return;
    }
    var sentSettings = settings;
    settings = settings(commit.after());
    var changes = update(refreshPeers(commit.after())).build();
    if (!changes.equals(sentSettings)) {
      receivers.forEach(nodeId -> send(nodeId, changes));
    }
  }

  /// Every node's state changes around its return to a new leader, which concerns no peer.
  private static boolean mayChangeTable(ObjectChange<?> change) {
    if (change.before() instanceof Node before && change.after() instanceof Node after) {
      return NodeStates.isDown(before) != NodeStates.isDown(after)
          || !before.getStatus().getAddr().equals(after.getStatus().getAddr())
          || !before.getStatus().getSeenAddr().equals(after.getStatus().getSeenAddr())
          || before.hasManagerStatus() != after.hasManagerStatus()
          || !before.getDataPathSince().equals(after.getDataPathSince())
          || !before.getDescription().equals(after.getDescription());
    }
    return change.is(Kinds.NODE) || change.is(Kinds.CLUSTER);
  }

  @Override
  public void reset(ClusterState state) {
    settings = settings(state);
    refreshPeers(state);
  }

  /// Returns the ids of the peers that have changed.
  private Set<String> refreshPeers(ClusterState state) {
    var before = peers;
    peers = peers(state);
    var changed = history.recordAll(PEERS, before, peers);
    history.checkpoint();
    return changed;
  }

  private TunnelUpdate.Builder update(Set<String> peerIds) {
    var update = settings.toBuilder();
    for (var id : peerIds) {
      var peer = peers.get(id);
      if (peer == null) {
        update.addRemovedPeers(id);
      } else {
        update.addPeers(peer);
      }
    }
    return update;
  }

  private void send(String nodeId, TunnelUpdate update) {
    var message = DispatcherMessage.newBuilder().setTunnel(update);
    output.send(nodeId, message.setTableVersion(history.version(0)));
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
