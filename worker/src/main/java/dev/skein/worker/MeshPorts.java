package dev.skein.worker;

import dev.skein.ingress.EndpointTable;
import dev.skein.ingress.PortKey;
import dev.skein.model.network.HostFirewalls;
import dev.skein.model.network.Ports;
import dev.skein.model.node.NodePorts;
import dev.skein.overlay.wiring.OpenPort;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.NodePort;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.PublishMode;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/// Lists the ports of this node that lead to services' published ports. Pure.
final class MeshPorts {

  private MeshPorts() {}

  /// @param services tell the target ports, which the table has only while there are replicas
  /// @param unserved the ports that could not be bound
  /// @param reserved these lead to other programs, whose clients Skein must not filter
  static List<OpenPort> of(
      EndpointTable table,
      List<MeshService> services,
      Set<PortKey> unserved,
      List<NodePort> reserved,
      InetAddress self) {
    var configs = new HashMap<List<Object>, Published>();
    for (var service : services) {
      var policy = service.hasHostFirewall() ? service.getHostFirewall() : null;
      var hostMode = hostModePorts(service);
      for (var port : service.getPortsList()) {
        configs.put(
            List.of(
                service.getServiceId(), new PortKey(port.getPublishedPort(), Ports.protocol(port))),
            new Published(port.getTargetPort(), HostFirewalls.isExcepted(policy, port), hostMode));
      }
    }
    var open = new ArrayList<OpenPort>();
    for (var port : table.ports()) {
      var protocol = Ports.name(port.protocol());
      var number = port.port();
      // The table may still have the port of a removed service, which must not open now.
      var config =
          configs.getOrDefault(
              List.of(port.serviceId(), port.key()), new Published(number, false, Set.of()));
      var isReserved = NodePorts.find(reserved, port.protocol(), number, port.addresses()) != null;
      if (!port.serviceId().isEmpty() && !unserved.contains(port.key()) && !isReserved) {
        open.add(
            new OpenPort(
                protocol,
                number,
                number,
                config.target,
                port.addresses(),
                false,
                !Ports.needsProxy(port.options()),
                config.isExcepted));
      }
      for (var replica : port.endpoints()) {
        if (replica.inside() != null && replica.isOn(self)) {
          // A host-mode port obeys the input rules for its own number only.
          var isInternal = !config.hostModePorts.contains(replica.port());
          open.add(
              new OpenPort(
                  protocol,
                  replica.port(),
                  number,
                  config.target,
                  Set.of(self),
                  true,
                  isInternal,
                  config.isExcepted));
        }
      }
    }
    return open;
  }

  private record Published(int target, boolean isExcepted, Set<Integer> hostModePorts) {}

  private static Set<Integer> hostModePorts(MeshService service) {
    return service.getEndpointsList().stream()
        .flatMap(endpoint -> endpoint.getPortsList().stream())
        .filter(port -> port.getPublishMode() == PublishMode.PUBLISH_MODE_HOST)
        .map(PortConfig::getPublishedPort)
        .collect(Collectors.toSet());
  }
}
