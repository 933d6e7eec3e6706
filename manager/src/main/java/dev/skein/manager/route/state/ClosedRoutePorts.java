package dev.skein.manager.route.state;

import dev.skein.manager.service.state.ClosedPorts;
import dev.skein.model.node.NodePorts;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.PublishMode;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.RouteTls;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.List;

/// Names the nodes whose firewalls keep the proxy's ports closed, and says how to open them. Pure.
public final class ClosedRoutePorts {
  private ClosedRoutePorts() {}

  /// Returns sentences about the ports that these routes use. Every route uses the HTTP port, if
  /// only for redirects and certificate challenges.
  public static List<String> explain(ClusterState state, List<Route> routes) {
    var config = ClusterRoutes.config(state);
    var sentences = new ArrayList<String>();
    if (!routes.isEmpty()) {
      sentences.addAll(explain(state, Routes.httpPort(config)));
    }
    if (routes.stream().anyMatch(route -> route.getTls() != RouteTls.ROUTE_TLS_OFF)) {
      sentences.addAll(explain(state, Routes.httpsPort(config)));
    }
    return sentences;
  }

  private static List<String> explain(ClusterState state, int number) {
    // The proxy listens on the host, as a task on the network `host` does.
    var port =
        PortConfig.newBuilder()
            .setPublishMode(PublishMode.PUBLISH_MODE_HOST)
            .setPublishedPort(number)
            .setTargetPort(number)
            .build();
    var serving =
        state.nodes().values().stream()
            .filter(node -> ClusterRoutes.isChosen(state, node))
            .filter(node -> {
              var reserved = node.getDescription().getHost().getReservedPortsList();
              return NodePorts.find(reserved, port.getProtocol(), number, List.of()) == null;
            })
            .toList();
    return ClosedPorts.explain(state, null, port, true, serving);
  }
}
