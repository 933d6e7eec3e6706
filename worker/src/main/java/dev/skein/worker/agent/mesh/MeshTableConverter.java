package dev.skein.worker.agent.mesh;

import dev.skein.common.time.Times;
import dev.skein.ingress.Endpoint;
import dev.skein.ingress.EndpointTable;
import dev.skein.ingress.PortKey;
import dev.skein.ingress.PublishedPort;
import dev.skein.model.network.Ports;
import dev.skein.proto.v1.AppProtocol;
import dev.skein.proto.v1.MeshEndpoint;
import dev.skein.proto.v1.MeshService;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Set;

/// Converts the managers' mesh table for the routing mesh. Pure.
///
/// While a service is being removed, another one may already have its port. The port then belongs
/// to the service with ready endpoints, and the other's endpoints only drain.
record MeshTableConverter(EndpointTable table, Set<String> unreachable) {

  /// Converts one service.
  ///
  /// @param advertised this node's address
  /// @return its ports, and the draining endpoints that they lack because they have no port or no
  ///   address: no mesh has a connection to them
  static MeshTableConverter of(MeshService service, InetAddress advertised) {
    var unreachable = new HashSet<String>();
    service.getEndpointsList().stream()
        .filter(MeshEndpoint::getDraining)
        .forEach(each -> unreachable.add(each.getTaskId()));
    var ports = new ArrayList<PublishedPort>();
    var usual = service.getAdvertisedOnly() ? Set.of(advertised) : Set.<InetAddress>of();
    for (var port : service.getPortsList()) {
      var behind = Endpoint.behind(service, port);
      behind.forEach(each -> unreachable.remove(each.taskId()));
      ports.add(
          new PublishedPort(
              service.getServiceId(),
              port.getPublishedPort(),
              Ports.protocol(port),
              behind,
              service.hasHoldTime() ? Times.duration(service.getHoldTime()) : null,
              port.getOptions(),
              port.getHostAddr().isEmpty()
                  ? usual
                  : Set.of(InetAddress.ofLiteral(port.getHostAddr()))));
    }
    var http =
        service.getPortsList().stream()
            .filter(port -> port.getOptions().getApp() == AppProtocol.APP_PROTOCOL_HTTP)
            .toList();
    if (http.isEmpty() && service.getRoutesCount() == 0) {
      return new MeshTableConverter(tableOf(ports, List.of()), unreachable);
    }
    // The mesh reports all draining endpoints of the HTTP proxy's services.
    var served = service.toBuilder().clearPorts().addAllPorts(http).build();
    return new MeshTableConverter(tableOf(ports, List.of(served)), Set.of());
  }

  /// Joins the services' tables. A port of only one service stays the same object, so the mesh sees
  /// at once that it has not changed.
  static MeshTableConverter join(Collection<MeshTableConverter> services) {
    var ports = new ArrayList<PublishedPort>();
    var http = new ArrayList<MeshService>();
    var unreachable = new HashSet<String>();
    for (var service : services) {
      http.addAll(service.table.http());
      ports.addAll(service.table.ports());
      unreachable.addAll(service.unreachable);
    }
    return new MeshTableConverter(tableOf(ports, http), unreachable);
  }

  private static EndpointTable tableOf(List<PublishedPort> ports, List<MeshService> http) {
    var byKey = new LinkedHashMap<PortKey, PublishedPort>();
    ports.forEach(port -> byKey.merge(port.key(), port, MeshTableConverter::shared));
    return new EndpointTable(List.copyOf(byKey.values()), http);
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
}
