package dev.skein.worker.agent.mesh;

import dev.skein.ingress.Endpoint;
import dev.skein.ingress.EndpointTable;
import dev.skein.ingress.PortKey;
import dev.skein.ingress.PublishedPort;
import dev.skein.model.Ports;
import dev.skein.model.Times;
import dev.skein.proto.v1.MeshEndpoint;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.PortConfig;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Converts the managers' mesh table for the routing mesh. Pure.
///
/// While a service is being removed, another one may already have its port. The port then belongs
/// to the service with ready endpoints, and the other's endpoints only drain.
record EndpointTables(EndpointTable table, Set<String> unreachable) {

  /// Converts one service.
  ///
  /// @return its ports, and the draining endpoints that they lack because they have no port or no
  ///     address: no mesh has a connection to them
  static EndpointTables of(MeshService service) {
    var unreachable = new HashSet<String>();
    service.getEndpointsList().stream()
        .filter(MeshEndpoint::getDraining)
        .forEach(each -> unreachable.add(each.getTaskId()));
    var ports = new ArrayList<PublishedPort>();
    for (var port : service.getPortsList()) {
      var behind = new LinkedHashMap<String, Endpoint>();
      for (var endpoint : service.getEndpointsList()) {
        var at = portFor(endpoint, port);
        if (at != null && literal(endpoint.getAddr()) != null) {
          behind.put(endpoint.getTaskId(), endpoint(endpoint, at));
        }
      }
      unreachable.removeAll(behind.keySet());
      ports.add(
          new PublishedPort(
              service.getServiceId(),
              port.getPublishedPort(),
              Ports.protocol(port),
              List.copyOf(behind.values()),
              service.hasHoldTime() ? Times.duration(service.getHoldTime()) : null,
              port.getOptions(),
              port.getHostAddr().isEmpty()
                  ? Set.of()
                  : Set.of(InetAddress.ofLiteral(port.getHostAddr()))));
    }
    return new EndpointTables(tableOf(ports), unreachable);
  }

  /// Joins the services' tables. A port of only one service stays the same object, so the mesh sees
  /// at once that it has not changed.
  static EndpointTables join(Collection<EndpointTables> services) {
    var ports = new ArrayList<PublishedPort>();
    var unreachable = new HashSet<String>();
    for (var service : services) {
      ports.addAll(service.table.ports());
      unreachable.addAll(service.unreachable);
    }
    return new EndpointTables(tableOf(ports), unreachable);
  }

  private static EndpointTable tableOf(List<PublishedPort> ports) {
    var byKey = new LinkedHashMap<PortKey, PublishedPort>();
    ports.forEach(port -> byKey.merge(port.key(), port, EndpointTables::shared));
    return new EndpointTable(List.copyOf(byKey.values()));
  }

  private static PublishedPort shared(PublishedPort first, PublishedPort second) {
    var owner = second.endpoints().stream().anyMatch(Endpoint::ready) ? second : first;
    var behind = new LinkedHashMap<String, Endpoint>();
    first.endpoints().forEach(each -> behind.put(each.taskId(), each));
    second.endpoints().forEach(each -> behind.put(each.taskId(), each));
    // A service lists a port once for each of its addresses.
    var addresses = new HashSet<>(owner.addresses());
    if (first.serviceId().equals(second.serviceId())) {
      addresses.addAll(first.addresses());
      addresses.addAll(second.addresses());
    }
    return new PublishedPort(
        owner.serviceId(),
        owner.port(),
        owner.protocol(),
        List.copyOf(behind.values()),
        owner.holdTime(),
        owner.options(),
        addresses);
  }

  private static Endpoint endpoint(MeshEndpoint endpoint, PortConfig at) {
    var inside = at.getTaskAddr().isEmpty() ? null : literal(at.getTaskAddr());
    return new Endpoint(
        endpoint.getTaskId(),
        endpoint.getAddr(),
        at.getPublishedPort(),
        endpoint.getDraining() ? Endpoint.State.DRAINING : Endpoint.State.READY,
        inside == null ? null : new InetSocketAddress(inside, at.getTargetPort()));
  }

  /// Null if this machine can't use the address. Nodes tell their own, and one may name an
  /// interface that only its machine has; that must not keep the other endpoints from being served.
  private static @Nullable InetAddress literal(String text) {
    try {
      return InetAddress.ofLiteral(text);
    } catch (IllegalArgumentException e) {
      return null;
    }
  }

  private static @Nullable PortConfig portFor(MeshEndpoint endpoint, PortConfig published) {
    for (var port : endpoint.getPortsList()) {
      if (port.getTargetPort() == published.getTargetPort()
          && Ports.protocol(port) == Ports.protocol(published)
          && port.getPublishedPort() > 0
          && port.getPublishedPort() <= PublishedPort.PORT_MAX) {
        return port;
      }
    }
    return null;
  }
}
