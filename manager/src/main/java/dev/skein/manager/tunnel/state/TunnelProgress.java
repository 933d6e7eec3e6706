package dev.skein.manager.tunnel.state;

import dev.skein.manager.node.NodeNames;
import dev.skein.manager.session.network.PeerAddressConflicts;
import dev.skein.model.NodeStates;
import dev.skein.model.Tunnels;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.TunnelPhase;
import dev.skein.state.ClusterState;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Judges how far the nodes have put the tunnel's phase into effect. Pure.
public final class TunnelProgress {
  private TunnelProgress() {}

  /// Returns what keeps the phase from being in effect, as sentences. Nobody waits for a node that
  /// is down.
  public static List<String> waits(ClusterState state) {
    var waits = new ArrayList<String>();
    var owners = PeerAddressConflicts.owners(state);
    var phase = ClusterTunnel.phase(state);
    for (var node : ClusterTunnel.liveNodes(state)) {
      var fault = phase == TunnelPhase.TUNNEL_PHASE_OFF ? null : fault(node, owners);
      if (fault != null) {
        waits.add("%s can't encrypt: %s".formatted(NodeNames.of(node), fault));
      } else if (node.getDescription().getTunnel().getPhase() != phase) {
        waits.add(NodeNames.of(node) + " has not applied the setting");
      } else {
        for (var peer : unreached(state, node)) {
          waits.add(
              "%s does not reach %s: allow %s"
                  .formatted(NodeNames.of(node), NodeNames.of(peer), rule(state, node, peer)));
        }
      }
    }
    return waits.stream().sorted().toList();
  }

  /// Why a node does not encrypt; null if nothing is known against it.
  ///
  /// @param owners as [PeerAddressConflicts#owners]
  public static @Nullable String fault(Node node, Map<InetAddress, Node> owners) {
    var obstacle = ClusterTunnel.obstacle(node, owners);
    var error = node.getDescription().getTunnel().getError();
    return obstacle != null || error.isEmpty() ? obstacle : error;
  }

  /// The peers that don't answer a node, although they are not down.
  public static List<Node> unreached(ClusterState state, Node node) {
    return node.getDescription().getTunnel().getUnreachedNodeIdsList().stream()
        .map(state::node)
        .filter(Objects::nonNull)
        .filter(peer -> !NodeStates.isDown(peer))
        .toList();
  }

  /// The firewall rule that lets one node reach another, as in `2377/udp from A to B`.
  public static String rule(ClusterState state, Node from, Node to) {
    return "%d/udp from %s to %s"
        .formatted(
            Tunnels.port(ClusterTunnel.settings(state)),
            NodeStates.outerAddress(from),
            NodeStates.outerAddress(to));
  }
}
