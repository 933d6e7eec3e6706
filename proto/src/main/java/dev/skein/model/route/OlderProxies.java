package dev.skein.model.route;

import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.MeshUpdate;
import dev.skein.proto.v1.Route;
import java.util.stream.Collectors;

/// Keeps a proxy of an older release from serving a route without [the options that it does not
/// know][Routes#hasNewerOptions], such as forward authentication. That proxy refuses all clients
/// instead. The route must stay in its table, or the route of a shorter prefix would get the paths.
public final class OlderProxies {
  /// No client has this address.
  private static final String NOBODY = "0.0.0.0/32";

  private OlderProxies() {}

  /// The update for a node or a proxy process of this feature level.
  public static MeshUpdate table(int level, MeshUpdate update) {
    if (level >= Feature.FEATURE_PROJECTS_VALUE) {
      return update;
    }
    return update.toBuilder()
        .clearServices()
        .addAllServices(update.getServicesList().stream().map(OlderProxies::closed).toList())
        .build();
  }

  /// The host's other routes lead to the same replicas, and would pass on a forged user's name.
  private static MeshService closed(MeshService service) {
    var hosts =
        service.getRoutesList().stream()
            .filter(Routes::hasNewerOptions)
            .map(Route::getHost)
            .collect(Collectors.toSet());
    var closed = service.toBuilder();
    for (var route : closed.getRoutesBuilderList()) {
      if (hosts.contains(route.getHost())) {
        route.clearAllow().addAllow(NOBODY).clearRequestHeaders();
      }
    }
    return closed.build();
  }
}
