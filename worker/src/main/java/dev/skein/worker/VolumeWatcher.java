package dev.skein.worker;

import dev.skein.common.time.Backoff;
import dev.skein.common.time.Wait;
import dev.skein.host.file.DiskCaches;
import dev.skein.host.file.DiskSpace;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.NodeShares;
import dev.skein.proto.v1.NodeVolumeNames;
import dev.skein.worker.agent.Agent;
import dev.skein.worker.runtime.container.ContainerRuntime;
import dev.skein.worker.volume.store.NetworkFileSystems;
import dev.skein.worker.volume.store.VolumeInventory;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Keeps the list of volumes in the node's description up to date, and runs [ReplicaVolumes].
/// Thread-safe.
final class VolumeWatcher implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(VolumeWatcher.class);

  /// A task writes its first data soon after its start, so the pause after a change begins short.
  private static final Backoff PAUSE =
      new Backoff(Duration.ofMillis(250), WorkerNode.DESCRIBE_PERIOD);

  /// Until a first write is reported, a replica whose node fails starts elsewhere without it.
  private static final Duration FIRST_WRITE_POLL = Duration.ofSeconds(2);

  /// Many or large volumes slow that poll down, so that it takes at most 1% of the time.
  private static final int PAUSE_PER_COST = 100;

  private final ContainerRuntime containers;
  private final LongSupplier nanoTime;
  private final Semaphore changes = new Semaphore(0);
  private volatile @Nullable NodeVolumeNames names;
  private volatile NodeShares shares = NodeShares.getDefaultInstance();
  private volatile List<String> outdated = List.of();
  private volatile long room = -1;
  private volatile Set<Path> secondDisks = Set.of();
  private volatile boolean closed;

  VolumeWatcher(ContainerRuntime containers, LongSupplier nanoTime) {
    this.nanoTime = nanoTime;
    this.containers = containers;
    containers.volumes().onChange(this::wake);
    count();
  }

  /// @param changed is called after the list has changed
  void start(Agent agent, Runnable changed) {
    var replicas = new ReplicaVolumes(containers, agent);
    containers.volumes().setReplicas(replicas::findReplica);
    agent
        .hooks()
        .examineVolumesWith(id -> {
          var written = replicas.examine(id);
          wake();
          return written;
        });
    Thread.ofVirtual().name("volume-watcher").start(() -> watch(replicas, changed));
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
    description.addAllOutdatedVolumes(outdated);
    if (room >= 0) {
      description.setVolumeRoom(room);
    }
  }

  private void watch(ReplicaVolumes replicas, Runnable changed) {
    var pause = PAUSE.first();
    try {
      while (!closed) {
        changes.drainPermits();
        var began = nanoTime.getAsLong();
        replicas.reconcile();
        if (count()) {
          changed.run();
        }
        if (hasUnwrittenVolume()) {
          var cost = Duration.ofNanos(nanoTime.getAsLong() - began).multipliedBy(PAUSE_PER_COST);
          pause = Collections.min(List.of(pause, Collections.max(List.of(FIRST_WRITE_POLL, cost))));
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

  private boolean hasUnwrittenVolume() {
    var present = names;
    return present != null
        && present.getWithoutDataList().stream().anyMatch(AnonymousVolumes::isName);
  }

  /// @return whether the list has changed
  private boolean count() {
    try {
      var sharesBefore = shares;
      shares = NetworkFileSystems.of(containers.volumes());
      var outdatedBefore = outdated;
      outdated = VolumeInventory.outdated(containers.volumes());
      var before = names;
      var after = VolumeInventory.of(containers.volumes());
      names = after;
      secondDisks = containers.volumes().roots().linked();
      var hasOtherRoom = measureRoom();
      return hasOtherRoom
          || !outdated.equals(outdatedBefore)
          || !after.equals(before)
          || !shares.equals(sharesBefore);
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

  @Override
  public void close() {
    closed = true;
    wake();
  }
}
