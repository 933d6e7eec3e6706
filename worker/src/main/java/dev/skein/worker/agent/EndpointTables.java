package dev.skein.worker.agent;

import dev.skein.ingress.Endpoint;
import dev.skein.ingress.EndpointTable;
import dev.skein.ingress.PortKey;
import dev.skein.ingress.PublishedPort;
import dev.skein.model.Times;
import dev.skein.proto.v1.MeshEndpoint;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.PortOptions;
import dev.skein.proto.v1.Protocol;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Converts the managers' mesh table for the routing mesh. Pure.
///
/// While a service is being removed, another one may already have its port. The port then belongs
/// to the service with ready endpoints, and the other's endpoints only drain.
record EndpointTables(EndpointTable table, Set<String> unreachable) {

  /// Converts the table.
  ///
  /// @return the table, and the draining endpoints that it lacks because they have no port or no
  ///     address: no mesh has a connection to them
  static EndpointTables of(List<MeshService> services) {
    var owners = new LinkedHashMap<PortKey, MeshService>();
    var endpoints = new LinkedHashMap<PortKey, Map<String, Endpoint>>();
    for (var service : services) {
      var serves = service.getEndpointsList().stream().anyMatch(each -> !each.getDraining());
      for (var port : service.getPortsList()) {
        var key = new PortKey(port.getPublishedPort(), protocol(port));
        if (serves || !owners.containsKey(key)) {
          owners.put(key, service);
        }
        var behind = endpoints.computeIfAbsent(key, ignored -> new LinkedHashMap<>());
        for (var endpoint : service.getEndpointsList()) {
          var at = portFor(endpoint, port);
          if (at != null && literal(endpoint.getAddr()) != null) {
            behind.put(endpoint.getTaskId(), endpoint(endpoint, at));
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
                  key.port(),
                  key.protocol(),
                  List.copyOf(behind.values()),
                  owner.hasHoldTime() ? Times.duration(owner.getHoldTime()) : null,
                  options(owner, key)));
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

  private static Endpoint endpoint(MeshEndpoint endpoint, PortConfig at) {
    var inside = at.getTaskAddr().isEmpty() ? null : literal(at.getTaskAddr());
    return new Endpoint(
        endpoint.getTaskId(),
        endpoint.getAddr(),
        at.getPublishedPort(),
        endpoint.getDraining() ? Endpoint.State.DRAINING : Endpoint.State.READY,
        inside == null ? null : new InetSocketAddress(inside, at.getTargetPort()));
  }

  private static PortOptions options(MeshService owner, PortKey key) {
    return owner.getPortsList().stream()
        .filter(port -> port.getPublishedPort() == key.port() && protocol(port) == key.protocol())
        .findFirst()
        .orElseThrow()
        .getOptions();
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
          && protocol(port) == protocol(published)
          && port.getPublishedPort() > 0
          && port.getPublishedPort() <= PublishedPort.PORT_MAX) {
        return port;
      }
    }
    return null;
  }

  private static Protocol protocol(PortConfig port) {
    return port.getProtocol() == Protocol.PROTOCOL_UDP
        ? Protocol.PROTOCOL_UDP
        : Protocol.PROTOCOL_TCP;
  }
}
