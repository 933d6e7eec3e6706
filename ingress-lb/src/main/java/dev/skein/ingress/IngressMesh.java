package dev.skein.ingress;

import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/// One node's routing mesh: listens on every published port and carries each client to a ready
/// replica.
///
/// [#apply] takes the whole table and makes the mesh match it: new ports open, removed ports close,
/// and draining replicas keep their connections but get no new ones. Connections of a removed
/// replica end once the clients have its last bytes. The event loops start with the first port.
///
/// Thread-safe. [#apply] and [#close] block while ports are bound; don't call them from an event
/// loop or from the [#onDrained] listener.
public final class IngressMesh implements AutoCloseable {
  /// Bounds the wait for a stuck event loop; binding itself is immediate.
  private static final long SETTLE_SECONDS_MAX = 30;

  private static final long SHUTDOWN_SECONDS_MAX = 2;

  private final MeshConfig config;
  private final LongSupplier nanoTime;
  private final Transport transport;
  private final DescriptorBudget descriptors;

  // All guarded by this.
  private final Map<PortKey, PortListener> listeners = new HashMap<>();
  private final Map<String, TaskLoad> tasks = new HashMap<>();
  private @Nullable MultiThreadIoEventLoopGroup group;
  private List<MeshLoop> loops = List.of();
  private int turn;
  private boolean closed;

  private volatile Consumer<String> drained = task -> {};
  private volatile Consumer<String> waiting = service -> {};

  /// Makes a mesh without ports or threads.
  ///
  /// @param nanoTime a monotonic clock in nanoseconds, read from event loops
  public IngressMesh(MeshConfig config, LongSupplier nanoTime) {
    this.config = config;
    this.nanoTime = nanoTime;
    this.transport = Transport.choose(config.preferNative());
    this.descriptors = new DescriptorBudget(config.descriptorsMax());
  }

  /// The kernel interface that this mesh uses.
  public Transport transport() {
    return transport;
  }

  /// Sets the listener for draining tasks. It gets the task's id once per drain, as soon as the
  /// task has no open connection on this node. Called from an event loop or within [#apply], so it
  /// must not block.
  public void onDrained(Consumer<String> listener) {
    drained = listener;
  }

  /// Sets the listener for waiting clients. It gets the service's id when a client begins to wait
  /// at a port that has no replica and no other waiting client. Called from an event loop, so it
  /// must not block.
  public void onWaiting(Consumer<String> listener) {
    waiting = listener;
  }

  /// Makes the mesh serve exactly this table and returns which of its ports are bound. Other ports
  /// are retried by a timer and by the next call. A closed mesh serves none: a last table may come
  /// while a node leaves its swarm.
  ///
  /// @throws IllegalStateException when called from one of the mesh's event loops
  public synchronized MeshStatus apply(EndpointTable table) {
    if (closed) {
      return status();
    }
    if (loops.stream().anyMatch(loop -> loop.io.inEventLoop())) {
      throw new IllegalStateException(
          "apply() was called from an event loop; call it from another thread");
    }
    closeAllBut(table);
    forgetTasksNotIn(table);
    for (var port : table.ports()) {
      var listener = listeners.computeIfAbsent(port.key(), key -> open(port));
      listener.serve(port);
      listener.pool.update(port.endpoints(), this::load);
    }
    // Waits for the evictions queued above.
    settle(loops.stream().map(IngressMesh::oneTurn).toList());
    settle(
        listeners.values().stream()
            .filter(l -> l.failure() != null)
            .map(PortListener::ensureBound)
            .toList());
    // From here on no port chooses a draining task.
    markDraining(table);
    return status();
  }

  /// Which ports of the last table are bound now.
  public synchronized MeshStatus status() {
    var listening = new HashSet<PortKey>();
    var failed = new HashMap<PortKey, String>();
    for (var listener : listeners.values()) {
      var failure = listener.failure();
      if (failure == null) {
        listening.add(listener.key);
      } else {
        failed.put(listener.key, failure);
      }
    }
    return new MeshStatus(listening, failed);
  }

  /// The counters of every port of the last table.
  public synchronized MeshStats stats() {
    return new MeshStats(
        listeners.values().stream().map(l -> l.counters.snapshot(l.serviceId(), l.key)).toList());
  }

  /// Closes every port and resets every connection. Idempotent.
  @Override
  public synchronized void close() {
    if (closed) {
      return;
    }
    closed = true;
    closeAllBut(EndpointTable.EMPTY);
    if (group != null) {
      settle(loops.stream().map(IngressMesh::release).toList());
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

  private void closeAllBut(EndpointTable table) {
    var wanted = new HashSet<PortKey>();
    table.ports().forEach(port -> wanted.add(port.key()));
    var closing = new ArrayList<CompletableFuture<Void>>();
    for (var listener : List.copyOf(listeners.values())) {
      if (!wanted.contains(listener.key)) {
        listeners.remove(listener.key);
        closing.add(listener.close());
        listener.pool.update(List.of(), this::load);
      }
    }
    settle(closing);
  }

  private PortListener open(PublishedPort port) {
    if (loops.isEmpty()) {
      startLoops();
    }
    var loop = loops.get(turn++ % loops.size());
    return switch (port.protocol()) {
      case TCP ->
          new TcpListener(
              port, config, loop, loops, descriptors, service -> waiting.accept(service));
      case UDP -> new UdpListener(port, config, loop, descriptors);
    };
  }

  private void startLoops() {
    var started =
        new MultiThreadIoEventLoopGroup(
            config.eventLoopThreads(),
            new DefaultThreadFactory("skein-mesh", true),
            transport.ioHandlerFactory());
    var made = new ArrayList<MeshLoop>();
    for (int i = 0; i < config.eventLoopThreads(); i++) {
      made.add(
          new MeshLoop(
              started.next(), transport, nanoTime, config.tcp().connectTimeout().toNanos()));
    }
    group = started;
    loops = List.copyOf(made);
  }

  private TaskLoad load(String taskId) {
    return tasks.computeIfAbsent(taskId, id -> new TaskLoad(id, task -> drained.accept(task)));
  }

  private void forgetTasksNotIn(EndpointTable table) {
    var present = new HashSet<String>();
    table
        .ports()
        .forEach(port -> port.endpoints().forEach(endpoint -> present.add(endpoint.taskId())));
    tasks.keySet().retainAll(present);
  }

  private void markDraining(EndpointTable table) {
    var ready = new HashSet<String>();
    for (var port : table.ports()) {
      for (var endpoint : port.endpoints()) {
        if (endpoint.state() == Endpoint.State.READY) {
          ready.add(endpoint.taskId());
        }
      }
    }
    tasks.forEach((task, load) -> load.draining(!ready.contains(task)));
  }

  private static CompletableFuture<Void> oneTurn(MeshLoop loop) {
    var done = new CompletableFuture<Void>();
    loop.execute(() -> done.complete(null));
    return done;
  }

  private static CompletableFuture<Void> release(MeshLoop loop) {
    var done = new CompletableFuture<Void>();
    loop.execute(
        () -> {
          loop.release();
          done.complete(null);
        });
    return done;
  }

  private static void settle(List<CompletableFuture<Void>> steps) {
    CompletableFuture.allOf(steps.toArray(CompletableFuture[]::new))
        .completeOnTimeout(null, SETTLE_SECONDS_MAX, TimeUnit.SECONDS)
        .join();
  }
}
