package dev.skein.ingress.http;

import dev.skein.ingress.MeshConfig;
import dev.skein.ingress.requestlog.RequestLine;
import dev.skein.ingress.socket.StreamServer;
import dev.skein.proto.v1.ProxyCounts;
import dev.skein.proto.v1.ProxyUpdate;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.Predicate;

/// Serves routes and ports with `app=http` on sockets that others have bound. Thread-safe; don't
/// call it from its listener.
public final class HttpProxy implements AutoCloseable {
  /// The most causes of failures that are reported for a route or port.
  public static final int FAILURES_MAX = 4;

  /// The most ejected replicas that are reported for a route or port.
  public static final int EJECTED_MAX = 4;

  private static final long SHUTDOWN_SECONDS_MAX = 2;

  /// Gets calls on event loops and in [#apply], and must not block.
  public interface Listener {
    /// A draining task has no request left. Called once for each drain.
    void drained(String taskId);

    /// A first request waits at a route or port of the service that has no replica.
    void waiting(String serviceId);

    /// A request to a route has ended. The event loop reuses the line after this call.
    void logRequest(RequestLine line);
  }

  private final ProxyTable table;
  private final ClientQuota quota;
  private final MultiThreadIoEventLoopGroup group;
  private final List<HttpLoop> loops = new ArrayList<>();

  /// Confined to the first loop.
  private final List<HttpListener> listeners = new ArrayList<>();

  /// Starts the event loops.
  ///
  /// @param clock for the request log
  /// @param nanoTime a monotonic clock in nanoseconds
  public HttpProxy(
      MeshConfig config, InstantSource clock, LongSupplier nanoTime, Listener listener) {
    table = new ProxyTable(config, clock, listener);
    quota = new ClientQuota(config.descriptorsMax());
    group =
        new MultiThreadIoEventLoopGroup(
            config.eventLoopThreads(),
            new DefaultThreadFactory("skein-http", true),
            EpollIoHandler.newFactory());
    for (int i = 0; i < config.eventLoopThreads(); i++) {
      loops.add(new HttpLoop(group.next(), nanoTime, table, quota));
    }
  }

  /// Returns when the change is in force for all further requests, and each event loop has shown
  /// that it is alive.
  public void apply(ProxyUpdate update) {
    table.apply(update);
    var passed = loops.stream().map(loop -> loop.io.submit(() -> {})).toList();
    passed.forEach(each -> each.awaitUninterruptibly());
  }

  /// Takes over a listening socket. Its port and the table say what it serves.
  public void listen(int descriptor) throws IOException {
    var door = new HttpListener(StreamServer.adopt(descriptor), loops);
    onFirstLoop(() -> {
      listeners.add(door);
      door.open();
    });
  }

  /// Closes the socket at this address. Its clients move on as in [#retire].
  public void stopListening(InetSocketAddress address) {
    closeDoors(door -> door.isAt(address));
  }

  public ProxyCounts stats() {
    return quota.stats().addAllCounters(table.counters(loops.getFirst().now())).build();
  }

  /// How many clients are connected, at all ports.
  public int connections() {
    return quota.connections.get();
  }

  /// Accepts nothing more, and lets the clients move on without losing a request.
  ///
  /// @return completes when the last connection has ended
  public CompletableFuture<Void> retire() {
    closeDoors(_ -> true);
    return quota.whenUnused();
  }

  /// Resets all connections. Idempotent.
  @Override
  public synchronized void close() {
    if (!group.isShuttingDown()) {
      closeDoors(_ -> true);
      loops.forEach(loop -> loop.io.submit(loop::release).awaitUninterruptibly());
      group.shutdownGracefully(0, SHUTDOWN_SECONDS_MAX, TimeUnit.SECONDS).awaitUninterruptibly();
      table.router.close();
    }
  }

  /// Checks the time limits now, and not only at the next regular sweep.
  void sweep() {
    loops.forEach(loop -> CompletableFuture.runAsync(loop::sweep, loop.io).join());
  }

  /// At most one for each event loop when no connection is open.
  long buffersInUse() {
    return loops.stream().mapToLong(HttpLoop::buffersInUse).sum();
  }

  private void closeDoors(Predicate<HttpListener> which) {
    onFirstLoop(() -> {
      listeners.stream().filter(which).forEach(HttpListener::close);
      listeners.removeIf(HttpListener::isClosed);
    });
  }

  private void onFirstLoop(Runnable task) {
    CompletableFuture.runAsync(task, loops.getFirst().io).join();
  }
}
