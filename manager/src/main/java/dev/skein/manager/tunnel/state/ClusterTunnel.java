package dev.skein.manager.tunnel.state;

import dev.skein.common.net.NumericAddress;
import dev.skein.manager.node.NodeNames;
import dev.skein.model.network.Ports;
import dev.skein.model.node.NodeStates;
import dev.skein.model.tunnel.Tunnels;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.TunnelPhase;
import dev.skein.proto.v1.TunnelSettings;
import dev.skein.state.ClusterState;
import java.net.InetAddress;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Reads the tunnel's settings and members from the state. Pure.
public final class ClusterTunnel {
  private ClusterTunnel() {}

  public static TunnelSettings settings(ClusterState state) {
    return state.clusterOrEmpty().getSpec().getTunnel();
  }

  public static TunnelPhase phase(ClusterState state) {
    return state.clusterOrEmpty().getTunnelPhase();
  }

  /// The nodes that are not down.
  public static List<Node> liveNodes(ClusterState state) {
    return state.nodes().values().stream().filter(node -> !NodeStates.isDown(node)).toList();
  }

  /// Whether the tunnel listens at this published port.
  public static boolean needs(TunnelSettings settings, PortConfig port) {
    return settings.getEnabled()
        && Ports.protocol(port) == Protocol.PROTOCOL_UDP
        && port.getPublishedPort() == Tunnels.port(settings);
  }

  /// Says that another node has an address, and what to do.
  public static String taken(String address, Node owner) {
    return "node %s has the address %s already: join with another --advertise-addr; in an encrypted swarm, a worker with --behind-nat can have any unused address"
        .formatted(NodeNames.of(owner), address);
  }

  /// Whether every node must take part in the tunnel. A cluster whose founder can't encrypt has the
  /// setting, but not yet the tunnel.
  public static boolean isRequired(ClusterState state) {
    return settings(state).getEnabled() && phase(state) != TunnelPhase.TUNNEL_PHASE_OFF;
  }

  /// Whether all nodes, and any further addresses, are on one machine.
  public static boolean isOnOneMachine(ClusterState state, String... further) {
    var addresses = state.nodes().values().stream().map(node -> node.getStatus().getAddr());
    return Stream.concat(addresses, Stream.of(further))
            .map(address -> isLoopback(address) ? "loopback" : address)
            .distinct()
            .count()
        <= 1;
  }

  /// Whether all nodes have loopback addresses, as in a local cluster.
  public static boolean isLocal(ClusterState state) {
    return state.nodes().values().stream().allMatch(node -> isLoopback(node.getStatus().getAddr()));
  }

  private static boolean isLoopback(String address) {
    return NumericAddress.parse(address).filter(InetAddress::isLoopbackAddress).isPresent();
  }

  /// Why the cluster refuses a node with this description; null if it does not.
  public static @Nullable String refusal(ClusterState state, NodeDescription node) {
    var lack = isRequired(state) ? Tunnels.lack(node) : null;
    return lack == null
        ? null
        : "the swarm encrypts the traffic between its nodes, and this node can't: %s; to allow plain text instead, run %s on a manager"
            .formatted(lack, Tunnels.OPT_OUT);
  }
}
