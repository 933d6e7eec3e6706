package dev.skein.manager.review;

import dev.skein.manager.route.state.RouteReferences;
import dev.skein.manager.route.state.RouteTable;
import dev.skein.model.route.RouteGuards;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;

/// Finds the requests that a change lets through: those that get another route or a weaker one, and
/// those of a new route to a guarded application. Pure.
final class RouteLosses {
  private RouteLosses() {}

  static List<Loss> of(ClusterState before, ClusterState after, List<ChangedService> changed) {
    if (held(before).equals(held(after))
        && changed.stream()
            .allMatch(it -> RouteReferences.of(it.was()).equals(RouteReferences.of(it.is())))) {
      return List.of();
    }
    var old = RouteTable.of(before);
    var next = RouteTable.of(after);
    var losses = new ArrayList<Loss>();
    for (var address : RouteTable.addresses(List.of(old, next))) {
      var was = old.serving(address);
      var is = next.serving(address);
      if (is == null || is.service().isEmpty() || is.route().hasRedirect() || is.equals(was)) {
        continue;
      }
      var lost = was == null ? Set.<LossType>of() : RouteGuards.lost(was.route(), is.route());
      var found = new ArrayList<Loss>();
      lost.forEach(type -> found.add(weakened(type, address, is.route())));
      var service = before.serviceByName(is.service());
      if (service != null && Routes.address(is.route()).equals(address)) {
        bypassed(service, is.route()).stream()
            .filter(type -> !lost.contains(type))
            .forEach(type -> found.add(bypass(type, address, is.service())));
      }
      var names = List.of(is.service(), was == null ? "" : was.service());
      found.forEach(loss -> losses.add(ConsentLabels.require(loss, named(changed, names))));
    }
    return losses;
  }

  private static List<ChangedService> named(List<ChangedService> changed, List<String> names) {
    return changed.stream().filter(each -> names.contains(each.is().getSpec().getName())).toList();
  }

  private static List<Route> held(ClusterState state) {
    return state.objects(Kinds.STACK).values().stream()
        .flatMap(stack -> stack.getHeldRoutesList().stream())
        .toList();
  }

  /// The guards that all earlier routes to the new route's port have, and that it lacks.
  private static Set<LossType> bypassed(Service service, Route added) {
    var earlier =
        RouteReferences.of(service).stream()
            .filter(route -> route.getTargetPort() == added.getTargetPort())
            .toList();
    var lost = EnumSet.noneOf(LossType.class);
    earlier.stream().limit(1).forEach(route -> lost.addAll(RouteGuards.lost(route, added)));
    earlier.forEach(route -> lost.retainAll(RouteGuards.lost(route, added)));
    lost.remove(LossType.LOSS_TYPE_TLS);
    return lost;
  }

  /// Names no other service, because the user may not be allowed to see it.
  private static Loss weakened(LossType type, String address, Route route) {
    var effect =
        switch (type) {
          case LOSS_TYPE_TLS -> "is served over plain HTTP";
          case LOSS_TYPE_ADDRESS_LIST ->
              route.getAllowCount() > 0 ? "admits further addresses" : "loses its address list";
          default -> "loses its " + noun(type);
        };
    var cause =
        Routes.address(route).equals(address)
            ? ""
            : ", because its requests go to the route " + Routes.address(route);
    return Losses.of(type, address, "%s %s%s", address, effect, cause);
  }

  private static Loss bypass(LossType type, String address, String service) {
    return Losses.of(
        type,
        address,
        "%s leads to service %s without the %s that has guarded it",
        address,
        service,
        noun(type));
  }

  private static String noun(LossType type) {
    return switch (type) {
      case LOSS_TYPE_PASSWORD -> "password";
      case LOSS_TYPE_LOGIN -> "login";
      default -> "address list";
    };
  }
}
