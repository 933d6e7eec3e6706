package dev.skein.manager.route.state;

import dev.skein.manager.service.state.ServicePorts;
import dev.skein.manager.service.state.TaskChangeRules;
import dev.skein.model.network.Ports;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.PublishMode;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.SpecRevision;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;

/// The ports that tasks have only for routes.
public final class RoutePorts {
  private RoutePorts() {}

  /// Returns the spec with its route ports. The ports are unchanged while the tasks can stay, so
  /// that removing a route replaces no task.
  public static ServiceSpec assigned(ServiceSpec before, ServiceSpec spec) {
    var present = before.getEndpointSpec().getRoutePortsList();
    var needed = needed(spec);
    if (!present.isEmpty() && present.containsAll(needed)) {
      var kept = with(spec, present);
      if (!TaskChangeRules.isNewRevision(before, kept)) {
        return kept;
      }
    }
    return with(spec, needed);
  }

  /// A port in host mode does not count, because its task stops without waiting for the mesh.
  private static List<Integer> needed(ServiceSpec spec) {
    var needed = new LinkedHashSet<Integer>();
    spec.getRoutesList().forEach(route -> needed.add(route.getTargetPort()));
    // A redirect has no port.
    needed.remove(0);
    for (var port : spec.getEndpointSpec().getPortsList()) {
      if (!ServicePorts.isHostMode(port) && Ports.protocol(port) == Protocol.PROTOCOL_TCP) {
        needed.remove(port.getTargetPort());
      }
    }
    return List.copyOf(needed);
  }

  private static ServiceSpec with(ServiceSpec spec, List<Integer> ports) {
    if (ports.equals(spec.getEndpointSpec().getRoutePortsList())) {
      return spec;
    }
    var changed = spec.toBuilder();
    changed.getEndpointSpecBuilder().clearRoutePorts().addAllRoutePorts(ports);
    return changed.build();
  }

  /// Returns a route's port as it is requested from a node. The node closes a port with an address
  /// to all but the members, so that no client gets past TLS and authentication.
  public static PortConfig of(int target) {
    return PortConfig.newBuilder()
        .setName(Routes.PORT_NAME)
        .setProtocol(Protocol.PROTOCOL_TCP)
        .setPublishMode(PublishMode.PUBLISH_MODE_INGRESS)
        .setTargetPort(target)
        .setHostAddr("127.0.0.1")
        .build();
  }

  /// Maps the current target ports of the service's routes to those of an earlier revision.
  public static Map<Integer, Integer> formerTargets(Service service, SpecRevision revision) {
    var byAddress = new HashMap<String, Integer>();
    revision
        .getRoutesList()
        .forEach(old -> byAddress.put(Routes.address(old), old.getTargetPort()));
    var former = new HashMap<Integer, Integer>();
    for (var route : service.getSpec().getRoutesList()) {
      former.computeIfAbsent(route.getTargetPort(), _ -> byAddress.get(Routes.address(route)));
    }
    return former;
  }
}
