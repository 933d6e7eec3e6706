package dev.skein.manager.route.state;

import dev.skein.manager.service.state.ServicePorts;
import dev.skein.model.access.ApiToken;
import dev.skein.model.route.AuthAddress;
import dev.skein.model.route.RouteText;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.RouteTls;
import dev.skein.proto.v1.RoutingConfig;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.UniqueClaims;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The routes of a cluster, and the nodes that serve them. A service being removed has no routes.
public final class ClusterRoutes {
  private ClusterRoutes() {}

  /// A route with the service that has it.
  public record Entry(Service service, Route route) {}

  /// The route that has exactly this host and path.
  static @Nullable Entry find(ClusterState state, String host, String path) {
    var id = state.claims().get(UniqueClaims.route(host, path));
    var service = id == null ? null : state.service(id);
    return RouteReferences.of(service).stream()
        .filter(route -> Routes.address(route).equals(host + path))
        .map(route -> new Entry(Objects.requireNonNull(service), route))
        .findFirst()
        .orElse(null);
  }

  /// Returns the route that answers the checks at an address, or null if none can be asked.
  public static @Nullable Entry authenticator(ClusterState state, AuthAddress address) {
    var covering = covering(state, address);
    var obstacle = AuthAddress.obstacle(covering.stream().map(Entry::route).toList());
    return obstacle == null ? covering.getFirst() : null;
  }

  static List<Entry> covering(ClusterState state, AuthAddress address) {
    return address.prefixes().stream()
        .map(path -> find(state, address.host(), path))
        .filter(Objects::nonNull)
        .toList();
  }

  /// Whether a service has a route with this route's address.
  public static boolean isTaken(ClusterState state, Route route) {
    return find(state, route.getHost(), route.getPath()) != null;
  }

  /// The routes that deployments and removals hold closed, and whose addresses no service has.
  public static List<Route> held(ClusterState state) {
    var held = new LinkedHashMap<String, Route>();
    Stream.concat(
            state.clusterOrEmpty().getHeldRoutesList().stream(),
            state.objects(Kinds.STACK).values().stream()
                .flatMap(stack -> stack.getHeldRoutesList().stream()))
        .filter(route -> !isTaken(state, route))
        .forEach(route -> held.put(Routes.address(route), withTlsOfHost(state, route)));
    return List.copyOf(held.values());
  }

  /// A service may have got a route on the host since the route was held.
  private static Route withTlsOfHost(ClusterState state, Route held) {
    return state.claims().valuesWithPrefix(UniqueClaims.route(held.getHost(), "")).stream()
        .flatMap(id -> RouteReferences.of(state.service(id)).stream())
        .filter(route -> route.getHost().equals(held.getHost()))
        .findFirst()
        .map(it -> RouteTable.moved(held, Routes.address(held), new RouteTable.Entry("", it)))
        .orElse(held);
  }

  public static List<Entry> all(ClusterState state) {
    var all = new ArrayList<Entry>();
    for (var id : new LinkedHashSet<>(ownerIds(state))) {
      var service = Objects.requireNonNull(state.service(id));
      service.getSpec().getRoutesList().forEach(route -> all.add(new Entry(service, route)));
    }
    return all;
  }

  public static boolean isEmpty(ClusterState state) {
    return ApiPortSettings.settings(state).getRoute().isEmpty()
        && !state.claims().valuesWithPrefix(UniqueClaims.ROUTES).iterator().hasNext();
  }

  /// The ids of the routes' services, one for each route.
  public static Collection<String> ownerIds(ClusterState state) {
    return state.claims().valuesWithPrefix(UniqueClaims.ROUTES);
  }

  public static RoutingConfig config(ClusterState state) {
    return state.clusterOrEmpty().getSpec().getRouting();
  }

  /// Whether the node has the label for serving routes, and so gets their keys. Only managers set
  /// such labels.
  public static boolean isChosen(ClusterState state, Node node) {
    return isChosen(config(state), node);
  }

  public static boolean isChosen(RoutingConfig config, Node node) {
    var wanted = config.getNodeLabel().split("=", 2);
    var value = node.getSpec().getLabelsMap().get(wanted[0]);
    return wanted[0].isEmpty()
        || (value != null && (wanted.length == 1 || value.equals(wanted[1])));
  }

  /// Describes the service that has the route, or serves its host with other TLS; null if none
  /// does.
  public static @Nullable String rival(ClusterState state, String serviceId, Route route) {
    if (route.getHost().equals(ApiPortSettings.settings(state).getRoute())
        || route.getHost().equals(ApiToken.SERVER_NAME)) {
      return "host %s is already in use by the cluster's api-route".formatted(route.getHost());
    }
    var ownerId = state.claims().get(UniqueClaims.route(route.getHost(), route.getPath()));
    var owner = ownerId == null || ownerId.equals(serviceId) ? null : state.service(ownerId);
    if (owner != null) {
      return "route %s is already in use by service '%s' (%s)"
          .formatted(Routes.address(route), owner.getSpec().getName(), owner.getId());
    }
    // The routes of a host agree, so checking one of them is enough.
    var other =
        state.claims().valuesWithPrefix(UniqueClaims.route(route.getHost(), "")).stream()
            .filter(id -> !id.equals(serviceId))
            .findFirst()
            .map(state::service)
            .orElse(null);
    return other == null ? null : disagreement(route, other.getSpec());
  }

  /// Returns why the route can't share its host with the routes of a spec, or null if it can.
  public static @Nullable String disagreement(Route route, ServiceSpec spec) {
    for (var other : spec.getRoutesList()) {
      if (other.getHost().equals(route.getHost()) && !tls(other).equals(tls(route))) {
        return "route %s has %s, but route %s of service '%s' has %s, and all routes of a host must agree"
            .formatted(
                Routes.address(route),
                tls(route),
                Routes.address(other),
                spec.getName(),
                tls(other));
      }
    }
    return null;
  }

  private static String tls(Route route) {
    return route.getTls() == RouteTls.ROUTE_TLS_SECRET
        ? "certificate=" + route.getCertificateSecret()
        : "tls=" + RouteText.name(Routes.tls(route));
  }

  /// Describes another service that publishes a port that routes need; null if there is none.
  public static @Nullable String publisher(
      ClusterState state, RoutingConfig config, String serviceId) {
    for (var other : state.services().values()) {
      if (other.getPendingDelete() || other.getId().equals(serviceId)) {
        continue;
      }
      for (var port : ServicePorts.askedAndHeld(other).toList()) {
        if (Routes.needs(config, port)) {
          return "routes need port %d, which is already in use by service '%s' (%s)"
              .formatted(port.getPublishedPort(), other.getSpec().getName(), other.getId());
        }
      }
    }
    return null;
  }

  /// Returns the obstacle that keeps a service from having the route now, or null if there is none.
  public static @Nullable String obstacle(ClusterState state, String serviceId, Route route) {
    return isEmpty(state)
        ? publisher(state, config(state), serviceId)
        : rival(state, serviceId, route);
  }
}
