package dev.skein.manager.route.state;

import dev.skein.manager.node.NodeNames;
import dev.skein.model.network.Ports;
import dev.skein.model.node.NodePorts;
import dev.skein.model.node.NodeStates;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Protocol;
import dev.skein.state.ClusterState;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Says which nodes' proxies do not serve the routes, by the nodes' descriptions. Pure.
public final class RouteProxies {
  private RouteProxies() {}

  /// The nodes that should serve routes, and that are not down.
  public static List<Node> nodes(ClusterState state) {
    return chosen(state).stream().filter(node -> ofReservation(state, node) == null).toList();
  }

  /// Works like [#nodes], but includes the nodes that leave a port of the routes to others.
  public static List<Node> chosen(ClusterState state) {
    return state.nodes().values().stream()
        .filter(node -> !NodeStates.isDown(node) && ClusterRoutes.isChosen(state, node))
        .toList();
  }

  /// Returns why no node serves routes, or null if one does.
  public static @Nullable RouteFault ofAll(ClusterState state) {
    var nodes = nodes(state);
    if (nodes.isEmpty() && !chosen(state).isEmpty()) {
      return ofReservation(state, chosen(state).getFirst());
    }
    if (nodes.isEmpty()) {
      var label = ClusterRoutes.config(state).getNodeLabel();
      return new RouteFault(
          "No node serves routes.",
          label.isEmpty()
              ? "Each node is down: see \"skein node ls\"."
              : "Give a ready node the label: \"skein node update --label-add %s NODE\"."
                  .formatted(label),
          false);
    }
    var faults = nodes.stream().map(node -> of(state, node)).filter(Objects::nonNull).toList();
    return faults.size() < nodes.size()
        ? null
        : faults.stream().filter(RouteFault::isStarting).findFirst().orElse(faults.getFirst());
  }

  private static @Nullable RouteFault ofReservation(ClusterState state, Node node) {
    var config = ClusterRoutes.config(state);
    var reserved = node.getDescription().getHost().getReservedPortsList();
    for (var number : List.of(Routes.httpPort(config), Routes.httpsPort(config))) {
      var port = NodePorts.find(reserved, Protocol.PROTOCOL_TCP, number, List.of());
      if (port != null) {
        return new RouteFault(
            "Node %s serves no routes on port %d, which is %s."
                .formatted(
                    NodeNames.of(node), number, NodePorts.reservation(port, NodeNames.of(node))),
            "End the reservation, or choose other ports with \"skein swarm update --http-port PORT"
                + " --https-port PORT\".",
            false);
      }
    }
    return null;
  }

  /// Returns why one of the [#chosen] nodes does not serve routes, or null if it does.
  public static @Nullable RouteFault of(ClusterState state, Node node) {
    var reservation = ClusterRoutes.isEmpty(state) ? null : ofReservation(state, node);
    if (reservation != null) {
      return reservation;
    }
    var name = NodeNames.of(node);
    if (node.getDescription().hasProxyOutage()) {
      var outage = node.getDescription().getProxyOutage();
      return new RouteFault(
          "Node %s serves no routes: %s.".formatted(name, outage.getReason()),
          "See its load with \"skein node top\", and run \"skein doctor\" on %s.".formatted(name),
          !outage.getOverdue());
    }
    var config = ClusterRoutes.config(state);
    for (var port : List.of(Routes.httpPort(config), Routes.httpsPort(config))) {
      var wanted = "published port " + Ports.text(Protocol.PROTOCOL_TCP, port);
      for (var capability : node.getDescription().getCapabilitiesList()) {
        if (!capability.getAvailable() && capability.getName().equals(wanted)) {
          return new RouteFault(
              "Node %s can't listen on port %d: %s.".formatted(name, port, capability.getReason()),
              "Free the port, or choose others with \"skein swarm update --http-port PORT"
                  + " --https-port PORT\".",
              false);
        }
      }
    }
    return null;
  }
}
