package dev.skein.ingress.proxy;

import dev.skein.ingress.EndpointTable;
import dev.skein.ingress.IngressMesh;
import dev.skein.ingress.MeshConfig;
import dev.skein.ingress.MeshStats;
import dev.skein.ingress.MeshStatus;
import dev.skein.ingress.PortKey;
import dev.skein.ingress.PublishedPort;
import dev.skein.ingress.balance.TaskConnectionTable;
import dev.skein.ingress.process.ProxyCommand;
import dev.skein.ingress.process.ProxySupervisor;
import dev.skein.ingress.socket.DescriptorBudget;
import dev.skein.model.node.NodePorts;
import dev.skein.proto.v1.HttpCounters;
import dev.skein.proto.v1.NodePort;
import dev.skein.proto.v1.ProxyOutage;
import dev.skein.proto.v1.ProxyStats;
import dev.skein.proto.v1.RoutingUpdate;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.nio.NioIoHandler;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/// The mesh as a proxy: listens on every published port and relays each client's bytes. It also
/// binds the ports of the HTTP proxy, which is another process.
///
/// Connections of a removed replica end once the clients have its last bytes. The event loops start
/// with the first port. Thread-safe.
public final class ProxyMesh implements IngressMesh {
  /// Bounds the wait for a stuck event loop; binding itself is immediate.
  private static final long SETTLE_SECONDS_MAX = 30;

  private static final long SHUTDOWN_SECONDS_MAX = 2;

  private final MeshConfig config;
  private final LongSupplier nanoTime;
  private final DescriptorBudget descriptors;
  private final ProxySupervisor proxies;
  private final Map<InetAddress, Boolean> connectResults = new ConcurrentHashMap<>();

  // All guarded by this.
  private final Map<PortKey, PortListener> listeners = new HashMap<>();
  private final TaskConnectionTable tasks = new TaskConnectionTable(this::release);
  private @Nullable EndpointTable table;
  private @Nullable MultiThreadIoEventLoopGroup group;
  private List<MeshLoop> loops = List.of();
  private Set<InetAddress> lost = Set.of();
  private List<NodePort> reserved = List.of();
  private int turn;
  private boolean closed;

  private volatile Consumer<String> drained = task -> {};
  private volatile Consumer<String> waiting = service -> {};
  private volatile BiConsumer<PortKey, Set<InetAddress>> bindFailed = (port, addresses) -> {};

  /// Completes when the ports of the routes follow their latest settings.
  private volatile CompletableFuture<Void> rebound = CompletableFuture.completedFuture(null);

  /// Makes a mesh that serves no HTTP.
  public ProxyMesh(MeshConfig config, LongSupplier nanoTime) {
    this(config, nanoTime, null);
  }

  /// Makes a mesh without ports, and adopts the HTTP proxies that run.
  ///
  /// @param nanoTime a monotonic clock in nanoseconds, read from event loops
  public ProxyMesh(MeshConfig config, LongSupplier nanoTime, @Nullable ProxyCommand http) {
    proxies =
        new ProxySupervisor(http, task -> drained.accept(task), service -> waiting.accept(service));
    this.config = config;
    this.nanoTime = nanoTime;
    this.descriptors = new DescriptorBudget(config.descriptorsMax());
  }

  @Override
  public void onDrained(Consumer<String> listener) {
    drained = listener;
  }

  @Override
  public void onWaiting(Consumer<String> listener) {
    waiting = listener;
  }

  @Override
  public void onBindFailure(BiConsumer<PortKey, Set<InetAddress>> listener) {
    bindFailed = listener;
  }

  @Override
  public synchronized MeshStatus apply(EndpointTable next) {
    if (closed) {
      return status();
    }
    if (loops.stream().anyMatch(loop -> loop.io.inEventLoop())) {
      throw new IllegalStateException(
          "apply() was called from an event loop; call it from another thread");
    }
    proxies.awaitAdoption();
    table = next;
    var ports = withRoutePorts(next);
    closeAllBut(ports);
    // The HTTP proxy must know each port for as long as it accepts there.
    serve(ports.stream().filter(port -> !port.isHttp()).toList());
    proxies.serve(next.http());
    serve(ports.stream().filter(PublishedPort::isHttp).toList());
    settle(
        listeners.values().stream()
            .filter(l -> l.failure() != null)
            .map(PortListener::ensureBound)
            .toList());
    // From here on no port chooses a draining task.
    tasks.settle();
    proxies.draining().stream().filter(task -> !tasks.lists(task)).forEach(this::release);
    proxies.settle();
    return status();
  }

  private void serve(List<PublishedPort> ports) {
    for (var port : ports) {
      listeners.computeIfAbsent(port.key(), key -> open(port)).serve(port, tasks);
    }
    // Waits for the evictions queued above.
    settle(loops.stream().map(loop -> CompletableFuture.runAsync(() -> {}, loop.io)).toList());
  }

  /// A service that publishes one of the routes' ports keeps it.
  private Collection<PublishedPort> withRoutePorts(EndpointTable of) {
    var ports = new LinkedHashMap<PortKey, PublishedPort>();
    if (of.http().stream().anyMatch(service -> service.getRoutesCount() > 0)) {
      proxies.routePorts().stream()
          .map(PublishedPort::ofRoutes)
          .forEach(port -> ports.put(port.key(), port));
    }
    of.ports().forEach(port -> ports.put(port.key(), port));
    return ports.values();
  }

  private void release(String taskId) {
    proxies.release(taskId);
  }

  @Override
  public CompletableFuture<Void> route(RoutingUpdate update) {
    var before = proxies.routePorts();
    proxies.route(update);
    if (!before.equals(proxies.routePorts())) {
      rebound = CompletableFuture.runAsync(this::applyAgain, Thread.ofVirtual()::start);
    }
    return rebound.thenCompose(_ -> proxies.served());
  }

  private synchronized void applyAgain() {
    if (table != null) {
      apply(table);
    }
  }

  @Override
  public synchronized void reserve(List<NodePort> ports) {
    reserved = List.copyOf(ports);
    applyAgain();
  }

  private @Nullable NodePort reservation(PortKey key, Set<InetAddress> addresses) {
    return NodePorts.find(reserved, key.protocol(), key.port(), addresses);
  }

  @Override
  public boolean isRoutePort(int port) {
    return proxies.routePorts().contains(port);
  }

  @Override
  public ProxyStats httpStats() {
    return proxies.stats();
  }

  @Override
  public Optional<ProxyOutage> proxyOutage() {
    return proxies.outage();
  }

  @Override
  public synchronized void avoid(Set<InetAddress> nodes) {
    if (!nodes.equals(lost)) {
      lost = Set.copyOf(nodes);
      listeners.values().forEach(listener -> listener.pool.avoid(lost));
      proxies.avoid(lost);
    }
  }

  @Override
  public Map<InetAddress, Boolean> takeConnectResults() {
    var taken = Map.copyOf(connectResults);
    // A timeout that was recorded meanwhile stays.
    taken.forEach(connectResults::remove);
    return taken;
  }

  @Override
  public synchronized MeshStatus status() {
    var listening = new HashSet<PortKey>();
    var failed = new HashMap<PortKey, String>();
    for (var listener : listeners.values()) {
      var failure = listener.failure();
      if (failure == null && listener.isHttp()) {
        failure = proxies.failure();
      }
      if (failure == null) {
        listening.add(listener.key);
      } else if (!isLeftOnPurpose(listener.reservation())) {
        failed.put(listener.key, failure);
      }
    }
    return new MeshStatus(listening, failed);
  }

  private static boolean isLeftOnPurpose(@Nullable NodePort reservation) {
    return reservation != null && !NodePorts.isAutomatic(reservation);
  }

  @Override
  public MeshStats stats() {
    List<PortListener> ports;
    synchronized (this) {
      ports = listeners.values().stream().filter(each -> !each.serviceId().isEmpty()).toList();
    }
    var http =
        ports.stream().anyMatch(PortListener::isHttp)
            ? proxies.stats().getCountersList()
            : List.<HttpCounters>of();
    return new MeshStats(ports.stream().map(port -> port.stats(http)).toList());
  }

  @Override
  public void leave() {
    close();
    proxies.end();
  }

  @Override
  public synchronized void close() {
    if (closed) {
      return;
    }
    closed = true;
    // First, so that the HTTP proxy keeps its sockets.
    proxies.close();
    closeAllBut(List.of());
    if (group != null) {
      settle(
          loops.stream().map(loop -> CompletableFuture.runAsync(loop::release, loop.io)).toList());
      group.shutdownGracefully(0, SHUTDOWN_SECONDS_MAX, TimeUnit.SECONDS).awaitUninterruptibly();
    }
  }

  synchronized boolean eventLoopsStarted() {
    return group != null;
  }

  /// Allocated byte buffers: at most one for each event loop when no connection is open, and none
  /// once closed.
  synchronized long buffersInUse() {
    return loops.stream().mapToLong(MeshLoop::buffersInUse).sum();
  }

  private void closeAllBut(Collection<PublishedPort> ports) {
    var wanted = new HashMap<PortKey, Set<InetAddress>>();
    ports.forEach(port -> wanted.put(port.key(), port.addresses()));
    var closing = new ArrayList<CompletableFuture<Void>>();
    for (var listener : List.copyOf(listeners.values())) {
      if (!listener.addresses.equals(wanted.get(listener.key))
          || !Objects.equals(
              listener.reservation(), reservation(listener.key, listener.addresses))) {
        listeners.remove(listener.key);
        closing.add(listener.close());
        listener.dropEndpoints(tasks);
      }
    }
    settle(closing);
  }

  private PortListener open(PublishedPort port) {
    if (loops.isEmpty()) {
      startLoops();
    }
    var loop = loops.get(turn++ % loops.size());
    var listener = listener(port, loop);
    listener.pool.avoid(lost);
    listener.onBindFailure(addresses -> bindFailed.accept(listener.key, addresses));
    return listener;
  }

  private PortListener listener(PublishedPort port, MeshLoop loop) {
    var reservation = reservation(port.key(), port.addresses());
    if (reservation != null) {
      return new UnservedPort(port, config, loop, descriptors, reservation);
    }
    if (!Epoll.isAvailable()) {
      return new UnservedPort(port, config, loop, descriptors, noEpoll(port.key()));
    }
    return switch (port.protocol()) {
      case PROTOCOL_SCTP, UNRECOGNIZED ->
          new UnservedPort(port, config, loop, descriptors, kernelOnly(port.key()));
      case PROTOCOL_UNSPECIFIED, PROTOCOL_TCP ->
          new TcpListener(
              port, config, loop, loops, descriptors, proxies, service -> waiting.accept(service));
      case PROTOCOL_UDP -> new UdpListener(port, config, loop, descriptors);
    };
  }

  private static String kernelOnly(PortKey port) {
    return "only the kernel's mesh carries "
        + port.protocolName()
        + ": it needs root, nftables, conntrack and a node with an IPv4 network of its own (locally"
        + " \"skein dev up --isolated\")";
  }

  private static String noEpoll(PortKey port) {
    return "port %s cannot be served without Netty's epoll library for x86-64 or ARM64 (%s)"
        .formatted(port, Epoll.unavailabilityCause());
  }

  private void startLoops() {
    var started =
        new MultiThreadIoEventLoopGroup(
            config.eventLoopThreads(),
            new DefaultThreadFactory("skein-mesh", true),
            // Without epoll the loops have no sockets, and only run tasks.
            Epoll.isAvailable() ? EpollIoHandler.newFactory() : NioIoHandler.newFactory());
    var made = new ArrayList<MeshLoop>();
    for (int i = 0; i < config.eventLoopThreads(); i++) {
      made.add(new MeshLoop(started.next(), nanoTime, connectResults));
    }
    group = started;
    loops = List.copyOf(made);
  }

  private static void settle(List<CompletableFuture<Void>> steps) {
    CompletableFuture.allOf(steps.toArray(CompletableFuture[]::new))
        .completeOnTimeout(null, SETTLE_SECONDS_MAX, TimeUnit.SECONDS)
        .join();
  }
}
