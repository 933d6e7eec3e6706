package dev.skein.manager.service.protection;

import static dev.skein.proto.v1.LossType.LOSS_TYPE_ADDRESS_LIST;
import static dev.skein.proto.v1.LossType.LOSS_TYPE_LOGIN;
import static dev.skein.proto.v1.LossType.LOSS_TYPE_PASSWORD;
import static dev.skein.proto.v1.LossType.LOSS_TYPE_TLS;
import static dev.skein.proto.v1.RouteTls.ROUTE_TLS_OFF;
import static dev.skein.proto.v1.RouteTls.ROUTE_TLS_PASSTHROUGH;

import dev.skein.manager.route.admission.RouteLabels;
import dev.skein.manager.route.state.RoutePorts;
import dev.skein.manager.route.state.RouteTable;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.route.AuthAddress;
import dev.skein.model.route.LabelRoutes;
import dev.skein.model.route.RouteGuards;
import dev.skein.model.route.RouteText;
import dev.skein.model.route.Routes;
import dev.skein.model.service.Mode;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The part of [Protections] for routes. Access control belongs to an address, so it follows that
/// address to whichever route and service gets its requests.
final class KeptRoutes {
  private final ClusterState state;
  private final Baseline baseline;
  private final Collection<String> removals;
  private final Intent intent;
  private final String stack;
  private final RouteTable present;
  private final RouteTable goal;

  /// The wanted specs with the routes of their labels, by name.
  private final Map<String, ServiceSpec> wanted = new LinkedHashMap<>();

  /// The routes that differ from the wanted ones, by service and address.
  private final Map<String, Map<String, Route>> changed = new LinkedHashMap<>();

  private final Map<String, List<Kept>> kept = new HashMap<>();
  private final Set<String> needed = new TreeSet<>();

  KeptRoutes(
      ClusterState state,
      Baseline baseline,
      List<ServiceSpec> specs,
      Collection<String> removals,
      Intent intent) {
    this.state = state;
    this.baseline = baseline;
    this.removals = removals;
    this.intent = intent;
    this.stack = specs.isEmpty() ? "" : Stacks.owner(specs.getFirst());
    this.present = baseline.routes();
    var stored = state.byName(Kinds.STACK, stack);
    this.goal = RouteTable.withoutHeld(state, stored == null ? "" : stored.getId());
    for (var spec : specs) {
      var labelled =
          spec.getRoutesList().stream().anyMatch(Route::getFromLabel)
              ? spec
              : RouteLabels.expected(runningSpec(spec.getName()), spec);
      wanted.put(spec.getName(), labelled);
      goal.remove(spec.getName());
    }
    removals.forEach(goal::remove);
    wanted.values().forEach(goal::add);
    wanted.forEach((name, spec) -> spec.getRoutesList().forEach(route -> protect(name, route)));
    // An address comes after those above it.
    RouteTable.addresses(List.of(present, goal)).forEach(this::protectOrphaned);
    changed.values().stream()
        .flatMap(routes -> routes.values().stream())
        .filter(Route::hasForwardAuth)
        .toList()
        .forEach(route -> keepAuthenticator(AuthAddress.of(route)));
  }

  private ServiceSpec runningSpec(String name) {
    return baseline.specs().apply(name);
  }

  /// The present route of an address, unless it belongs to another stack.
  private RouteTable.@Nullable Entry servingNow(String address) {
    var entry = present.serving(address);
    if (entry == null || !entry.service().isEmpty()) {
      return entry != null && Stacks.owner(runningSpec(entry.service())).equals(stack)
          ? entry
          : null;
    }
    var stored = state.byName(Kinds.STACK, stack);
    return (stored != null && stored.getHeldRoutesList().contains(entry.route()))
            || (intent.isRollback() && isOfRemovedService(entry.route()))
        ? entry
        : null;
  }

  /// A rollback asks for no consent, so it takes over the protections that a removal has held.
  private boolean isOfRemovedService(Route held) {
    return state.clusterOrEmpty().getHeldRoutesList().contains(held)
        && Routes.secrets(held).stream().allMatch(it -> state.byName(Kinds.SECRET, it) != null);
  }

  /// Returns the protections of `was` that `is` lacks, and that the change is not meant to remove.
  private Set<LossType> missing(Route was, String address, Route is) {
    var types = RouteGuards.lost(was, is);
    types.removeIf(type ->
        intent.removesAt(
            type,
            address,
            file ->
                type == LOSS_TYPE_ADDRESS_LIST
                    ? !file.getAllowList().equals(is.getAllowList())
                    : RouteGuards.lost(file, is).contains(type)));
    return types;
  }

  private void protect(String service, Route route) {
    var address = Routes.address(route);
    var was = servingNow(address);
    var merged = route;
    var keptTypes = EnumSet.noneOf(LossType.class);
    if (was != null && !route.hasRedirect()) {
      replaced(was.route(), route).stream()
          .filter(type -> intent.keepsValueAt(type, was.route(), route, each -> value(type, each)))
          .forEach(keptTypes::add);
      merged = guarded(merged, was.route(), keptTypes);
      merged = guarded(merged, was.route(), missing(was.route(), address, route));
    }
    // A further address must not bypass what guards all routes to the same port.
    var siblings =
        runningSpec(service).getRoutesList().stream()
            .filter(each -> each.getTargetPort() == route.getTargetPort())
            .toList();
    if (!siblings.isEmpty() && !route.hasRedirect()) {
      var types = EnumSet.of(LOSS_TYPE_PASSWORD, LOSS_TYPE_LOGIN, LOSS_TYPE_ADDRESS_LIST);
      for (var sibling : siblings) {
        types.retainAll(missing(sibling, Routes.address(sibling), merged));
      }
      merged = guarded(merged, siblings.getFirst(), types);
    }
    if (was != null && keepsMaintenance(was, route)) {
      merged = merged.toBuilder().setMaintenance(was.route().getMaintenance()).build();
      keptTypes.add(LossType.LOSS_TYPE_MAINTENANCE);
    }
    if (!merged.equals(route)) {
      keptTypes.addAll(RouteGuards.lost(merged, route));
      put(service, merged, describe(keptTypes, address), keptTypes);
    }
  }

  /// The proxy can serve no maintenance page on a route whose TLS it passes through.
  private boolean keepsMaintenance(RouteTable.Entry was, Route route) {
    return was.route().hasMaintenance()
        && hasAddress(was, Routes.address(route))
        && !route.hasMaintenance()
        && route.getTls() != ROUTE_TLS_PASSTHROUGH
        && intent.keepsMaintenance(was.service(), Routes.address(route));
  }

  /// Returns the protections that both routes have, but with another password file or login.
  static List<LossType> replaced(Route was, Route is) {
    return Stream.of(LOSS_TYPE_PASSWORD, LOSS_TYPE_LOGIN)
        .filter(RouteGuards.lost(was, RouteGuards.OPEN)::contains)
        .filter(RouteGuards.lost(is, RouteGuards.OPEN)::contains)
        .filter(type -> !value(type, was).equals(value(type, is)))
        .toList();
  }

  private static Object value(LossType type, Route route) {
    return type == LOSS_TYPE_PASSWORD ? route.getBasicAuthSecret() : route.getForwardAuth();
  }

  /// Protects an address that has no route of its own any more, and falls to a weaker route.
  private void protectOrphaned(String address) {
    var was = servingNow(address);
    var is = goal.serving(address);
    if (was == null || is == null || is.route().hasRedirect() || hasAddress(is, address)) {
      return;
    }
    var types = missing(was.route(), address, is.route());
    if (types.isEmpty()) {
      return;
    }
    var canCopy = wanted.containsKey(is.service());
    var canStay = hasAddress(was, address) && canServe(was.service());
    // With another path, the route would strip another prefix.
    var copyWorks = canCopy && !is.route().getStripPrefix();
    if (canStay && !(copyWorks && intent.replacesRoute(address))) {
      put(
          was.service(),
          was.route().toBuilder().clearFromLabel().build(),
          "the route " + address,
          types);
    } else if (canCopy) {
      var host = RouteTable.host(address);
      var copy = is.route().toBuilder().setHost(host).setPath(address.substring(host.length()));
      var route = guarded(copy.clearFromLabel().clearAddSlash().build(), was.route(), types);
      var closed = guarded(Routes.closed(route), route, RouteGuards.lost(route, RouteGuards.OPEN));
      put(is.service(), copyWorks ? route : closed, describe(types, address), types);
    } else {
      keepService(was.service());
    }
  }

  private static boolean hasAddress(RouteTable.Entry entry, String address) {
    return Routes.address(entry.route()).equals(address);
  }

  private boolean canServe(String service) {
    var spec = wanted.get(service);
    return spec != null && !Mode.of(spec).isJob();
  }

  private void keepAuthenticator(AuthAddress login) {
    var address = login.host() + login.path();
    var was = servingNow(address);
    if (was == null || !answers(was, login) || answers(goal.serving(address), login)) {
      return;
    }
    var route = was.route();
    var spec = wanted.get(was.service());
    if (spec == null) {
      keepService(was.service());
      return;
    }
    // The restored version need not listen on a port that only the undone version had.
    var mayListen =
        !intent.isRollback()
            || !intent.replacesRoute(Routes.address(route))
            || spec.getRoutesList().stream()
                .anyMatch(each -> each.getTargetPort() == route.getTargetPort());
    if (mayListen && canServe(was.service())) {
      put(
          was.service(),
          route.toBuilder().clearFromLabel().build(),
          "the route " + Routes.address(route),
          Set.of());
    }
  }

  private static boolean answers(RouteTable.@Nullable Entry entry, AuthAddress login) {
    return entry != null
        && entry.route().getHost().equals(login.host())
        && login.prefixes().contains(entry.route().getPath());
  }

  /// A service can't stay if a wanted service needs one of its routes or ports.
  private void keepService(String name) {
    var spec = runningSpec(name);
    var taken = wanted.values().stream().flatMap(KeptRoutes::claims).toList();
    if (removals.contains(name) && claims(spec).noneMatch(taken::contains)) {
      needed.add(name);
    }
  }

  private static Stream<String> claims(ServiceSpec spec) {
    return Stream.concat(
        spec.getRoutesList().stream().map(Routes::address),
        spec.getEndpointSpec().getPortsList().stream()
            .map(PortConfig::getPublishedPort)
            .filter(port -> port != 0)
            .map(String::valueOf));
  }

  /// Returns the route with these protections of the model.
  private Route guarded(Route route, Route model, Set<LossType> types) {
    var guarded = route.toBuilder();
    if (types.contains(LOSS_TYPE_ADDRESS_LIST)) {
      guarded.clearAllow().addAllAllow(model.getAllowList());
    }
    if (types.contains(LOSS_TYPE_TLS)) {
      guarded.clearAllowHttp();
      if (route.getTls() == ROUTE_TLS_OFF) {
        copyTls(model, guarded);
      }
    }
    if (route.getTls() == ROUTE_TLS_PASSTHROUGH) {
      if (!intent.isRollback()
          || !(types.contains(LOSS_TYPE_PASSWORD) || types.contains(LOSS_TYPE_LOGIN))) {
        return guarded.build();
      }
      // The proxy must see the requests to authenticate them, and the replicas still speak TLS.
      copyTls(model, guarded).setHttps(true);
    }
    if (types.contains(LOSS_TYPE_PASSWORD)) {
      guarded.setBasicAuthSecret(model.getBasicAuthSecret()).setUserHeader(model.getUserHeader());
    }
    if (types.contains(LOSS_TYPE_LOGIN)) {
      guarded.setForwardAuth(model.getForwardAuth());
    }
    return guarded.build();
  }

  /// With passthrough, the replicas would have to speak TLS, so the default takes its place.
  private static Route.Builder copyTls(Route model, Route.Builder route) {
    return model.getTls() == ROUTE_TLS_PASSTHROUGH
        ? route.clearTls().clearCertificateSecret()
        : route.setTls(model.getTls()).setCertificateSecret(model.getCertificateSecret());
  }

  private static String describe(Set<LossType> types, String address) {
    var nouns =
        types.stream()
            .map(type ->
                switch (type) {
                  case LOSS_TYPE_PASSWORD -> "password";
                  case LOSS_TYPE_LOGIN -> "login";
                  case LOSS_TYPE_TLS -> "TLS";
                  case LOSS_TYPE_MAINTENANCE -> "maintenance mode";
                  default -> "address list";
                })
            .toList();
    return "the %s of %s".formatted(String.join(" and ", nouns), address);
  }

  /// Returns the options of `service update` that take a protection from the route.
  static String removal(Route route, LossType type) {
    var option =
        switch (type) {
          case LOSS_TYPE_PASSWORD -> "no-basic-auth";
          case LOSS_TYPE_LOGIN -> "no-forward-auth";
          case LOSS_TYPE_TLS -> "allow-http";
          case LOSS_TYPE_MAINTENANCE -> "no-maintenance";
          default -> "no-allow";
        };
    return route.getFromLabel()
        ? "--label-add ROUTE_LABEL=ROUTE"
        : "--route-set %s,%s".formatted(Routes.address(route), option);
  }

  private void put(String service, Route route, String description, Set<LossType> types) {
    changed.computeIfAbsent(service, _ -> new LinkedHashMap<>()).put(Routes.address(route), route);
    var removal = new EnumMap<LossType, String>(LossType.class);
    types.forEach(type -> removal.put(type, removal(route, type)));
    kept.computeIfAbsent(service, _ -> new ArrayList<>()).add(new Kept(description, removal));
    goal.add(ServiceSpec.newBuilder().setName(service).addRoutes(route).build());
  }

  /// Returns the names of the services to be removed that a protected route needs.
  Set<String> neededServices() {
    return needed;
  }

  /// Returns one of the wanted specs with its kept routes.
  ///
  /// @param descriptions takes the names of what is kept
  ServiceSpec addTo(ServiceSpec spec, List<Kept> descriptions) {
    var own = Objects.requireNonNull(wanted.get(spec.getName()));
    var routes = routes(own).stream().map(this::withTlsOfHost).toList();
    if (routes.equals(own.getRoutesList())) {
      return spec;
    }
    descriptions.addAll(kept.getOrDefault(spec.getName(), List.of()));
    var merged = own.toBuilder().clearRoutes().addAllRoutes(routes);
    for (var i = 0; i < own.getRoutesCount(); i++) {
      if (own.getRoutes(i).getFromLabel() && !own.getRoutes(i).equals(routes.get(i))) {
        relabel(merged, own.getRoutes(i), routes.get(i));
      }
    }
    return RoutePorts.assigned(own, merged.build());
  }

  private List<Route> routes(ServiceSpec spec) {
    var others = new LinkedHashMap<>(changed.getOrDefault(spec.getName(), Map.of()));
    var routes = new ArrayList<Route>();
    for (var route : spec.getRoutesList()) {
      routes.add(Objects.requireNonNullElse(others.remove(Routes.address(route)), route));
    }
    routes.addAll(others.values());
    return routes;
  }

  /// All routes of a host must have the same TLS. A wanted route decides it, unless that has none.
  private Route withTlsOfHost(Route route) {
    var host = route.getHost();
    var isAffected =
        changed.values().stream()
            .flatMap(routes -> routes.values().stream())
            .anyMatch(each -> each.getHost().equals(host));
    if (!isAffected) {
      return route;
    }
    var addresses = wanted.values().stream().flatMap(KeptRoutes::claims).toList();
    var model =
        wanted.values().stream()
            .flatMap(spec -> routes(spec).stream())
            .filter(each -> each.getHost().equals(host))
            .min(
                Comparator.comparing((Route each) -> each.getTls() == ROUTE_TLS_PASSTHROUGH)
                    .thenComparing(each -> each.getTls() == ROUTE_TLS_OFF)
                    .thenComparing(each -> !addresses.contains(Routes.address(each))))
            .orElse(route);
    if (Routes.tls(model) == Routes.tls(route)
        && model.getCertificateSecret().equals(route.getCertificateSecret())) {
      return route;
    }
    return copyTls(model, route.toBuilder())
        .setAllowHttp(route.getAllowHttp() || route.getTls() == ROUTE_TLS_OFF)
        .setHttps(route.getHttps() || route.getTls() == ROUTE_TLS_PASSTHROUGH)
        .build();
  }

  /// Admission makes a label's route anew from its text. The running text stays if it fits.
  private void relabel(ServiceSpec.Builder spec, Route was, Route is) {
    var running = runningSpec(spec.getName());
    for (var label : Map.copyOf(spec.getLabelsMap()).entrySet()) {
      if (LabelRoutes.isKey(label.getKey())
          && LabelRoutes.makesOneOf(List.of(was), label.getValue())) {
        var text = running.getLabelsOrDefault(label.getKey(), "");
        spec.putLabels(
            label.getKey(),
            LabelRoutes.makesOneOf(List.of(is), text) ? text : RouteText.format(is));
      }
    }
  }
}
