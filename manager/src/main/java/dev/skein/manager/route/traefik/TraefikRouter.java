package dev.skein.manager.route.traefik;

import java.util.List;

/// One address of a router, with what decides whether a route would get its requests. Pure.
///
/// @param address only a host, or not even that, if routes can't state the rule
/// @param priority as Traefik has it: the label, or else the length of the rule
/// @param guards the options that restate what keeps clients out
/// @param isRestated whether a route with this address is proposed
record TraefikRouter(
    String name,
    TraefikRule.Address address,
    long priority,
    List<String> guards,
    boolean isRestated) {

  /// Whether the route for another router would get requests that Traefik gives to this router.
  ///
  /// @param all the routers of the stack
  boolean losesRequestsTo(TraefikRouter other, List<TraefikRouter> all) {
    var route = other.address;
    if (!address.host().isEmpty() && !address.host().equalsIgnoreCase(route.host())) {
      return false;
    }
    // The route of an exact path also gets the paths below it, and that of `/api/` also gets
    // `/api`.
    var getsNoMore =
        route.match() == TraefikRule.Match.PREFIX
            || (route.match() == TraefikRule.Match.SEGMENTS && route.path().isEmpty());
    if (other.priority > priority && getsNoMore) {
      return false;
    }
    if (!isRestated || address.covers(route.path())) {
      return true;
    }
    // Traefik's prefix /wp-login also matches /wp-login.php, which goes to the route above it.
    return address.match() == TraefikRule.Match.PREFIX
        && isAbove(route)
        && all.stream()
            .filter(each -> each.isRestated && each.address.host().equalsIgnoreCase(route.host()))
            .map(TraefikRouter::address)
            .noneMatch(each -> isAbove(each) && each.path().length() > route.path().length());
  }

  private boolean isAbove(TraefikRule.Address route) {
    return address.path().startsWith(route.path() + "/");
  }
}
