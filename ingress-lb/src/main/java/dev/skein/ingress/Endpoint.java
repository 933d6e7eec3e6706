package dev.skein.ingress;

import dev.skein.model.network.Ports;
import dev.skein.proto.v1.MeshEndpoint;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Protocol;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// The address of one task's replica, and whether it gets new connections.
///
/// @param taskId the task, unique within its published port
/// @param host an IPv4 or IPv6 literal; names are refused because resolving them would block an
///   event loop
/// @param port 1 to 65,535
/// @param state whether the replica gets new connections
/// @param inside the task's address in its own network namespace, which only its node can reach;
///   null for a task in the node's network
public record Endpoint(
    String taskId, String host, int port, State state, @Nullable InetSocketAddress inside) {

  /// The connections that an endpoint gets.
  public enum State {
    /// New and existing connections.
    READY,
    /// Existing connections only: the replica is about to be stopped.
    DRAINING,
    /// Established TCP connections only: the replica's node is down, but may return.
    LOST
  }

  /// Checks the values.
  ///
  /// @throws IllegalArgumentException when the task id is empty, the host is no address literal or
  ///   the port is out of range
  public Endpoint {
    Objects.requireNonNull(state, "state");
    if (taskId.isEmpty()) {
      throw new IllegalArgumentException("an endpoint needs a task id; got an empty one");
    }
    if (port < 1 || port > PublishedPort.PORT_MAX) {
      throw new IllegalArgumentException(
          "endpoint of task %s has port %d; give one from 1 to %d"
              .formatted(taskId, port, PublishedPort.PORT_MAX));
    }
    literal(taskId, host);
  }

  /// A task in its node's network.
  public Endpoint(String taskId, String host, int port, State state) {
    this(taskId, host, port, state, null);
  }

  /// The service's replicas that this node can reach for the port's target and protocol.
  public static List<Endpoint> behind(MeshService service, PortConfig port) {
    var behind = new LinkedHashMap<String, Endpoint>();
    for (var endpoint : service.getEndpointsList()) {
      add(behind, endpoint, port, endpoint.getDraining() ? State.DRAINING : State.READY);
    }
    if (Ports.protocol(port) == Protocol.PROTOCOL_TCP) {
      service.getLostEndpointsList().forEach(endpoint -> add(behind, endpoint, port, State.LOST));
    }
    return List.copyOf(behind.values());
  }

  private static void add(
      Map<String, Endpoint> behind, MeshEndpoint endpoint, PortConfig port, State state) {
    var at = portFor(endpoint, port);
    if (at != null && usable(endpoint.getAddr()) != null) {
      behind.put(endpoint.getTaskId(), endpoint(endpoint, at, state));
    }
  }

  /// Whether the replica gets new connections.
  public boolean ready() {
    return state == State.READY;
  }

  /// A copy that gets no new connections.
  public Endpoint draining() {
    return ready() ? new Endpoint(taskId, host, port, State.DRAINING, inside) : this;
  }

  /// Whether the task runs on the node with this address.
  public boolean isOn(InetAddress node) {
    return literal(taskId, host).equals(node);
  }

  /// The socket address to connect to.
  public InetSocketAddress address() {
    return new InetSocketAddress(literal(taskId, host), port);
  }

  private static InetAddress literal(String taskId, String host) {
    try {
      return InetAddress.ofLiteral(host);
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException(
          "endpoint of task %s has host '%s'; give an IPv4 or IPv6 address, not a name"
              .formatted(taskId, host),
          e);
    }
  }

  private static Endpoint endpoint(MeshEndpoint endpoint, PortConfig at, State state) {
    var inside = at.getTaskAddr().isEmpty() ? null : usable(at.getTaskAddr());
    return new Endpoint(
        endpoint.getTaskId(),
        endpoint.getAddr(),
        at.getPublishedPort(),
        state,
        inside == null ? null : new InetSocketAddress(inside, at.getTargetPort()));
  }

  /// Null if this machine can't use the address. Nodes tell their own, and one may name an
  /// interface that only its machine has; that must not keep the other endpoints from being served.
  private static @Nullable InetAddress usable(String text) {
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
