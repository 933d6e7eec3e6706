package dev.skein.ingress.route;

import dev.skein.model.Routes;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.RouteTls;
import java.net.InetAddress;
import org.jspecify.annotations.Nullable;

/// One route of one service, prepared for requests. Immutable.
final class CompiledRoute<T> {
  final Route route;
  final T target;
  final String serviceName;
  final String address;
  final RouteTls tls;
  final @Nullable String certificateName;
  final @Nullable StickyCookie cookie;
  private final Subnets allowed;

  CompiledRoute(MeshService service, Route route, T target) {
    this.route = route;
    this.target = target;
    serviceName = service.getServiceName();
    address = Routes.address(route);
    tls = Routes.tls(route);
    certificateName = Routes.certificateName(route);
    cookie = route.getStickyCookie().isEmpty() ? null : new StickyCookie(service, route);
    allowed = new Subnets(route.getAllowList());
  }

  boolean allows(InetAddress client) {
    return route.getAllowCount() == 0 || allowed.contains(client);
  }

  /// Whether a client would gain something by reaching these paths through another route.
  boolean isGuarded() {
    return route.getAllowCount() > 0
        || !route.getBasicAuthSecret().isEmpty()
        || route.getMaxRate() != 0
        || route.getMaxBodyBytes() != 0;
  }
}
