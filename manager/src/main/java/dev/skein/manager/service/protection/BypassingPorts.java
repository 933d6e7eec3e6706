package dev.skein.manager.service.protection;

import dev.skein.manager.route.admission.RouteLabels;
import dev.skein.manager.route.state.Bypasses;
import dev.skein.manager.route.state.RoutePorts;
import dev.skein.manager.service.state.ServicePorts;
import dev.skein.model.network.Ports;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.ServiceSpec;
import java.util.ArrayList;
import java.util.List;

/// The part of [Protections] that keeps a rollback from publishing a closed port which would bypass
/// the access control of a route. Pure.
final class BypassingPorts {
  private BypassingPorts() {}

  /// Returns the wanted spec without such ports.
  ///
  /// @param kept takes the names of what stays closed
  static ServiceSpec removeFrom(ServiceSpec wanted, ServiceSpec running, List<Kept> kept) {
    var ports = new ArrayList<>(wanted.getEndpointSpec().getPortsList());
    var routed = RouteLabels.expected(ServiceSpec.getDefaultInstance(), wanted);
    for (var bypass : Bypasses.possible(routed)) {
      var port = bypass.port();
      if (port != null && !isOpen(running, port)) {
        ports.remove(port);
        kept.add(
            new Kept(
                "%s closed (it would bypass %s)"
                    .formatted(bypass.describeWay(), bypass.describeProtections()),
                LossType.LOSS_TYPE_BYPASS,
                "--accept-losses bypass --publish-add " + ServicePorts.mapping(port)));
      }
    }
    if (ports.size() == wanted.getEndpointSpec().getPortsCount()) {
      return wanted;
    }
    var spec = wanted.toBuilder();
    spec.getEndpointSpecBuilder().clearPorts().addAllPorts(ports);
    return RoutePorts.assigned(wanted, spec.build());
  }

  /// A port that has only changed one of its numbers has never been closed.
  private static boolean isOpen(ServiceSpec running, PortConfig port) {
    return running.getEndpointSpec().getPortsList().stream()
        .filter(each -> ServicePorts.isPublic(each) && Ports.protocol(each) == Ports.protocol(port))
        .anyMatch(each ->
            each.getTargetPort() == port.getTargetPort()
                || (port.getPublishedPort() != 0
                    && each.getPublishedPort() == port.getPublishedPort()));
  }
}
