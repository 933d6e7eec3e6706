package dev.skein.manager.route.state;

import dev.skein.common.net.NumericAddress;
import dev.skein.manager.service.state.ServicePorts;
import dev.skein.model.network.AddressLists;
import dev.skein.model.network.Networks;
import dev.skein.model.network.Ports;
import dev.skein.model.route.RouteGuards;
import dev.skein.model.route.Routes;
import dev.skein.model.service.RuntimeKind;
import dev.skein.model.tunnel.Tunnels;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.TunnelPhase;
import dev.skein.state.ClusterState;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/// Finds the ways around the access control of a service's routes and ports. Pure.
public final class Bypasses {
  private Bypasses() {}

  /// Returns the bypasses that a valid spec has in this cluster.
  public static List<Bypass> of(ClusterState state, ServiceSpec spec) {
    return possible(spec).stream()
        .filter(bypass -> bypass.port() != null || !closesHostPorts(state, spec))
        .toList();
  }

  /// Returns the bypasses of a valid spec in a cluster that can't close ports on the host network.
  public static List<Bypass> possible(ServiceSpec spec) {
    var found = new ArrayList<Bypass>();
    var ports = spec.getEndpointSpec().getPortsList();
    for (var port : ports) {
      if (Ports.protocol(port) == Protocol.PROTOCOL_TCP && ServicePorts.isPublic(port)) {
        var routes =
            spec.getRoutesList().stream().filter(it -> it.getTargetPort() == port.getTargetPort());
        found.add(new Bypass(port, routes.flatMap(Bypasses::protections).toList()));
      }
    }
    if (Networks.isOnHost(spec.getTaskTemplate())) {
      var ofRoutes =
          spec.getRoutesList().stream()
              .filter(route -> !route.hasRedirect())
              .flatMap(Bypasses::protections);
      var ofPorts =
          ports.stream()
              .filter(port -> AddressLists.limits(port.getOptions().getAllowList()))
              .map(port -> "the allow-list of port " + ServicePorts.mapping(port));
      found.add(new Bypass(null, Stream.concat(ofRoutes, ofPorts).toList()));
    }
    found.removeIf(bypass -> bypass.protections().isEmpty());
    return found;
  }

  private static Stream<String> protections(Route route) {
    return RouteGuards.names(route).stream()
        .map(name -> name.equals("addresses") ? "allow-list" : name)
        .map(name -> "the %s of %s".formatted(name, Routes.address(route)));
  }

  /// A node that encrypts closes the ports that it gives to tasks. A process is told to listen on
  /// its node's address, so no other machine reaches it in a cluster on loopback addresses.
  private static boolean closesHostPorts(ClusterState state, ServiceSpec spec) {
    var cluster = state.clusterOrEmpty();
    var nodes = state.nodes().values();
    var isEncrypted =
        cluster.getSpec().getTunnel().getEnabled()
            && cluster.getTunnelPhase() == TunnelPhase.TUNNEL_PHASE_ON
            && nodes.stream().allMatch(node -> Tunnels.lack(node.getDescription()) == null);
    return isEncrypted
        || (!RuntimeKind.of(spec.getTaskTemplate()).hasImage()
            && nodes.stream().allMatch(Bypasses::isOnLoopback));
  }

  private static boolean isOnLoopback(Node node) {
    return NumericAddress.parse(node.getStatus().getAddr())
        .filter(InetAddress::isLoopbackAddress)
        .isPresent();
  }
}
