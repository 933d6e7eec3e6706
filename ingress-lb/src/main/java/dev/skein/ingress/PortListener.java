package dev.skein.ingress;

import io.netty.util.concurrent.Future;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// One published port on this node, bound or waiting to be.
abstract sealed class PortListener permits TcpListener, UdpListener {
  private static final Logger log = LoggerFactory.getLogger(PortListener.class);
  private static final long WARN_NANOS_MIN = 1_000_000_000;
  private static final long BIND_RETRY_FIRST_NANOS = 200_000_000;

  final PortKey key;
  final MeshConfig config;
  final MeshLoop loop;
  final EndpointPool pool;
  final PortCounters counters = new PortCounters();
  final DescriptorBudget descriptors;

  private volatile String serviceId;
  private volatile long holdNanos;
  private volatile @Nullable String failure;
  private volatile boolean closed;
  private volatile boolean warned;
  private volatile long warnedNanos;

  // Confined to the loop's thread.
  private boolean bound;
  private long retryNanos = BIND_RETRY_FIRST_NANOS;
  private @Nullable Future<?> retry;

  PortListener(PublishedPort port, MeshConfig config, MeshLoop loop, DescriptorBudget descriptors) {
    this.key = port.key();
    this.serviceId = port.serviceId();
    this.config = config;
    this.holdNanos = holdNanos(port);
    this.loop = loop;
    this.descriptors = descriptors;
    var address = config.address().getAddress();
    this.pool =
        new EndpointPool(config.tcp().avoidMax().toNanos(), address[address.length - 1] & 0xff);
    this.failure = "port %s is not bound yet".formatted(key);
  }

  /// Binds on the loop's thread.
  ///
  /// @throws IOException when the port can't be bound; no socket is left open then
  abstract void bind() throws IOException;

  /// Stops listening, on the loop's thread.
  abstract void unbind();

  /// Resets the clients that wait for a replica, on the loop's thread.
  abstract void endHeld();

  final String serviceId() {
    return serviceId;
  }

  final void serve(PublishedPort port) {
    serviceId = port.serviceId();
    holdNanos = holdNanos(port);
  }

  private long holdNanos(PublishedPort port) {
    var own = port.holdTime();
    return (own == null ? config.tcp().holdTime() : own).toNanos();
  }

  /// How long a client may wait for a replica.
  final long holdNanos() {
    return holdNanos;
  }

  /// The reason why the port is not bound, or null when it is.
  final @Nullable String failure() {
    return failure;
  }

  final boolean isClosed() {
    return closed;
  }

  /// Tries to bind the port unless it is bound; completes after the attempt, successful or not.
  final CompletableFuture<Void> ensureBound() {
    var done = new CompletableFuture<Void>();
    loop.execute(() -> attempt(done));
    return done;
  }

  /// Closes the port; completes when it is free.
  final CompletableFuture<Void> close() {
    closed = true;
    var done = new CompletableFuture<Void>();
    loop.execute(
        () -> {
          cancelRetry();
          unbind();
          endHeld();
          bound = false;
          done.complete(null);
        });
    return done;
  }

  /// Counts a new connection that needs `cost` descriptors. Returns false, and counts the client as
  /// refused, when the port has its maximum of connections or its share of the node's descriptors.
  final boolean admit(int cost, int connectionsMax) {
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

  private void attempt(CompletableFuture<Void> done) {
    if (closed || bound) {
      done.complete(null);
      return;
    }
    cancelRetry();
    try {
      bind();
      bound = true;
      failure = null;
      retryNanos = BIND_RETRY_FIRST_NANOS;
    } catch (IOException | RuntimeException e) {
      failure =
          "port %s cannot be bound: %s; stop what listens there or publish another port"
              .concat(" (it is tried again)")
              .formatted(key, e.getMessage());
      retryLater();
    }
    done.complete(null);
  }

  private void retryLater() {
    retry =
        loop.io.schedule(
            () -> attempt(new CompletableFuture<>()), retryNanos, TimeUnit.NANOSECONDS);
    retryNanos = Math.min(retryNanos * 2, config.bindRetryMax().toNanos());
  }

  private void cancelRetry() {
    if (retry != null) {
      retry.cancel(false);
      retry = null;
    }
  }
}
