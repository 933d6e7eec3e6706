package dev.skein.worker;

import dev.skein.common.time.Backoff;
import dev.skein.common.time.Times;
import dev.skein.common.time.Wait;
import dev.skein.host.file.DiskCaches;
import dev.skein.host.file.DiskSpace;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.NodeShares;
import dev.skein.proto.v1.NodeVolumeNames;
import dev.skein.worker.agent.Agent;
import dev.skein.worker.agent.task.WorkerTask;
import dev.skein.worker.runtime.container.ContainerRuntime;
import dev.skein.worker.volume.store.NetworkFileSystems;
import dev.skein.worker.volume.store.VolumeInventory;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.Set;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Keeps the list of volumes in the node's description up to date, and has replicas hand on the
/// anonymous volumes that their tasks got from an earlier release. Thread-safe.
final class VolumeWatcher implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(VolumeWatcher.class);

  /// A task writes its first data soon after its start, so the pause after a change begins short.
  private static final Backoff PAUSE =
      new Backoff(Duration.ofMillis(250), WorkerNode.DESCRIBE_PERIOD);

  private final ContainerRuntime containers;
  private final Semaphore changes = new Semaphore(0);
  private volatile @Nullable NodeVolumeNames names;
  private volatile NodeShares shares = NodeShares.getDefaultInstance();
  private volatile long room = -1;
  private volatile Set<Path> secondDisks = Set.of();
  private volatile boolean closed;

  VolumeWatcher(ContainerRuntime containers) {
    this.containers = containers;
    containers.volumes().onChange(this::wake);
    count();
  }

  /// @param changed is called after the list has changed
  void start(Agent agent, Runnable changed) {
    containers
        .volumes()
        .setReplicas(id -> {
          // The predecessor's volume must have its name before this task asks for it.
          var task = agent.task(id);
          var replica = task == null ? "" : task.assignment().getReplica();
          handOn(agent, replica::equals);
          return replica;
        });
    Thread.ofVirtual().name("volume-watcher").start(() -> watch(agent, changed));
  }

  void wake() {
    changes.release();
  }

  void describe(NodeDescription.Builder description) {
    var present = names;
    if (present != null) {
      description.setVolumes(present);
    }
    if (shares.getSerializedSize() > 0) {
      description.setShares(shares);
    }
    if (room >= 0) {
      description.setVolumeRoom(room);
    }
  }

  private void watch(Agent agent, Runnable changed) {
    var pause = PAUSE.first();
    try {
      while (!closed) {
        changes.drainPermits();
        handOn(agent, _ -> true);
        if (count()) {
          changed.run();
        }
        // Many tasks that start together cost one count.
        Wait.sleep(PAUSE.first());
        pause =
            changes.tryAcquire(pause.toMillis(), TimeUnit.MILLISECONDS)
                ? PAUSE.first()
                : PAUSE.next(pause);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /// @return whether the list has changed
  private boolean count() {
    try {
      var sharesBefore = shares;
      shares = NetworkFileSystems.of(containers.volumes());
      var before = names;
      var after = VolumeInventory.of(containers.volumes());
      names = after;
      secondDisks = containers.volumes().roots().linked();
      var hasOtherRoom = measureRoom();
      return hasOtherRoom || !after.equals(before) || !shares.equals(sharesBefore);
    } catch (IOException | UncheckedIOException e) {
      LOG.debug("the volumes can't be listed", e);
      return false;
    }
  }

  /// Returns the roots on second disks that have volumes. Does not block.
  Set<Path> secondDisks() {
    return secondDisks;
  }

  /// Each new figure is a commit, so the figure follows only large changes, and it leaves 0 only
  /// for a tenth of the reserve.
  ///
  /// @return whether it has changed
  private boolean measureRoom() throws IOException {
    var disk = containers.volumes().fileStore();
    var reserve = DiskSpace.reserve(disk);
    var caches = DiskCaches.reclaimable(containers.volumes().nearestDirectory());
    var now = Math.max(0, disk.getUsableSpace() + caches.bytes() - reserve);
    var step = Math.max(room / 4, reserve / 10);
    if (room >= 0 && (now == 0 ? room == 0 : Math.abs(now - room) <= step)) {
      return false;
    }
    room = now;
    return true;
  }

  /// Each task in a replica's history may have a volume, and the newest one that has run counts.
  private synchronized void handOn(Agent agent, Predicate<String> replicas) {
    agent.tasks().values().stream()
        .filter(task -> !task.assignment().getReplica().isEmpty())
        .filter(task -> replicas.test(task.assignment().getReplica()))
        .sorted(
            Comparator.comparing(
                    (WorkerTask task) -> task.assignment().getTask().getCreatedAt(), Times::compare)
                .reversed())
        .forEach(this::handOn);
  }

  private void handOn(WorkerTask task) {
    var container = containers.access().find(task.id()).map(run -> run.spec().container());
    if (container.isEmpty()) {
      return;
    }
    for (var mount : container.get().spec().getMountsList()) {
      try {
        if (AnonymousVolumes.isAnonymous(mount)) {
          containers.volumes().handOn(task.id(), mount.getTarget(), task.assignment().getReplica());
        }
      } catch (IOException e) {
        LOG.warn("task {} can't hand on {}: {}", task.id(), mount.getTarget(), e.toString());
      }
    }
  }

  @Override
  public void close() {
    closed = true;
    wake();
  }
}
