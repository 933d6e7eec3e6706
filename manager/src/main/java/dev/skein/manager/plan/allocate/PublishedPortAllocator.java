package dev.skein.manager.plan.allocate;

import dev.skein.manager.route.state.ApiPortSettings;
import dev.skein.manager.route.state.ClusterRoutes;
import dev.skein.manager.service.state.ServicePorts;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.tunnel.state.ClusterTunnel;
import dev.skein.model.network.Ports;
import dev.skein.model.route.Routes;
import dev.skein.model.tunnel.Tunnels;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The services that hold the cluster's published ports. A service being removed holds its ports
/// until its last task is gone, because the mesh still drains them. Lives for one planning call.
final class PublishedPortAllocator {
  /// The range of ports for services that name none, as in SwarmKit.
  static final int DYNAMIC_PORT_MIN = 30_000;

  static final int DYNAMIC_PORT_MAX = 32_767;

  private final ClusterState state;
  private @Nullable Map<Port, Service> holders;
  // Ports that the mesh can't listen on: those of routes, those of other programs, and those that
  // tasks publish on their own nodes.
  private final Set<Port> hostPorts = new HashSet<>();

  PublishedPortAllocator(ClusterState state) {
    this.state = state;
  }

  /// The result of an allocation.
  sealed interface Allocation {}

  /// @param ports one for each port of the endpoint spec, in order
  record Allocated(List<PortConfig> ports) implements Allocation {}

  /// @param reason the reason, for the user
  record Refused(String reason) implements Allocation {}

  private record Port(Protocol protocol, int number) {}

  /// Allocates all ports of a service, or none.
  Allocation allocate(Service service) {
    var taken = holders();
    var mine = new HashMap<Port, Service>();
    var wanted = service.getSpec().getEndpointSpec().getPortsList();
    for (var port : wanted) {
      if (!isDynamic(port) && !ServicePorts.isHostMode(port)) {
        var key = new Port(Ports.protocol(port), port.getPublishedPort());
        var holder = taken.get(key);
        if (holder != null && !holder.getId().equals(service.getId())) {
          return new Refused(conflict(key, service, holder));
        }
        if (Routes.needs(ClusterRoutes.config(state), port) && !ClusterRoutes.isEmpty(state)) {
          return new Refused("published port %d is in use by routes".formatted(key.number()));
        }
        mine.put(key, service);
      }
    }
    var ports = new ArrayList<PortConfig>(wanted.size());
    for (var port : wanted) {
      if (!isDynamic(port)) {
        ports.add(ServicePorts.explicit(port).build());
        continue;
      }
      var number = dynamic(service, port, taken, mine);
      if (number == 0) {
        return new Refused(
            "no published port is free between %d and %d for target port %s"
                .formatted(
                    DYNAMIC_PORT_MIN,
                    DYNAMIC_PORT_MAX,
                    Ports.text(Ports.protocol(port), port.getTargetPort())));
      }
      mine.put(new Port(Ports.protocol(port), number), service);
      ports.add(ServicePorts.explicit(port).setPublishedPort(number).build());
    }
    taken.values().removeIf(holder -> holder.getId().equals(service.getId()));
    taken.putAll(mine);
    return new Allocated(List.copyOf(ports));
  }

  /// The port that the service had for this target before, or else the lowest free one; 0 for none.
  private int dynamic(
      Service service, PortConfig port, Map<Port, Service> taken, Map<Port, Service> mine) {
    var protocol = Ports.protocol(port);
    for (var earlier : service.getEndpoint().getPortsList()) {
      var key = new Port(protocol, earlier.getPublishedPort());
      if (earlier.getTargetPort() == port.getTargetPort()
          && Ports.protocol(earlier) == protocol
          && !ServicePorts.isHostMode(earlier)
          && earlier.getPublishedPort() >= DYNAMIC_PORT_MIN
          && earlier.getPublishedPort() <= DYNAMIC_PORT_MAX
          && !mine.containsKey(key)) {
        var holder = taken.get(key);
        if (holder == null || holder.getId().equals(service.getId())) {
          return key.number();
        }
      }
    }
    for (var number = DYNAMIC_PORT_MIN; number <= DYNAMIC_PORT_MAX; number++) {
      var key = new Port(protocol, number);
      if (!taken.containsKey(key) && !mine.containsKey(key) && !hostPorts.contains(key)) {
        return number;
      }
    }
    return 0;
  }

  /// Whether the cluster chooses the port. A host-mode port without a number is chosen by the node
  /// for each task.
  private static boolean isDynamic(PortConfig port) {
    return port.getPublishedPort() == 0 && !ServicePorts.isHostMode(port);
  }

  /// Whoever reads the service's tasks may not see another stack.
  private static String conflict(Port port, Service service, Service holder) {
    var stack = Stacks.owner(Kinds.SERVICE, service);
    var isNamed = stack.isEmpty() || stack.equals(Stacks.owner(Kinds.SERVICE, holder));
    return "published port %s is in use by %s%s"
        .formatted(
            Ports.text(port.protocol(), port.number()),
            isNamed ? "service " + holder.getSpec().getName() : "a service outside the stack",
            holder.getPendingDelete() ? ", which is being removed" : "");
  }

  private Map<Port, Service> holders() {
    var known = holders;
    if (known == null) {
      known = new HashMap<>();
      var routing = ClusterRoutes.config(state);
      hostPorts.add(new Port(Protocol.PROTOCOL_TCP, Routes.httpPort(routing)));
      hostPorts.add(new Port(Protocol.PROTOCOL_TCP, Routes.httpsPort(routing)));
      hostPorts.add(new Port(Protocol.PROTOCOL_TCP, ApiPortSettings.settings(state).getPort()));
      hostPorts.add(new Port(Protocol.PROTOCOL_UDP, Tunnels.port(ClusterTunnel.settings(state))));
      for (var node : state.nodes().values()) {
        var host = node.getDescription().getHost();
        Stream.concat(host.getReservedPortsList().stream(), host.getBusyPortsList().stream())
            .map(port -> new Port(Ports.protocol(port.getProtocol()), port.getPort()))
            .forEach(hostPorts::add);
      }
      for (var service : state.services().values()) {
        for (var port : service.getEndpoint().getPortsList()) {
          if (!ServicePorts.isHostMode(port)) {
            known.put(new Port(Ports.protocol(port), port.getPublishedPort()), service);
          }
        }
        for (var port : service.getSpec().getEndpointSpec().getPortsList()) {
          if (ServicePorts.isHostMode(port)) {
            hostPorts.add(new Port(Ports.protocol(port), port.getPublishedPort()));
          }
        }
      }
      holders = known;
    }
    return known;
  }
}
