package dev.skein.ingress;

import dev.skein.proto.v1.NodePort;
import dev.skein.proto.v1.ProxyOutage;
import dev.skein.proto.v1.ProxyStats;
import dev.skein.proto.v1.RoutingUpdate;
import java.net.InetAddress;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/// One node's routing mesh: serves every published port and carries each client to a ready replica.
///
/// Thread-safe. [#apply] and [#close] block; don't call them from a listener.

public interface IngressMesh extends AutoCloseable {
  /// Sets the listener for draining tasks. It gets the task's id once per drain, when the task has
  /// no open connection through this node. It must not block.
  void onDrained(Consumer<String> listener);

  /// Sets the listener for waiting clients. It gets the service's id when a client begins to wait
  /// at a port that has no replica and no other waiting client. It must not block.
  void onWaiting(Consumer<String> listener);

  /// Sets the listener for each failed attempt to bind a port. It gets the port and the addresses
  /// that were tried, none for all. It must not block.
  void onBindFailure(BiConsumer<PortKey, Set<InetAddress>> listener);

  /// Makes the mesh serve exactly this table: new ports open, removed ports close, and draining
  /// replicas keep their connections but get no new ones. Ports that can't be bound are retried. A
  /// closed mesh serves none: a last table may come while a node leaves its swarm.
  MeshStatus apply(EndpointTable table);

  /// Gives the HTTP proxy its settings, keys and password files. Does not block. Until the first
  /// complete update, a proxy that an earlier daemon has left keeps what it has.
  ///
  /// @param update complete or a change, never one of several parts
  /// @return completes when the proxy serves the update and the latest table, or when no proxy is
  ///   needed
  CompletableFuture<Void> route(RoutingUpdate update);

  /// Sets the nodes that this node reaches badly or not at all. Their replicas get clients only
  /// when no other is left, and repeatable HTTP requests stop waiting for them.
  void avoid(Set<InetAddress> nodes);

  /// Returns the nodes at which the mesh proxy's attempts to connect have succeeded or timed out
  /// since the last call: true if none has timed out.
  Map<InetAddress, Boolean> takeConnectResults();

  /// Sets the ports that are left to other programs, and closes those that are open. Only those
  /// that were reserved automatically count as failed. Blocks like [#apply].
  void reserve(List<NodePort> ports);

  /// Whether routes are served at this port, or would be; tasks must not be assigned it.
  boolean isRoutePort(int port);

  /// The HTTP proxy's counters. They don't fall when a proxy is replaced. Blocks for a moment.
  ProxyStats httpStats();

  /// Why the HTTP proxy does not serve, if it is needed.
  Optional<ProxyOutage> proxyOutage();

  /// Which ports of the last table are bound now.
  MeshStatus status();

  /// The counters of every port of the last table.
  MeshStats stats();

  /// Closes every port and resets the connections that this process carries. The HTTP proxy goes
  /// on. Idempotent.
  @Override
  void close();

  /// Closes the mesh for good: also removes what would serve clients until the daemon is back.
  void leave();
}
