package dev.skein.manager.route.admission;

import static dev.skein.manager.rpc.Rejection.exhausted;
import static dev.skein.manager.rpc.Rejection.invalid;

import dev.skein.common.text.UserText;
import dev.skein.manager.mutation.DurationRules;
import dev.skein.manager.mutation.SpecLimits;
import dev.skein.manager.route.state.ApiPortSettings;
import dev.skein.manager.route.state.ClusterRoutes;
import dev.skein.manager.route.state.RedirectLoops;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.route.RouteCheck;
import dev.skein.model.route.Routes;
import dev.skein.model.service.Mode;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.RouteTls;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ClusterState;
import dev.skein.state.StateLimits;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Validates the routes of a service.
public final class RouteRules {
  private RouteRules() {}

  /// Checks the rules that need no cluster state.
  public static void check(ServiceSpec spec) throws Rejection {
    SpecLimits.checkCount(spec.getRoutesCount(), "routes", SpecLimits.ROUTES);
    var addresses = new HashMap<String, Route>();
    for (var route : spec.getRoutesList()) {
      if (Mode.of(spec).isJob()) {
        throw invalid("jobs have no routes: %s has no replicas that serve", spec.getName());
      }
      var address = UserText.oneLine(Routes.address(route));
      Rejection.validate("route " + address, () -> RouteCheck.check(route));
      DurationRules.check("route " + address + ": response-timeout", route.getResponseTimeout());
      DurationRules.check("route " + address + ": idle-timeout", route.getIdleTimeout());
      if (addresses.put(address, route) != null) {
        throw invalid(
            "route %s is given twice%s", address, route.getFromLabel() ? ", once by a label" : "");
      }
    }
    for (var route : spec.getRoutesList()) {
      var disagreement = ClusterRoutes.disagreement(route, spec);
      if (disagreement != null) {
        throw invalid("%s", disagreement);
      }
      if (RedirectLoops.loops(route, (host, path) -> addresses.get(host + path))) {
        throw invalid(
            "route %s redirects in a circle: lead it to another host, or move it to the service"
                + " that has a route for %s%s",
            Routes.address(route),
            route.getRedirect().getTo(),
            route.getRedirect().getTo().equals(route.getPath() + "/")
                ? "; for a final slash, give the route a port and the option add-slash"
                : "");
      }
    }
    SpecLimits.checkCount(
        spec.getEndpointSpec().getPortsCount() + spec.getEndpointSpec().getRoutePortsCount(),
        "published ports and ports of routes",
        SpecLimits.PORTS);
  }

  /// Checks the service's routes and published ports against those of other services.
  public static void check(ClusterState state, String id, ServiceSpec spec) throws Rejection {
    var config = ClusterRoutes.config(state);
    for (var port : spec.getEndpointSpec().getPortsList()) {
      var api = ApiPortSettings.settings(state);
      if (ApiPortSettings.needs(api, port)
          || (Routes.needs(config, port) && !api.getRoute().isEmpty())) {
        throw invalid(
            "port '%d' is already in use by the cluster's API: publish another one",
            port.getPublishedPort());
      }
      var owner = Routes.needs(config, port) ? anyOwner(state, id, spec) : null;
      if (owner != null) {
        throw invalid(
            "port '%d' is already in use by the routes of service '%s': publish another one, or"
                + " give the service a route",
            port.getPublishedPort(), owner);
      }
    }
    if (spec.getRoutesCount() == 0) {
      return;
    }
    for (var route : spec.getRoutesList()) {
      var rival = ClusterRoutes.rival(state, id, route);
      if (rival != null) {
        throw invalid("%s", rival);
      }
      if (DnsZoneRules.needsZone(config.getAcme(), route)) {
        throw invalid(
            "route %s: %s without a DNS zone: run \"skein swarm update --acme-dns-add\", or give"
                + " certificate=SECRET or tls=internal",
            Routes.address(route), RouteCheck.NO_WILDCARD);
      }
    }
    var others = ClusterRoutes.ownerIds(state).stream().filter(each -> !each.equals(id)).count();
    if (others + spec.getRoutesCount() > StateLimits.ROUTES) {
      throw exhausted("the cluster may have %d routes: remove some first", StateLimits.ROUTES);
    }
    var publisher = others == 0 ? ClusterRoutes.publisher(state, config, id) : null;
    if (publisher != null) {
      throw invalid(
          "%s: free it, or give routes other ports with \"skein swarm update --http-port N"
              + " --https-port N\"",
          publisher);
    }
  }

  /// Returns the name of a service that has routes once this service has its spec, or null.
  private static @Nullable String anyOwner(ClusterState state, String id, ServiceSpec spec) {
    return ClusterRoutes.ownerIds(state).stream()
        .filter(each -> !each.equals(id))
        .findFirst()
        .map(state::service)
        .map(service -> service.getSpec().getName())
        .orElse(spec.getRoutesCount() > 0 ? spec.getName() : null);
  }

  public static List<String> warnings(ClusterState state, ServiceSpec spec) {
    var warnings = new ArrayList<String>();
    if (spec.getRoutesCount() == 0) {
      return warnings;
    }
    spec.getRoutesList().stream()
        .filter(Route::hasMaintenance)
        .map(route ->
            "route %s is in maintenance: its visitors get the status 503"
                .formatted(Routes.address(route)))
        .forEach(warnings::add);
    var config = ClusterRoutes.config(state);
    spec.getRoutesList().stream()
        .filter(route -> Routes.tls(route) == RouteTls.ROUTE_TLS_ACME)
        .filter(_ -> !config.getAcme().getAgreeTerms())
        .findFirst()
        .ifPresent(route ->
            warnings.add(
                "%s gets no certificate that browsers trust until you agree to the CA's terms: run \"skein swarm update --acme-agree-terms --acme-email ADDRESS\""
                    .formatted(route.getHost())));
    if (!config.getNodeLabel().isEmpty()
        && state.nodes().values().stream().noneMatch(node -> ClusterRoutes.isChosen(state, node))) {
      warnings.add(
          "no node serves routes: run \"skein node update --label-add %s NODE\""
              .formatted(config.getNodeLabel()));
    }
    return warnings;
  }
}
