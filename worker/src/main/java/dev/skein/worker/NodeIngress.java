package dev.skein.worker;

import dev.skein.common.time.Wait;
import dev.skein.ingress.EndpointTable;
import dev.skein.ingress.IngressMesh;
import dev.skein.ingress.MeshStatus;
import dev.skein.ingress.PortKey;
import dev.skein.metrics.Metrics;
import dev.skein.model.node.NodePorts;
import dev.skein.overlay.NodeNetworks;
import dev.skein.overlay.tunnel.Tunnel;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.MeshEndpoint;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.NodePort;
import dev.skein.proto.v1.ProxyOutage;
import dev.skein.worker.agent.mesh.MeshDriver;
import dev.skein.worker.route.EncryptedRecord;
import dev.skein.worker.route.NodeRouting;
import dev.skein.worker.route.RouteMetrics;
import dev.skein.worker.route.RouteProber;
import dev.skein.worker.stats.UsageMetrics;
import java.io.IOException;
import java.net.InetAddress;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Serves the leader's tables and routes through a worker's mesh, and describes what the mesh can't
/// serve. Thread-safe, except for [#refreshOutages].
final class NodeIngress {
  private final IngressMesh mesh;
  private final MeshDriver driver;
  private final NodeRouting routing;
  private final RouteProber prober;
  private final InetAddress address;
  private final Tunnel tunnel;
  private final NodeNetworks networks;
  private final AgentHandle agent;
  private final Runnable applied;
  private Set<PortKey> unserved = Set.of();
  private volatile Optional<ProxyOutage> proxyOutage = Optional.empty();
  private volatile Set<String> endpointAddresses = Set.of();
  private volatile List<MeshService> services = List.of();
  private volatile List<NodePort> reserved = List.of();
  private volatile boolean closed;

  /// The last table that was guarded. Guarded by this.
  private @Nullable EndpointTable guarded;

  /// @param applied runs after each table
  NodeIngress(
      IngressMesh mesh,
      InetAddress address,
      Tunnel tunnel,
      NodeNetworks networks,
      EncryptedRecord routingStore,
      AgentHandle agent,
      Executor blocking,
      LongSupplier nanoTime,
      Runnable applied) {
    this.mesh = mesh;
    this.address = address;
    this.tunnel = tunnel;
    this.networks = networks;
    this.agent = agent;
    this.applied = applied;
    driver = new MeshDriver(address, this::serve, blocking, this::meshLetGo);
    routing = new NodeRouting(mesh::route, routingStore);
    prober =
        new RouteProber(
            nanoTime,
            id -> agent.future().join().task(id),
            (id, result) -> agent.future().join().routeProbed(id, result));
    mesh.onDrained(this::meshLetGo);
    mesh.onWaiting(this::meshWaits);
  }

  /// See [NodeRouting#restore].
  void restoreRoutes() {
    routing.restore();
  }

  /// Takes each of the leader's tables.
  Consumer<List<MeshService>> tables() {
    Consumer<List<MeshService>> note = table -> services = table;
    return note.andThen(driver)
        .andThen(routing::tableChanged)
        .andThen(prober::tableChanged)
        .andThen(this::noteAddresses);
  }

  private void noteAddresses(List<MeshService> table) {
    endpointAddresses =
        table.stream()
            .flatMap(service -> service.getEndpointsList().stream())
            .map(MeshEndpoint::getAddr)
            .collect(Collectors.toUnmodifiableSet());
  }

  void received(DispatcherMessage message) {
    routing.received(message);
  }

  /// Completes when the mesh serves the latest table and the latest routes.
  CompletableFuture<Void> served() {
    return driver.settled().thenCompose(_ -> routing.served());
  }

  private MeshStatus serve(EndpointTable table) {
    NodeMesh.carry(table, address, tunnel);
    // The node's description says what the table waits for.
    while (!closed && !isSealed()) {
      Wait.pauseUninterruptibly(NodeNetworks.REPAIR_PERIOD);
    }
    guard(table);
    var status = closed ? mesh.status() : mesh.apply(table);
    applied.run();
    return status;
  }

  /// Makes the firewall's refusals hold before a port opens.
  private synchronized void guard(EndpointTable table) {
    guard(table, mesh.status().failed().keySet());
  }

  private synchronized void guard(EndpointTable table, Set<PortKey> failed) {
    if (!closed) {
      guarded = table;
      networks.firewalls().guardMesh(MeshPorts.of(table, services, failed, reserved, address));
    }
  }

  private synchronized void guardAgain() {
    if (guarded != null) {
      guard(guarded);
    }
  }

  private boolean isSealed() {
    try {
      tunnel.settle();
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  /// Returns whether the unserved ports or the proxy's outage have changed since the last call. One
  /// thread at a time calls this method.
  boolean refreshOutages() {
    var now = mesh.status().failed().keySet();
    var outage = mesh.proxyOutage();
    var changed = !now.equals(unserved) || !outage.equals(proxyOutage);
    if (!now.equals(unserved)) {
      guardAgain();
    }
    unserved = now;
    proxyOutage = outage;
    return changed;
  }

  void describe(NodeDescription.Builder description) {
    proxyOutage.ifPresent(description::setProxyOutage);
    // Sorted, because the managers store every description that differs from the last.
    var failed = new TreeMap<String, String>();
    mesh.status().failed().forEach((port, reason) -> failed.put("published port " + port, reason));
    failed.forEach((name, reason) ->
        description.addCapabilitiesBuilder().setName(name).setAvailable(false).setReason(reason));
  }

  /// The addresses of the nodes that have endpoints.
  Set<String> endpointAddresses() {
    return endpointAddresses;
  }

  /// See [IngressMesh#avoid].
  void avoid(Set<InetAddress> nodes) {
    mesh.avoid(nodes);
  }

  /// See [IngressMesh#takeConnectResults].
  Map<InetAddress, Boolean> takeConnectResults() {
    return mesh.takeConnectResults();
  }

  /// See [IngressMesh#reserve].
  synchronized void reserve(List<NodePort> ports) {
    if (ports.equals(reserved)) {
      return;
    }
    var before = reserved;
    reserved = ports;
    if (guarded != null) {
      // A released port counts as failed until it opens, and needs the firewall's rules first.
      var failed = new HashSet<>(mesh.status().failed().keySet());
      failed.removeIf(
          port -> NodePorts.find(before, port.protocol(), port.port(), Set.of()) != null);
      guard(guarded, failed);
    }
    mesh.reserve(ports);
    guardAgain();
  }

  /// See [IngressMesh#onBindFailure].
  void onBindFailure(BiConsumer<PortKey, Set<InetAddress>> listener) {
    mesh.onBindFailure(listener);
  }

  /// The ports that the mesh has bound, such as `8080/tcp`.
  Set<String> listening() {
    return mesh.status().listening().stream().map(PortKey::toString).collect(Collectors.toSet());
  }

  boolean isMeshPort(int port) {
    return driver.isPublished(port) || mesh.isRoutePort(port);
  }

  /// Whether the mesh serves a table, from the leader or from the journal.
  boolean servesMesh() {
    return driver.applied() != null;
  }

  void report(Metrics metrics) {
    List<MeshService> table = Objects.requireNonNullElse(driver.applied(), List.of());
    UsageMetrics.mesh(metrics, mesh, table);
    RouteMetrics.report(metrics, mesh.httpStats(), table);
  }

  private void meshLetGo(String taskId) {
    agent.tell(present -> present.meshLetGo(taskId));
  }

  private void meshWaits(String serviceId) {
    agent.tell(present -> present.meshWaits(serviceId));
  }

  /// Applies no further table, and ends a table's wait for the tunnel.
  void stopApplying() {
    closed = true;
  }

  void stopProbing() {
    prober.close();
  }

  /// @param leaving whether no worker follows that would take the mesh over
  void close(boolean leaving) {
    routing.close();
    if (leaving) {
      mesh.leave();
      synchronized (this) {
        networks.firewalls().guardMesh(List.of());
      }
    } else {
      mesh.close();
    }
  }
}
