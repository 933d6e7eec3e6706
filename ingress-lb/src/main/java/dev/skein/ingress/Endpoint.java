package dev.skein.ingress;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// The address of one task's replica, and whether it gets new connections.
///
/// @param taskId the task, unique within its published port
/// @param host an IPv4 or IPv6 literal; names are refused because resolving them would block an
///     event loop
/// @param port 1 to 65,535
/// @param state whether the replica gets new connections
/// @param inside the task's address in its own network namespace, which only its node can reach;
///     null for a task in the node's network
public record Endpoint(
    String taskId, String host, int port, State state, @Nullable InetSocketAddress inside) {

  /// The connections that an endpoint gets.
  public enum State {
    /// New and existing connections.
    READY,
    /// Existing connections only: the replica is about to be stopped.
    DRAINING
  }

  /// Checks the values.
  ///
  /// @throws IllegalArgumentException when the task id is empty, the host is no address literal or
  ///     the port is out of range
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

  /// Whether the replica gets new connections.
  public boolean ready() {
    return state == State.READY;
  }

  /// A copy that gets no new connections.
  public Endpoint draining() {
    return new Endpoint(taskId, host, port, State.DRAINING, inside);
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
}
