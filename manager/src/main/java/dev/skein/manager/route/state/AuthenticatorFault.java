package dev.skein.manager.route.state;

import dev.skein.common.time.Times;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.model.route.AuthAddress;
import dev.skein.model.service.Defaults;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.Service;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// Says why the authenticator of a route with `forward-auth` can't answer. Pure.
final class AuthenticatorFault {
  private AuthenticatorFault() {}

  /// Null if it can, or if the route has no authenticator or no replica to guard.
  static @Nullable RouteFault of(RouteReplicas guarded, Route route) {
    if (!route.hasForwardAuth() || guarded.tasks().isEmpty()) {
      return null;
    }
    var state = guarded.state();
    var now = guarded.now();
    var address = AuthAddress.of(route);
    var subject = "Its authenticator at " + address.host() + address.path();
    var covering = ClusterRoutes.covering(state, address);
    var obstacle = AuthAddress.obstacle(covering.stream().map(ClusterRoutes.Entry::route).toList());
    if (obstacle != null) {
      return new RouteFault(
          "%s can't be asked: %s.".formatted(subject, obstacle),
          "Give the authenticator one open route, on a host of its own or below a path of this"
              + " host, and name it in forward-auth.",
          covering.isEmpty() && isNew(guarded.service(), now));
    }
    var service = covering.getFirst().service();
    var asked = covering.getFirst().route();
    var replicas = RouteReplicas.of(state, service, now);
    boolean wakes =
        service.getSpec().hasAutoscale()
            && Defaults.replicas(service.getSpec()) == 0
            && !ServiceStates.isHalted(service);
    if (wakes || replicas.silent(asked).size() < replicas.tasks().size()) {
      return null;
    }
    // The fault's own words are not for those who see only the guarded service.
    var fault = replicas.fault(asked);
    return new RouteFault(
        subject + " has no replica that answers.",
        "\"skein route ls\" names the authenticator's service: start or repair it.",
        fault == null ? isNew(service, now) : fault.isStarting());
  }

  /// A deployment starts its services in any order.
  private static boolean isNew(Service service, Instant now) {
    var age = Times.instant(service.getUpdatedAt()).until(now);
    return age.abs().compareTo(RouteReplicas.PATIENCE) < 0;
  }
}
