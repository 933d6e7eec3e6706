package dev.skein.worker.volume.lease;

import dev.skein.common.time.Wait;
import dev.skein.host.file.FileTree;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.PrepareStopRequest;
import dev.skein.proto.v1.SingletonLeasesGrpc;
import dev.skein.worker.volume.store.VolumeStore;
import io.grpc.Channel;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiConsumer;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Runs the [TaskLease]s of this node's singletons, and carries out their effects. It has a thread
/// while it has leases. Thread-safe; nothing is written to a disk under its lock.
///
/// An empty file named after the task tells the next daemon to renew the lease. If the file is
/// lost, the task is frozen.
final class SingletonHolder implements FenceKeeper.Holder, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(SingletonHolder.class);

  /// Longer than the leader waits for the nodes of the singletons.
  private static final Duration STOP_WAIT = Duration.ofSeconds(6);

  private final Path directory;
  private final NodeLeases.Parts parts;
  private final FenceKeeper fences;
  private final Map<String, TaskLease> leases = new ConcurrentHashMap<>();
  private boolean ticking;
  private boolean stopping;
  private boolean closed;

  /// Takes over the leases in the directory. Their tasks keep their deadlines.
  SingletonHolder(Path directory, NodeLeases.Parts parts, FenceKeeper fences) throws IOException {
    this.directory = directory;
    this.parts = parts;
    this.fences = fences;
    for (var file : Files.exists(directory) ? FileTree.list(directory) : List.<Path>of()) {
      leases.computeIfAbsent(String.valueOf(file.getFileName()), TaskLease::new);
    }
  }

  /// Begins to renew the leases, unless there are none. Doesn't block.
  synchronized void start() {
    if (!ticking && !leases.isEmpty()) {
      ticking = true;
      Thread.ofPlatform().daemon().name("singleton-leases").start(this::tickWhileHeld);
    }
  }

  /// Waits until a singleton has its lease. The result lets its command run only behind its fence.
  VolumeStore.Start admit(String taskId) throws IOException {
    if (!parts.isSingleton().test(taskId)) {
      return () -> {};
    }
    Files.writeString(Files.createDirectories(directory).resolve(taskId), "");
    var lease = hold(taskId);
    Wait.upTo(StandbySettings.LEASE)
        .every(OwnerLease.TICK.dividedBy(10))
        .until(() -> lease.deadline() > NodeLeases.now());
    require(lease);
    return new VolumeStore.Start() {
      @Override
      public void created() throws IOException {
        // The creation may have hung for longer than the lease lasts.
        fences.enforce();
        require(lease);
      }

      @Override
      public void close() {}
    };
  }

  private synchronized TaskLease hold(String taskId) {
    var lease = leases.computeIfAbsent(taskId, TaskLease::new);
    feed(taskId, it -> stopping ? it.prepareStop(NodeLeases.now()) : it.tick(NodeLeases.now()));
    start();
    return lease;
  }

  private static void require(TaskLease lease) throws IOException {
    if (lease.deadline() <= NodeLeases.now()) {
      throw new IOException(
          "the task can't start: it is a singleton, and the leader has not granted it a lease");
    }
  }

  @Override
  public void deadlines(BiConsumer<String, Long> taker) {
    leases.forEach((taskId, lease) -> taker.accept(taskId, lease.deadline()));
  }

  private void tickWhileHeld() {
    while (tick()) {
      Wait.pauseUninterruptibly(OwnerLease.TICK);
    }
  }

  private synchronized boolean tick() {
    leases.keySet().forEach(taskId -> feed(taskId, lease -> lease.tick(NodeLeases.now())));
    fences.tryEnforce();
    ticking = !closed && !leases.isEmpty();
    return ticking;
  }

  private synchronized void feed(String taskId, Function<TaskLease, List<TaskLease.Effect>> event) {
    var lease = leases.get(taskId);
    if (closed || lease == null) {
      return;
    }
    for (var effect : event.apply(lease)) {
      switch (effect) {
        case TaskLease.Ask(var sentAt, var request) ->
            LeaseCalls.askLeader(
                taskId,
                parts.managers().get(),
                manager -> stub(manager, StandbySettings.LEASE).renew(request),
                response -> feed(taskId, it -> it.answered(sentAt, response, NodeLeases.now())));
        case TaskLease.Extend _ -> fences.tryEnforce();
        case TaskLease.Shorten(var deadline) -> shorten(taskId, lease, deadline);
        case TaskLease.Kill _ -> LeaseCalls.beside(taskId, () -> end(taskId));
      }
    }
  }

  private static SingletonLeasesGrpc.SingletonLeasesBlockingStub stub(
      Channel manager, Duration limit) {
    return SingletonLeasesGrpc.newBlockingStub(manager).withDeadlineAfter(limit);
  }

  private void shorten(String taskId, TaskLease lease, long deadline) {
    fences.tryEnforce();
    try {
      fences.limit(taskId, deadline);
      lease.shortened();
    } catch (IOException e) {
      LOG.debug("task {} keeps its long lease for now", taskId, e);
    }
  }

  /// Kills the task, or forgets it once it has ended. Its gate stays shut until the next call, so
  /// that nothing leaves the sockets of a killed task.
  private void end(String taskId) throws IOException {
    var containers = parts.containers();
    var isStarting = containers.volumes().isStarting(taskId);
    if (!containers.containment().processes(taskId, null).isEmpty()) {
      LOG.warn("killing task {}: it is a singleton, and the leader has revoked its lease", taskId);
      fences.kill(taskId);
    } else if (!isStarting) {
      leases.remove(taskId);
      fences.enforce();
      Files.deleteIfExists(directory.resolve(taskId));
    }
  }

  /// Asks for long leases from now on.
  synchronized void prepareStop() {
    stopping = true;
    leases.keySet().forEach(taskId -> feed(taskId, lease -> lease.prepareStop(NodeLeases.now())));
  }

  /// Returns the tasks that lack a long lease.
  synchronized List<String> unextended() {
    return leases.entrySet().stream()
        .filter(entry -> entry.getValue().needsLong(NodeLeases.now()))
        .map(Map.Entry::getKey)
        .toList();
  }

  /// Waits until the singletons of all nodes can do without this node's manager for a while.
  void prepareManagerStop(Channel leader) {
    try {
      var _ = stub(leader, STOP_WAIT).prepareStop(PrepareStopRequest.getDefaultInstance());
    } catch (StatusRuntimeException e) {
      LOG.debug("the leader has not prepared the singletons for this stop: {}", e.getMessage());
    }
  }

  @Override
  public synchronized void close() {
    closed = true;
  }
}
