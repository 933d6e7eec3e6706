package dev.skein.manager.tunnel.admission;

import static dev.skein.manager.rpc.Rejection.invalid;
import static dev.skein.manager.rpc.Rejection.precondition;

import dev.skein.common.net.NumericAddress;
import dev.skein.manager.network.NetworkCatalog;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.state.ServicePorts;
import dev.skein.manager.session.network.PeerAddressConflicts;
import dev.skein.manager.tunnel.state.ClusterTunnel;
import dev.skein.manager.tunnel.state.TunnelProgress;
import dev.skein.model.node.NodeStates;
import dev.skein.model.route.RouteCheck;
import dev.skein.model.tunnel.Tunnels;
import dev.skein.proto.v1.IssueCertificateRequest;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.TunnelPhase;
import dev.skein.proto.v1.TunnelSettings;
import dev.skein.state.ClusterState;
import java.util.stream.Collectors;

/// Validates the tunnel's settings, and the services and joining nodes of a cluster that has it.
public final class TunnelRules {
  private static final int REASONS_SHOWN = 10;

  private TunnelRules() {}

  /// Checks the port by itself, and against the two ports of the overlay networks.
  public static void check(TunnelSettings settings, int dataPathPort) throws Rejection {
    var port = Tunnels.port(settings);
    if (port < 0 || port > RouteCheck.PORT_MAX) {
      throw invalid(
          "invalid encrypt-port %s: must be between 1 and %d",
          Integer.toUnsignedString(port), RouteCheck.PORT_MAX);
    }
    if (settings.getEnabled() && (port == dataPathPort || port == dataPathPort + 1)) {
      throw invalid("encrypt-port %d is a port of the overlay networks: choose another one", port);
    }
  }

  /// Checks new settings against the cluster's nodes and published ports.
  public static void checkChange(ClusterState state, TunnelSettings settings) throws Rejection {
    check(settings, NetworkCatalog.dataPathPort(state));
    var before = ClusterTunnel.settings(state);
    var port = Tunnels.port(settings);
    if (!settings.getEnabled() || (before.getEnabled() && Tunnels.port(before) == port)) {
      return;
    }
    if (ClusterTunnel.phase(state) == TunnelPhase.TUNNEL_PHASE_ON) {
      throw precondition(
          "encrypt-port can't change while encryption is on, because a closed port would part all"
              + " nodes: run \"skein swarm update --encrypt=false\" first");
    }
    for (var service : state.services().values()) {
      if (ServicePorts.askedAndHeld(service)
          .anyMatch(each -> ClusterTunnel.needs(settings, each))) {
        throw invalid(
            "port %d/udp is already in use by service '%s': choose another one with --encrypt-port",
            port, service.getSpec().getName());
      }
    }
    var obstacles = TunnelProgress.obstacles(state);
    if (!obstacles.isEmpty()) {
      throw precondition(
          "%d of %d nodes can't encrypt:%s",
          obstacles.size(),
          state.nodes().size(),
          state.nodes().values().stream()
              .filter(node -> obstacles.containsKey(node.getId()))
              .map(node -> "\n  " + NodeNames.of(node) + ": " + obstacles.get(node.getId()))
              .sorted()
              .limit(REASONS_SHOWN)
              .collect(Collectors.joining()));
    }
  }

  /// Checks that a service does not publish the tunnel's port.
  public static void checkPorts(ClusterState state, ServiceSpec spec) throws Rejection {
    for (var port : spec.getEndpointSpec().getPortsList()) {
      if (ClusterTunnel.needs(ClusterTunnel.settings(state), port)) {
        throw invalid(
            "port '%d/udp' is already in use by the encryption between nodes: publish another one",
            port.getPublishedPort());
      }
    }
  }

  /// Checks that a joining node can encrypt, has an address of its own, and would exchange no plain
  /// text with another machine.
  public static void checkJoin(ClusterState state, String nodeId, IssueCertificateRequest request)
      throws Rejection {
    if (!ClusterTunnel.settings(state).getEnabled()
        || (!ClusterTunnel.isRequired(state)
            && ClusterTunnel.isOnOneMachine(state, request.getAddr()))) {
      return;
    }
    if (ClusterTunnel.phase(state) != TunnelPhase.TUNNEL_PHASE_ON) {
      throw Rejection.notYet(
          "no other machine can join until the swarm encrypts the traffic between its nodes. Join"
              + " again once \"skein info\" on a manager shows \"Encryption: on\", or allow plain"
              + " text there with %s. Encryption waits for:%s",
          Tunnels.OPT_OUT,
          TunnelProgress.waits(state).stream()
              .map(wait -> "\n  " + wait)
              .collect(Collectors.joining()));
    }
    var refusal =
        ClusterTunnel.refusal(
            state, NodeDescription.newBuilder().addCapabilities(request.getTunnel()).build());
    if (refusal != null) {
      throw precondition("%s", refusal);
    }
    var owner =
        NumericAddress.parse(request.getAddr())
            .map(PeerAddressConflicts.owners(state)::get)
            .orElse(null);
    if (owner != null && !owner.getId().equals(nodeId) && !NodeStates.isDown(owner)) {
      throw precondition("this node can't join: %s", ClusterTunnel.taken(request.getAddr(), owner));
    }
  }
}
