package dev.skein.worker.agent;

import dev.skein.ingress.Endpoint;
import dev.skein.ingress.EndpointTable;
import dev.skein.ingress.Protocol;
import dev.skein.ingress.PublishedPort;
import dev.skein.model.Times;
import dev.skein.proto.v1.MeshEndpoint;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.PortConfig;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/// Converts the managers' mesh table for the routing mesh. Pure.
///
/// While a service is being removed, another one may already have its port. The port then belongs
/// to the service with ready endpoints, and the other's endpoints only drain.
record EndpointTables(EndpointTable table, Set<String> unreachable) {

  private record Key(int port, Protocol protocol) {}

  /// Converts the table.
  ///
  /// @return the table, and the draining endpoints that it lacks because they have no port or no
  ///     address: no mesh has a connection to them
  static EndpointTables of(List<MeshService> services) {
    var owners = new LinkedHashMap<Key, MeshService>();
    var endpoints = new LinkedHashMap<Key, Map<String, Endpoint>>();
    for (var service : services) {
      var serves = service.getEndpointsList().stream().anyMatch(each -> !each.getDraining());
      for (var port : service.getPortsList()) {
        var key = new Key(port.getPublishedPort(), protocol(port));
        if (serves || !owners.containsKey(key)) {
          owners.put(key, service);
        }
        var behind = endpoints.computeIfAbsent(key, ignored -> new LinkedHashMap<>());
        for (var endpoint : service.getEndpointsList()) {
          var at = portFor(endpoint, port);
          if (at > 0 && isAddress(endpoint.getAddr())) {
            behind.put(
                endpoint.getTaskId(),
                new Endpoint(
                    endpoint.getTaskId(),
                    endpoint.getAddr(),
                    at,
                    endpoint.getDraining() ? Endpoint.State.DRAINING : Endpoint.State.READY));
          }
        }
      }
    }
    var ports = new ArrayList<PublishedPort>(owners.size());
    var reachable = new HashSet<String>();
    owners.forEach(
        (key, owner) -> {
          var behind = endpoints.getOrDefault(key, Map.of());
          reachable.addAll(behind.keySet());
          ports.add(
              new PublishedPort(
                  owner.getServiceId(),
                  key.port,
                  key.protocol,
                  List.copyOf(behind.values()),
                  owner.hasHoldTime() ? Times.duration(owner.getHoldTime()) : null));
        });
    var unreachable = new HashSet<String>();
    for (var service : services) {
      for (var endpoint : service.getEndpointsList()) {
        if (endpoint.getDraining() && !reachable.contains(endpoint.getTaskId())) {
          unreachable.add(endpoint.getTaskId());
        }
      }
    }
    return new EndpointTables(new EndpointTable(ports), unreachable);
  }

  /// Whether this machine can use the address. Nodes tell their own, and one may name an interface
  /// that only its machine has; that must not keep the other endpoints from being served.
  private static boolean isAddress(String text) {
    try {
      var _ = InetAddress.ofLiteral(text);
      return true;
    } catch (IllegalArgumentException e) {
      return false;
    }
  }

  private static int portFor(MeshEndpoint endpoint, PortConfig published) {
    for (var port : endpoint.getPortsList()) {
      if (port.getTargetPort() == published.getTargetPort()
          && protocol(port) == protocol(published)
          && port.getPublishedPort() <= PublishedPort.PORT_MAX) {
        return port.getPublishedPort();
      }
    }
    return 0;
  }

  private static Protocol protocol(PortConfig port) {
    return port.getProtocol() == dev.skein.proto.v1.Protocol.PROTOCOL_UDP
        ? Protocol.UDP
        : Protocol.TCP;
  }
}
