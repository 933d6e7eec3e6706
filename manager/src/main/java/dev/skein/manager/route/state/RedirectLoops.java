package dev.skein.manager.route.state;

import dev.skein.model.route.RedirectTarget;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.Route;
import dev.skein.state.ClusterState;
import java.util.List;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;

/// Follows redirects as a browser would. Pure.
public final class RedirectLoops {
  /// Browsers give up after as many redirects.
  private static final int HOPS_MAX = 20;

  private RedirectLoops() {}

  /// Describes a circle through the routes of several services, which admission lets pass since a
  /// deployment may be turning a redirect around. Null if there is none.
  static @Nullable RouteFault fault(ClusterState state, Route route) {
    BiFunction<String, String, @Nullable Route> routes =
        (host, path) -> {
          var found = ClusterRoutes.find(state, host, path);
          return found == null ? null : found.route();
        };
    return loops(route, routes)
        ? new RouteFault(
            "Its redirect to %s leads in a circle.".formatted(route.getRedirect().getTo()),
            "Change one of the redirects that \"skein route ls\" lists.",
            false)
        : null;
  }

  /// Whether a visitor of the route's own address never arrives.
  ///
  /// @param routes finds the route with exactly this host and path
  public static boolean loops(Route first, BiFunction<String, String, @Nullable Route> routes) {
    var route = first;
    var host = first.getHost();
    var path = first.getPath();
    for (int hop = 0; hop < HOPS_MAX; hop++) {
      if (route == null || !route.hasRedirect()) {
        return false;
      }
      var target = RedirectTarget.parse(route.getRedirect().getTo());
      if (!List.of("", "" + Routes.HTTP_PORT, "" + Routes.HTTPS_PORT).contains(target.port())) {
        return false;
      }
      host = target.host().isEmpty() ? host : target.host();
      path = target.pathWith(path.substring(route.getPath().length()));
      route = serving(host, path, routes);
      if (route == null) {
        route = serving(host.replaceFirst("^[^.]+", "*"), path, routes);
      }
    }
    return true;
  }

  private static @Nullable Route serving(
      String host, String path, BiFunction<String, String, @Nullable Route> routes) {
    for (int end = path.length(); end >= 0; end = path.lastIndexOf('/', end - 1)) {
      var route = routes.apply(host, path.substring(0, end));
      if (route != null) {
        return route;
      }
    }
    return null;
  }
}
