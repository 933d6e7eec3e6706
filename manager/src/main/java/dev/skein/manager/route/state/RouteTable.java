package dev.skein.manager.route.state;

import dev.skein.model.route.Routes;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.List;
import java.util.NavigableMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Finds the route that gets a request, as the proxies do. Owned by one thread.
public final class RouteTable {
  /// A route with the name of its service; "" if its paths are held closed.
  public record Entry(String service, Route route) {}

  private final NavigableMap<String, NavigableMap<String, Entry>> byHost = new TreeMap<>();

  /// Returns the routes of all services, and those that are held closed.
  public static RouteTable of(ClusterState state) {
    return withoutHeld(state, "");
  }

  /// Works like [#of], without the routes that this stack holds.
  public static RouteTable withoutHeld(ClusterState state, String stackId) {
    return withoutHeld(state, stackId, state.clusterOrEmpty().getHeldRoutesList());
  }

  /// @param removed the held routes of removed services
  static RouteTable withoutHeld(ClusterState state, String stackId, List<Route> removed) {
    var table = new RouteTable();
    removed.forEach(table::hold);
    for (var stack : state.objects(Kinds.STACK).values()) {
      if (!stack.getId().equals(stackId)) {
        stack.getHeldRoutesList().forEach(table::hold);
      }
    }
    ClusterRoutes.all(state)
        .forEach(each -> table.put(each.service().getSpec().getName(), each.route()));
    return table;
  }

  private void put(String service, Route route) {
    byHost
        .computeIfAbsent(route.getHost(), _ -> new TreeMap<>())
        .put(route.getPath(), new Entry(service, route));
  }

  /// Adds the routes of a spec, each in place of a route with its address.
  public void add(ServiceSpec spec) {
    spec.getRoutesList().forEach(route -> put(spec.getName(), route));
  }

  /// Adds a route that is held closed.
  public void hold(Route route) {
    put("", route);
  }

  public void remove(String service) {
    byHost.values().forEach(paths -> paths.values().removeIf(it -> it.service.equals(service)));
    byHost.values().removeIf(NavigableMap::isEmpty);
  }

  /// Returns the route that gets the requests for a host and a path, or null if they get a 404.
  public @Nullable Entry serving(String address) {
    var host = host(address);
    var path = address.substring(host.length());
    var paths = byHost.getOrDefault(host, byHost.get(wildcard(host)));
    for (var end = path.length(); paths != null && end >= 0; end = path.lastIndexOf('/', end - 1)) {
      var entry = paths.get(path.substring(0, end));
      if (entry != null) {
        return entry;
      }
    }
    return null;
  }

  public boolean hasWildcardFor(String address) {
    return byHost.containsKey(wildcard(host(address)));
  }

  /// Returns addresses that stand for all requests: in each of the tables, any request has the same
  /// route as one of them.
  public static SortedSet<String> addresses(List<RouteTable> tables) {
    var addresses = new TreeSet<String>();
    for (var table : tables) {
      table.byHost.forEach((host, paths) -> {
        paths.values().forEach(entry -> addresses.add(Routes.address(entry.route)));
        for (var other : tables) {
          var shadowed = other.byHost.get(wildcard(host));
          if (shadowed != null) {
            shadowed.keySet().forEach(path -> addresses.add(host + path));
          }
        }
      });
    }
    return addresses;
  }

  /// Returns the route to hold at an address. All routes of a host have the same TLS.
  ///
  /// @param now what would serve the address instead
  public static Route moved(Route route, String address, @Nullable Entry now) {
    var host = host(address);
    var moved = route.toBuilder().setHost(host).setPath(address.substring(host.length()));
    if (now != null && now.route().getHost().equals(host)) {
      moved.setTls(now.route().getTls()).setCertificateSecret(now.route().getCertificateSecret());
    }
    return moved.build();
  }

  public static String host(String address) {
    var slash = address.indexOf('/');
    return slash < 0 ? address : address.substring(0, slash);
  }

  private static String wildcard(String host) {
    var dot = host.indexOf('.');
    return dot < 0 ? host : "*" + host.substring(dot);
  }
}
