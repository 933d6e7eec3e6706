package dev.skein.ingress.proxy;

import dev.skein.common.time.Backoff;
import dev.skein.ingress.MeshConfig;
import dev.skein.ingress.MeshStats;
import dev.skein.ingress.PortKey;
import dev.skein.ingress.PublishedPort;
import dev.skein.ingress.balance.AllowedClients;
import dev.skein.ingress.balance.EndpointPool;
import dev.skein.ingress.balance.RateLimit;
import dev.skein.ingress.balance.TaskConnectionTable;
import dev.skein.ingress.socket.DescriptorBudget;
import dev.skein.ingress.socket.LocalAddresses;
import dev.skein.proto.v1.HttpCounters;
import dev.skein.proto.v1.NodePort;
import dev.skein.proto.v1.PortOptions;
import dev.skein.proto.v1.SessionAffinity;
import io.netty.util.concurrent.Future;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// One published port on this node, bound or waiting to be.
abstract sealed class PortListener permits TcpListener, UdpListener, UnservedPort {
  private static final Logger log = LoggerFactory.getLogger(PortListener.class);
  private static final long WARN_NANOS_MIN = 1_000_000_000;
  private static final Backoff BIND_RETRY = Backoff.ofMillis(200, 10_000);

  private static final long ADDRESS_CHECK_SECONDS = 2;

  final PortKey key;
  final Set<InetAddress> addresses;
  final MeshConfig config;
  final MeshLoop loop;
  final EndpointPool pool;
  final PortCounters counters = new PortCounters();
  final DescriptorBudget descriptors;

  private volatile PublishedPort port;
  private volatile AllowedClients allowed;
  private volatile @Nullable String failure;
  private volatile Consumer<Set<InetAddress>> bindFailed = addresses -> {};
  private volatile boolean closed;
  private volatile boolean warned;
  private volatile long warnedNanos;

  // Confined to the loop's thread.
  private final RateLimit rate = new RateLimit();
  private boolean bound;
  private int retries;
  private @Nullable Future<?> retry;

  PortListener(PublishedPort port, MeshConfig config, MeshLoop loop, DescriptorBudget descriptors) {
    this.key = port.key();
    this.addresses = port.addresses();
    this.port = withoutEndpoints(port);
    this.allowed = AllowedClients.of(port.options());
    this.config = config;
    this.loop = loop;
    this.descriptors = descriptors;
    var address = config.address().getAddress();
    this.pool =
        new EndpointPool(config.tcp().avoidMax().toNanos(), address[address.length - 1] & 0xff);
    this.failure = "port %s is not bound yet".formatted(key);
  }

  /// Binds on the loop's thread. A socket that is open at one of the addresses stays, with its
  /// clients; those at other addresses are closed.
  ///
  /// @param at single addresses of this node, or null for all
  /// @throws IOException when the port can't be bound; no socket is left open then
  abstract void bind(@Nullable Set<InetAddress> at) throws IOException;

  /// Where this node serves the port; null for all its addresses.
  private @Nullable Set<InetAddress> places() {
    if (addresses.isEmpty() && config.everyAddress()) {
      return null;
    }
    // Nodes that share a machine each have a loopback address, and leave the others alone.
    return addresses.isEmpty() || (!config.everyAddress() && config.address().isLoopbackAddress())
        ? Set.of(config.address())
        : addresses.stream().filter(LocalAddresses::usable).collect(Collectors.toSet());
  }

  /// Stops listening, on the loop's thread.
  abstract void unbind();

  /// Resets the clients that wait for a replica, on the loop's thread.
  void endHeld() {}

  final String serviceId() {
    return port.serviceId();
  }

  final boolean isHttp() {
    return port.isHttp();
  }

  /// Follows a change of [#isHttp], on the loop's thread.
  void changeHands() {}

  final PortOptions options() {
    return port.options();
  }

  /// Takes the port's current settings and endpoints.
  final void serve(PublishedPort next, TaskConnectionTable loads) {
    if (!next.equals(port)) {
      loads.replace(port.endpoints(), next.endpoints());
      boolean changesHands = next.isHttp() != isHttp();
      allowed = AllowedClients.of(next.options());
      port = next;
      if (changesHands) {
        loop.execute(this::changeHands);
      }
      pool.update(next.endpointsFor(config.address()), loads::of);
    }
  }

  final void dropEndpoints(TaskConnectionTable loads) {
    serve(withoutEndpoints(port), loads);
  }

  /// The address that chooses this client's replica, or null.
  final @Nullable InetAddress affinity(InetSocketAddress client) {
    return options().getAffinity() == SessionAffinity.SESSION_AFFINITY_CLIENT
        ? client.getAddress()
        : null;
  }

  /// How long a client may wait for a replica.
  final long holdNanos() {
    return Objects.requireNonNullElse(port.holdTime(), config.tcp().holdTime()).toNanos();
  }

  /// The reason why the port is not bound, or null when it is.
  @Nullable String failure() {
    return failure;
  }

  /// Why the port is left to another program; null if it is not.
  @Nullable NodePort reservation() {
    return null;
  }

  /// @param listener gets the addresses that were tried, none for all
  final void onBindFailure(Consumer<Set<InetAddress>> listener) {
    bindFailed = listener;
  }

  /// @param http the HTTP proxy's counters of all ports and routes
  final MeshStats.Port stats(List<HttpCounters> http) {
    var own =
        http.stream()
            .filter(each -> isHttp() && each.getPort() == key.port())
            .filter(each -> each.getServiceId().equals(serviceId()));
    return counters.snapshot(
        serviceId(), key, own.findFirst().orElse(HttpCounters.getDefaultInstance()));
  }

  final boolean isClosed() {
    return closed;
  }

  /// Tries to bind the port unless it is bound; completes after the attempt, successful or not.
  final CompletableFuture<Void> ensureBound() {
    return CompletableFuture.runAsync(this::attempt, loop.io);
  }

  /// Closes the port; completes when it is free.
  final CompletableFuture<Void> close() {
    closed = true;
    return CompletableFuture.runAsync(
        () -> {
          cancelRetry();
          unbind();
          endHeld();
          bound = false;
        },
        loop.io);
  }

  /// Whether the port's address list has the client. Counts another client as denied.
  final boolean allows(InetSocketAddress client) {
    if (allowed.admits(client.getAddress())) {
      return true;
    }
    counters.denied.increment();
    return false;
  }

  /// Counts a new connection that needs `cost` descriptors. Returns false, and counts the client as
  /// refused, when the port is at one of its limits or has its share of the node's descriptors.
  final boolean admit(int cost, int nodeMax) {
    var options = options();
    if (options.getMaxRate() > 0
        && !rate.tryTake(options.getMaxRate(), loop.nanoTime.getAsLong())) {
      counters.refused.increment();
      warn("new clients are turned away", () -> "max-rate is " + options.getMaxRate());
      return false;
    }
    int connectionsMax = options.getMaxConnections() > 0 ? options.getMaxConnections() : nodeMax;
    int open = counters.open.incrementAndGet();
    if (open <= connectionsMax && descriptors.tryTake(cost, (open - 1) * cost)) {
      counters.total.increment();
      return true;
    }
    counters.open.decrementAndGet();
    counters.refused.increment();
    warn("new clients are turned away", () -> whyFull(open - 1, connectionsMax));
    return false;
  }

  private static String whyFull(int open, int connectionsMax) {
    return open >= connectionsMax
        ? "the port has its %d connections".formatted(connectionsMax)
        : "%d connections are its share of the files that the daemon may open; to serve more,"
            .concat(" raise the daemon's limit (LimitNOFILE=, ulimit -n)")
            .formatted(open);
  }

  /// Ends a connection that [#admit] counted.
  final void leave(int cost) {
    descriptors.giveBack(cost);
    counters.open.decrementAndGet();
  }

  /// Logs a shortage on the node, at most once a second because it affects every connection.
  final void warn(String what, Throwable cause) {
    warn(what, cause::toString);
  }

  private void warn(String what, Supplier<String> why) {
    long now = loop.nanoTime.getAsLong();
    if (warned && now - warnedNanos < WARN_NANOS_MIN) {
      return;
    }
    warned = true;
    warnedNanos = now;
    log.warn("port {}: {}: {}", key, what, why.get());
  }

  final void failed(String what, RuntimeException bug) {
    log.error("port {}: {}", key, what, bug);
  }

  private void attempt() {
    if (closed || bound) {
      return;
    }
    cancelRetry();
    var at = places();
    try {
      bind(at);
      if (at != null && !addresses.isEmpty()) {
        followAddresses(at);
      }
      bound = true;
      failure = null;
      retries = 0;
    } catch (IOException | RuntimeException e) {
      failure =
          "port %s cannot be bound: %s; %s (it is tried again)"
              .formatted(key, e.getMessage(), remedy());
      retryLater();
      bindFailed.accept(at == null ? Set.of() : at);
    }
  }

  private String remedy() {
    return serviceId().isEmpty()
        ? "routes need this port, and root if it is below 1024; stop what listens there, or set"
            + " other ports with \"skein swarm update --http-port PORT --https-port PORT\""
        : "stop what listens there or publish another port";
  }

  /// Follows when the node gains or loses one of the port's addresses, which may move between
  /// nodes.
  private void followAddresses(Set<InetAddress> at) {
    Runnable check =
        () -> {
          if (at.equals(places())) {
            followAddresses(at);
          } else {
            bound = false;
            attempt();
          }
        };
    retry = loop.io.schedule(check, ADDRESS_CHECK_SECONDS, TimeUnit.SECONDS);
  }

  private void retryLater() {
    retry =
        loop.io.schedule(
            this::attempt, BIND_RETRY.delay(retries++).toNanos(), TimeUnit.NANOSECONDS);
  }

  private void cancelRetry() {
    if (retry != null) {
      retry.cancel(false);
      retry = null;
    }
  }

  private static PublishedPort withoutEndpoints(PublishedPort port) {
    return new PublishedPort(port.serviceId(), port.port(), port.protocol(), List.of())
        .withOptions(port.options());
  }
}
