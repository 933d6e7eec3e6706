package dev.skein.worker;

import dev.skein.ingress.EndpointTable;
import dev.skein.ingress.PortKey;
import dev.skein.model.network.Ports;
import dev.skein.overlay.wiring.OpenPort;
import dev.skein.proto.v1.MeshService;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Set;

/// Lists the ports of this node that lead to services' published ports. Pure.
final class MeshPorts {

  private MeshPorts() {}

  /// @param services tell the target ports, which the table has only while there are replicas
  /// @param unserved the ports that other programs have
  static List<OpenPort> of(
      EndpointTable table, List<MeshService> services, Set<PortKey> unserved, InetAddress self) {
    var targets = new HashMap<PortKey, Integer>();
    for (var service : services) {
      for (var port : service.getPortsList()) {
        targets.put(
            new PortKey(port.getPublishedPort(), Ports.protocol(port)), port.getTargetPort());
      }
    }
    var open = new ArrayList<OpenPort>();
    for (var port : table.ports()) {
      var protocol = Ports.name(port.protocol());
      int target = targets.getOrDefault(port.key(), port.port());
      if (!port.serviceId().isEmpty() && !unserved.contains(port.key())) {
        open.add(new OpenPort(protocol, port.port(), port.port(), target, port.addresses(), false));
      }
      for (var replica : port.endpoints()) {
        if (replica.inside() != null && replica.isOn(self)) {
          open.add(new OpenPort(protocol, replica.port(), port.port(), target, Set.of(self), true));
        }
      }
    }
    return open;
  }
}
