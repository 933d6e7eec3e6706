package dev.skein.manager.plan.schedule;

import dev.skein.manager.service.state.ServicePorts;
import dev.skein.model.network.Ports;
import dev.skein.proto.v1.EndpointSpec;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Protocol;
import java.util.ArrayList;
import java.util.List;

/// A port that a task occupies on its own node.
public record HostPort(Protocol protocol, int port) {
  /// The ports that tasks with this endpoint spec occupy. Ports that the node chooses conflict with
  /// none.
  public static List<HostPort> of(EndpointSpec endpoint) {
    var ports = new ArrayList<HostPort>(0);
    for (var port : endpoint.getPortsList()) {
      if (isFixed(port)) {
        ports.add(new HostPort(Ports.protocol(port), port.getPublishedPort()));
      }
    }
    return List.copyOf(ports);
  }

  static boolean isFixed(PortConfig port) {
    return ServicePorts.isHostMode(port) && port.getPublishedPort() != 0;
  }
}
