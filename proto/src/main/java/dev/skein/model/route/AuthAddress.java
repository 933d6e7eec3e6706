package dev.skein.model.route;

import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.RouteTls;
import java.util.List;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// The address in a route's `forward-auth`, and the rules by which the proxies and the leader find
/// the route that answers there.
///
/// Many applications answer every path with the status 200. While the authenticator's route is
/// missing, no such application may get the checks in its place. So neither a wildcard counts, nor
/// the route for all paths of the guarded host, and only one open route may cover the address.
///
/// @param target the path with the query
/// @param prefixes the paths of the host's routes that would cover the address, the longest first
public record AuthAddress(String host, String path, String target, List<String> prefixes) {
  /// Reads the address of a valid route with `forward-auth`.
  public static AuthAddress of(Route guarded) {
    var address = guarded.getForwardAuth().getAddress();
    var host = address.split("[/?]", 2)[0];
    var rest = address.substring(host.length());
    var target = rest.startsWith("/") ? rest : "/" + rest;
    var path = target.split("\\?", 2)[0];
    int shortest = host.equals(guarded.getHost()) ? 1 : 0;
    var ends =
        IntStream.iterate(
            path.length(), end -> end >= shortest, end -> path.lastIndexOf('/', end - 1));
    return new AuthAddress(
        host, path, target, ends.mapToObj(end -> path.substring(0, end)).toList());
  }

  /// A clause that says why the first of the routes at the [#prefixes] can't be asked; null if it
  /// can.
  public static @Nullable String obstacle(List<Route> covering) {
    if (covering.isEmpty()) {
      return "no route serves it";
    } else if (!isOpen(covering.getFirst()) || covering.getFirst().hasMaintenance()) {
      return "its route has a login, a redirect, maintenance or tls=passthrough";
    }
    return covering.stream().skip(1).anyMatch(AuthAddress::isOpen) ? "two routes cover it" : null;
  }

  private static boolean isOpen(Route route) {
    return !route.hasForwardAuth()
        && route.getBasicAuthSecret().isEmpty()
        && !route.hasRedirect()
        && route.getTls() != RouteTls.ROUTE_TLS_PASSTHROUGH;
  }
}
