package dev.skein.worker.volume.store;

import com.google.protobuf.ByteString;
import dev.skein.common.time.Times;
import dev.skein.host.file.DiskCaches;
import dev.skein.host.process.Programs;
import dev.skein.model.vm.Vms;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.model.volume.Mounts;
import dev.skein.proto.v1.AssignedTask;
import dev.skein.proto.v1.KeptDisk;
import dev.skein.proto.v1.RetiredVolume;
import java.io.IOException;
import java.nio.file.AtomicMoveNotSupportedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Keeps the disks of ended VMs and system containers as old copies, which are named after their
/// replicas, and makes volumes of old copies. Thread-safe; calls block.
public final class DiscardedDisks {
  private static final Logger LOG = LoggerFactory.getLogger(DiscardedDisks.class);
  private static final String DATA = "_data";
  private static final int PER_REPLICA = 5;

  /// These limits apply instead while the node is short of space, or has many disks.
  private static final int PER_REPLICA_TIGHT = 2;

  private static final int FREE_PERCENT_TIGHT = 10;
  private static final int DISKS_TIGHT = 200;

  private final VolumeStore store;
  private final InstantSource clock;
  private final DurableChanges disk = new DurableChanges();
  private final InactiveCopies spares;

  DiscardedDisks(VolumeStore store, InstantSource clock) {
    this.store = store;
    this.clock = clock;
    spares = new InactiveCopies(store.root(), disk);
  }

  /// Whether two tasks with this metadata are of one replica.
  public static boolean isSameReplica(ByteString one, ByteString other) throws IOException {
    var a = AssignedTask.parseFrom(one).getTask();
    var b = AssignedTask.parseFrom(other).getTask();
    return !a.getServiceId().isEmpty()
        && a.getServiceId().equals(b.getServiceId())
        && a.getSlot() == b.getSlot();
  }

  /// The name of the old copy that a task leaves.
  public static String name(AssignedTask task) {
    var slot = task.getTask().getSlot();
    var name = task.getServiceName() + (slot == 0 ? "" : "." + slot);
    return Mounts.isName(name) ? name : "disk";
  }

  private Path pending(String taskId) {
    return store.root().resolve(".discarding-" + taskId);
  }

  /// Takes the directory with an ended task's disk away. After a failure or a crash, call
  /// [#complete], and then this again if the directory is still there.
  public synchronized void keep(String taskId, ByteString metadata, Instant startedAt, Path files)
      throws IOException {
    var task = AssignedTask.parseFrom(metadata);
    var now = clock.instant();
    var record =
        RetiredVolume.newBuilder()
            .setTaskId(taskId)
            .setServiceId(task.getTask().getServiceId())
            .setRan(Times.proto(Duration.between(startedAt, now)))
            .setRetiredAt(Times.timestamp(now))
            .setExpiresAt(Times.timestamp(now.plus(Duration.ofDays(Vms.DISCARDED_DAYS))));
    store.directory();
    var copy = pending(taskId).resolve(name(task));
    disk.makeDirectory(copy);
    disk.write(pending(taskId).resolve(InactiveCopies.KEPT), record.build().toByteArray());
    try {
      disk.rename(files, copy.resolve(DATA));
    } catch (AtomicMoveNotSupportedException otherFileSystem) {
      var part = copy.resolve("part");
      disk.erase(part);
      Programs.runToEnd(
          "cannot keep the disk of task " + taskId,
          List.of("cp", "-aT", "--preserve=xattr", files.toString(), part.toString()));
      disk.syncTree(part);
      disk.rename(part, copy.resolve(DATA));
      disk.rename(files, files.resolveSibling("copied"));
    }
    complete(taskId);
    trim(task);
  }

  /// Lists a disk that [#keep] has taken as an old copy, if it is not listed yet.
  public synchronized void complete(String taskId) throws IOException {
    var pending = pending(taskId);
    for (var name : VolumeStore.entries(pending)) {
      if (Files.exists(pending.resolve(name).resolve(DATA))) {
        var retired = store.root().resolve(InactiveCopies.RETIRED);
        disk.makeDirectory(retired);
        // A VM that migrates may end on one node several times.
        disk.rename(pending, retired.resolve(taskId + "-" + clock.millis()));
        store.disksChanged();
      }
    }
  }

  /// The disks of the task's replica, the oldest first.
  private List<RetiredVolume> disksOf(AssignedTask task) throws IOException {
    var service = task.getTask().getServiceId();
    return spares.list(_ -> true).stream()
        .filter(copy -> !service.isEmpty() && copy.getServiceId().equals(service))
        .filter(copy -> copy.getName().equals(name(task)))
        .sorted(Comparator.comparing(RetiredVolume::getRetiredAt, Times::compare))
        .toList();
  }

  private void trim(AssignedTask task) throws IOException {
    var floor = Files.getFileStore(store.root()).getTotalSpace() / 100 * FREE_PERCENT_TIGHT;
    var isTight =
        DiskCaches.makeRoom(store.root(), floor) < floor
            || spares.list(_ -> true).size() > DISKS_TIGHT;
    for (var copy : surplus(disksOf(task), isTight ? PER_REPLICA_TIGHT : PER_REPLICA)) {
      LOG.warn(
          "{} has too many discarded disks: deleting that of task {}",
          copy.getName(),
          copy.getTaskId());
      spares.delete(Path.of(copy.getPath()).resolve("..").normalize());
    }
  }

  /// The disks beyond the limit. The latest stays, since it may be adopted. The one that ran
  /// longest and the oldest come next, so that a crash loop displaces only its own.
  ///
  /// @param disks the oldest first
  static List<RetiredVolume> surplus(List<RetiredVolume> disks, int limit) {
    if (disks.size() <= limit) {
      return List.of();
    }
    var longest =
        disks.stream()
            .sorted(Comparator.comparing(copy -> Times.duration(copy.getRan()).negated()))
            .toList();
    var ranked =
        Stream.concat(
            Stream.of(disks.getLast(), longest.getFirst(), disks.getFirst()), longest.stream());
    return ranked.distinct().skip(limit).toList();
  }

  /// Puts the last disk of a task's replica into the task's volume, if that is empty and the disk
  /// lies on the same files of an image.
  public synchronized void adopt(ByteString metadata, String volume, String files)
      throws IOException {
    var task = AssignedTask.parseFrom(metadata);
    var disks = disksOf(task);
    if (!task.getFreshDisk()
        && !disks.isEmpty()
        && isEmpty(volume)
        && store.roots().of(volume).equals(store.root())) {
      var base = BaseImageRecord.of(Path.of(disks.getLast().getPath(), DATA));
      if (base != null && base.files().equals(files)) {
        fill(volume, disks.getLast());
      }
    }
  }

  /// Makes a volume of the disk that a task has left, so that it doesn't expire. Does nothing if
  /// the volume exists: a successor has created it, and adopts the disk itself.
  public synchronized void adoptDiskOf(String taskId, String volume) throws IOException {
    if (store.exists(volume)) {
      return;
    }
    var copy =
        spares.list(_ -> true).stream()
            .filter(each -> each.getTaskId().equals(taskId) && !each.getServiceId().isEmpty())
            .max(Comparator.comparing(RetiredVolume::getRetiredAt, Times::compare));
    if (copy.isPresent()) {
      store.createWith(volume, Path.of(copy.get().getPath(), DATA));
      spares.delete(Path.of(copy.get().getPath()));
      store.disksChanged();
    }
  }

  /// Moves the default disk of a task's replica into the task's empty volume, if it lies on the
  /// same files of an image. No task of the replica may run.
  ///
  /// @return the volume that had the disk, or ""
  public synchronized String adoptDefault(ByteString metadata, String volume, String files)
      throws IOException {
    var task = AssignedTask.parseFrom(metadata);
    var name =
        AnonymousVolumes.name(
            task.getServiceName() + "." + task.getTask().getSlot(), Vms.KEPT_TARGET);
    if (task.getFreshDisk()
        || name.equals(volume)
        || !store.exists(name)
        || !store.roots().of(volume).equals(store.roots().of(name))) {
      return "";
    }
    var data = store.root().resolve(name).resolve(DATA);
    var base = BaseImageRecord.of(data);
    if (base == null || !base.files().equals(files)) {
      return "";
    }
    store.exclusively(
        name,
        () -> {
          store.guard().requireOpen(name, "");
          disk.rename(data, store.root().resolve(volume).resolve(DATA));
          return name;
        });
    store.setAside(name, _ -> false, Duration.ZERO);
    return name;
  }

  public boolean isEmpty(String volume) throws IOException {
    return VolumeStore.entries(store.root().resolve(volume).resolve(DATA)).isEmpty();
  }

  /// Makes a new volume of any old copy.
  public synchronized void recover(String id, String volume, Predicate<String> ordered)
      throws IOException {
    Mounts.checkName(volume);
    var copy = spares.list(ordered).stream().filter(each -> each.getId().equals(id)).findAny();
    if (copy.isEmpty()) {
      throw new IOException("no such retired volume: " + id);
    }
    store.requireFreeName(volume);
    store.createWith(volume, Path.of(copy.get().getPath(), DATA));
    spares.delete(Path.of(copy.get().getPath()));
    store.disksChanged();
  }

  private void fill(String volume, RetiredVolume copy) throws IOException {
    store.exclusively(
        volume,
        () -> {
          // The kernel replaces only an empty directory.
          disk.rename(Path.of(copy.getPath(), DATA), store.root().resolve(volume).resolve(DATA));
          return volume;
        });
    spares.delete(Path.of(copy.getPath()));
    store.disksChanged();
  }

  /// The disks in the node's volumes, old copies and checkpoints.
  public List<KeptDisk> describe() throws IOException {
    var found = new LinkedHashSet<KeptDisk>();
    for (var name : store.names()) {
      describe(store.root().resolve(name), KeptDisk.newBuilder().setVolume(name), found);
    }
    for (var copy : spares.list(_ -> false)) {
      describe(
          Path.of(copy.getPath()),
          KeptDisk.newBuilder().setVolume(copy.getName()).setOldCopy(true),
          found);
    }
    for (var checkpoint : store.checkpoints().list()) {
      for (var name : checkpoint.getVolumesList()) {
        describe(
            store.checkpoints().directory(checkpoint.getId()).resolve(name),
            KeptDisk.newBuilder().setVolume(name).setOldCopy(true),
            found);
      }
    }
    return List.copyOf(found);
  }

  private static void describe(Path volume, KeptDisk.Builder disk, Set<KeptDisk> found) {
    var base = BaseImageRecord.of(volume.resolve(DATA));
    if (base != null) {
      found.add(disk.setImage(base.image()).build());
    }
  }
}
