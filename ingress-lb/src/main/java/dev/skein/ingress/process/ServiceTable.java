package dev.skein.ingress.process;

import dev.skein.proto.v1.MeshEndpoint;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.MeshUpdate;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// The services that a proxy serves. Not thread-safe.
final class ServiceTable {
  private final Map<String, MeshService> services = new HashMap<>();
  private Set<String> draining = Set.of();

  /// The update that turns this table into another.
  MeshUpdate changesTo(List<MeshService> next) {
    var update = MeshUpdate.newBuilder();
    var removed = new HashSet<>(services.keySet());
    for (var service : next) {
      removed.remove(service.getServiceId());
      if (!service.equals(services.get(service.getServiceId()))) {
        update.addServices(service);
      }
    }
    return update.addAllRemoved(removed).build();
  }

  void apply(MeshUpdate update) {
    if (update.getComplete()) {
      services.clear();
    }
    update.getRemovedList().forEach(services::remove);
    update.getServicesList().forEach(service -> services.put(service.getServiceId(), service));
    draining =
        services.values().stream()
            .flatMap(service -> service.getEndpointsList().stream())
            .filter(MeshEndpoint::getDraining)
            .map(MeshEndpoint::getTaskId)
            .collect(Collectors.toUnmodifiableSet());
  }

  Collection<MeshService> all() {
    return services.values();
  }

  @Nullable MeshService get(String serviceId) {
    return services.get(serviceId);
  }

  /// The ids of the draining tasks.
  Set<String> draining() {
    return draining;
  }
}
