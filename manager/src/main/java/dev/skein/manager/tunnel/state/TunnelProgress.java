package dev.skein.manager.tunnel.state;

import dev.skein.manager.node.NodeNames;
import dev.skein.manager.session.network.PeerAddressConflicts;
import dev.skein.model.node.NodeStates;
import dev.skein.model.tunnel.Tunnels;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.TunnelPhase;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;

/// Judges how far the nodes have put the tunnel's phase into effect. Nodes that are down don't
/// count. Pure.
public final class TunnelProgress {
  private static final int WAITS_MAX = 10;

  private TunnelProgress() {}

  /// Returns the first things that keep the phase from being in effect, as sentences.
  public static List<String> waits(ClusterState state) {
    var waits = new ArrayList<String>();
    var faults = faults(state);
    for (var node : ClusterTunnel.liveNodes(state)) {
      var name = NodeNames.of(node);
      if (faults.containsKey(node.getId())) {
        waits.add(name + ": " + faults.get(node.getId()));
      } else {
        for (var peer : unreached(state, node)) {
          waits.add(
              "%s does not reach %s: allow %s"
                  .formatted(name, NodeNames.of(peer), rule(state, node, peer)));
        }
      }
    }
    return waits.stream().sorted().limit(WAITS_MAX).toList();
  }

  /// Why nodes are not in the cluster's phase, by their ids.
  public static Map<String, String> faults(ClusterState state) {
    var phase = ClusterTunnel.phase(state);
    var faults = new TreeMap<String, String>();
    for (var node : ClusterTunnel.liveNodes(state)) {
      var tunnel = node.getDescription().getTunnel();
      if (!tunnel.getError().isEmpty()) {
        faults.put(node.getId(), tunnel.getError());
      } else if (tunnel.getPhase() != phase) {
        faults.put(node.getId(), "it has not applied the setting yet");
      }
    }
    if (phase != TunnelPhase.TUNNEL_PHASE_OFF || ClusterTunnel.settings(state).getEnabled()) {
      faults.putAll(obstacles(state));
    }
    return faults;
  }

  /// Why nodes can't take part in the tunnel at all, by their ids.
  public static Map<String, String> obstacles(ClusterState state) {
    var owners = PeerAddressConflicts.owners(state);
    var obstacles = new TreeMap<String, String>();
    for (var node : ClusterTunnel.liveNodes(state)) {
      var lack = Tunnels.lack(node.getDescription());
      // Managers learn a node's platform and capabilities when it first connects.
      if (lack != null && node.getDescription().hasPlatform()) {
        obstacles.put(node.getId(), lack);
      }
      for (var address : PeerAddressConflicts.addresses(node)) {
        var owner = owners.getOrDefault(address, node);
        if (!owner.equals(node)) {
          obstacles.put(node.getId(), ClusterTunnel.taken(address.getHostAddress(), owner));
        }
      }
    }
    return obstacles;
  }

  /// The peers that don't answer a node.
  public static List<Node> unreached(ClusterState state, Node node) {
    return node.getDescription().getTunnel().getUnreachedNodeIdsList().stream()
        .map(state::node)
        .filter(Objects::nonNull)
        .filter(peer -> !NodeStates.isDown(peer))
        .toList();
  }

  /// The firewall rule that lets one node reach another, as in `2377/udp from A to B`.
  public static String rule(ClusterState state, Node from, Node to) {
    var port = Tunnels.port(ClusterTunnel.settings(state));
    return "%d/udp from %s to %s"
        .formatted(port, NodeStates.outerAddress(from), NodeStates.outerAddress(to));
  }
}
