package dev.skein.manager.route.state;

import dev.skein.model.network.Ports;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.ApiSettings;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.Route;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.List;

/// The managers' API port and its route.
public final class ApiPortSettings {
  private ApiPortSettings() {}

  public static ApiSettings settings(ClusterState state) {
    return state.clusterOrEmpty().getSpec().getApi();
  }

  /// Returns the API's route, if any, with the certificate that any route of its host would get.
  public static List<Route> routes(ApiSettings api) {
    return api.getRoute().isEmpty()
        ? List.of()
        : List.of(Route.newBuilder().setHost(api.getRoute()).setTargetPort(api.getPort()).build());
  }

  /// Whether the managers need the published port for themselves.
  public static boolean needs(ApiSettings api, PortConfig port) {
    return api.getPort() != 0
        && port.getPublishedPort() == api.getPort()
        && Ports.protocol(port) == Protocol.PROTOCOL_TCP;
  }

  /// Returns the `HOST:PORT`s for clients to try, first those that outlast a change of managers.
  public static List<String> addresses(ClusterState state) {
    var api = settings(state);
    if (api.getPort() == 0) {
      return List.of();
    }
    var addresses = new ArrayList<String>();
    if (!api.getRoute().isEmpty()) {
      addresses.add(address(api.getRoute(), Routes.httpsPort(ClusterRoutes.config(state))));
    }
    api.getNamesList().forEach(name -> addresses.add(address(name, api.getPort())));
    for (var manager : state.managers()) {
      addresses.add(
          manager.getManagerStatus().getAddr().replaceFirst("[0-9]+$", "") + api.getPort());
    }
    return addresses.stream().distinct().toList();
  }

  /// Formats `HOST:PORT`, with brackets around an IPv6 address.
  public static String address(String host, int port) {
    return (host.contains(":") ? "[" + host + "]" : host) + ":" + port;
  }
}
