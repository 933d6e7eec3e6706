package dev.skein.model.route;

import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.MeshUpdate;
import dev.skein.proto.v1.Route;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/// Keeps a proxy of an older release from serving a route without [the options that it does not
/// know][Routes#hasNewerOptions], such as forward authentication. That proxy refuses all clients
/// instead. The route must stay in its table, or the route of a shorter prefix would get the paths.
public final class OlderProxies {
  private OlderProxies() {}

  /// The update for a node or a proxy process of this feature level.
  public static MeshUpdate table(int level, MeshUpdate update) {
    if (level >= Feature.FEATURE_MEANINGS_VALUE) {
      return update;
    }
    Predicate<Route> isUnknown =
        route ->
            !route.getUserHeader().isEmpty()
                || (level < Feature.FEATURE_PROJECTS_VALUE && Routes.hasNewerOptions(route));
    var services = withoutLimitedPorts(update).getServicesList();
    return update.toBuilder()
        .clearServices()
        .addAllServices(services.stream().map(service -> closed(service, isUnknown)).toList())
        .build();
  }

  /// An older proxy would serve a port with an address list to everybody.
  public static MeshUpdate withoutLimitedPorts(MeshUpdate update) {
    var older = update.toBuilder();
    for (var service : older.getServicesBuilderList()) {
      var open =
          service.getPortsList().stream()
              .filter(it -> it.getOptions().getAllowCount() == 0)
              .toList();
      service.clearPorts().addAllPorts(open);
    }
    return older.build();
  }

  /// The host's other routes lead to the same replicas, and would pass on a forged user's name.
  private static MeshService closed(MeshService service, Predicate<Route> isUnknown) {
    var hosts =
        service.getRoutesList().stream()
            .filter(isUnknown)
            .map(Route::getHost)
            .collect(Collectors.toSet());
    var closed = service.toBuilder();
    for (var route : closed.getRoutesBuilderList()) {
      if (hosts.contains(route.getHost())) {
        route.clearAllow().addAllow(Routes.NOBODY).clearRequestHeaders();
      }
    }
    return closed.build();
  }
}
