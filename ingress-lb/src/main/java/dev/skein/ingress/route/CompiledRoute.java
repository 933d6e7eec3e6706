package dev.skein.ingress.route;

import dev.skein.ingress.requestlog.LogDestination;
import dev.skein.model.route.AuthAddress;
import dev.skein.model.route.RedirectTarget;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.RouteTls;
import java.net.InetAddress;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// One route of one service, prepared for requests. Immutable.
final class CompiledRoute<T> {
  final Route route;
  final T target;
  final String serviceName;
  final @Nullable String stack;
  final String address;
  final LogDestination logDestination;
  final RouteTls tls;
  final @Nullable String certificateName;
  final @Nullable StickyCookie cookie;
  final @Nullable AuthAddress auth;
  final Set<String> identityHeaders;
  final @Nullable RedirectTarget redirect;
  final @Nullable RouteHeaders headers;
  private final Subnets allowed;

  /// The clients that pass the maintenance page; null without maintenance.
  private final @Nullable Subnets maintainers;

  CompiledRoute(MeshService service, Route route, T target) {
    this.route = route;
    this.target = target;
    serviceName = service.getServiceName();
    stack = service.getStack().isEmpty() ? null : service.getStack();
    address = Routes.address(route);
    logDestination = new LogDestination(service.getServiceId(), route.getAccessLog());
    tls = Routes.tls(route);
    certificateName = Routes.certificateName(route);
    cookie = route.getStickyCookie().isEmpty() ? null : new StickyCookie(service, route);
    redirect = route.hasRedirect() ? RedirectTarget.parse(route.getRedirect().getTo()) : null;
    headers = RouteHeaders.of(route);
    maintainers =
        route.hasMaintenance() ? new Subnets(route.getMaintenance().getAllowList()) : null;
    allowed = new Subnets(route.getAllowList());
    auth = route.hasForwardAuth() ? AuthAddress.of(route) : null;
    identityHeaders = IdentityHeaders.of(route);
  }

  boolean allows(InetAddress client) {
    return route.getAllowCount() == 0 || allowed.contains(client);
  }

  boolean isInMaintenanceFor(InetAddress client) {
    return maintainers != null && !maintainers.contains(client);
  }

  /// Whether a client would gain something by reaching these paths through another route.
  boolean isGuarded() {
    return route.getAllowCount() > 0
        || !route.getBasicAuthSecret().isEmpty()
        || auth != null
        || maintainers != null
        || route.getMaxRate() != 0
        || route.getMaxBodyBytes() != 0;
  }
}
