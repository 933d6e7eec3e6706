package dev.skein.worker.volume.store;

import dev.skein.common.time.Times;
import dev.skein.host.file.ChecksummedFile;
import dev.skein.host.file.FileTree;
import dev.skein.host.file.PathHandle;
import dev.skein.model.volume.CopySettings;
import dev.skein.model.volume.Mounts;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.RenameQuestion;
import dev.skein.proto.v1.RetiredVolume;
import dev.skein.proto.v1.Volume;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.proto.v1.VolumeOrder;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;

/// Seals, stages, places and retires the volumes of jobs. Each call can be repeated, and completes
/// what a crash has interrupted. Thread-safe for different jobs; calls block.
public final class VolumeStaging {
  /// The entries of a volume's directory that a copy includes.
  public static final List<String> PARTS = List.of("volume", "seed", "_data");

  private final VolumeStore store;
  private final VolumeGuard guard;
  private final Path root;
  private final VolumeRoots roots;
  private final Predicate<String> runs;
  private final String bootId;
  private final InstantSource clock;
  private final DurableChanges disk;
  private final InactiveCopies spares;

  /// @param runs whether the container with this id runs
  /// @param bootId differs after each start of the machine
  public VolumeStaging(
      VolumeStore store, Predicate<String> runs, String bootId, InstantSource clock) {
    this(store, runs, bootId, clock, new DurableChanges());
  }

  VolumeStaging(
      VolumeStore store,
      Predicate<String> runs,
      String bootId,
      InstantSource clock,
      DurableChanges disk) {
    this.store = store;
    this.runs = runs;
    this.bootId = bootId;
    this.clock = clock;
    this.disk = disk;
    guard = store.guard();
    root = store.root();
    roots = store.roots();
    spares = new InactiveCopies(root, disk);
  }

  public VolumeStore store() {
    return store;
  }

  public InactiveCopies spares() {
    return spares;
  }

  public StandbyDirectories standbys() {
    return new StandbyDirectories(this, disk);
  }

  private interface Change {
    void make(String name, Path volume) throws IOException;
  }

  /// Changes each of the job's volumes while nobody else does.
  private void each(VolumeJob job, Change change) throws IOException {
    Mounts.checkName(job.getId());
    store.requireDisk("job " + job.getId() + " can't go on");
    for (var name : job.getVolumesList()) {
      Mounts.checkName(name);
      store.exclusively(
          name,
          () -> {
            roots.dropStaleLink(name);
            change.make(name, roots.of(name).resolve(name));
            return name;
          });
    }
  }

  private static boolean restores(VolumeJob job) {
    return job.getType() == VolumeJobType.VOLUME_JOB_TYPE_RESTORE && job.getStandbyId().isEmpty();
  }

  /// Throws if one of the volumes can't be the job's source.
  public void check(VolumeJob job) throws IOException {
    each(
        job,
        (name, volume) -> {
          if (job.containsOutside(name)) {
            return;
          }
          guard.requireOpen(name, job.getId());
          if (guard.copying.contains(name)) {
            throw new IOException(
                "\"skein cp\" is writing to volume " + name + ": try again afterwards");
          }
          if (!store.exists(name)) {
            if (restores(job)) {
              return;
            }
            throw new IOException(
                "volume %1$s does not exist; \"skein volume create %1$s\" on this node makes an empty one"
                    .formatted(name));
          }
          if (store.get(name).getOptionsCount() > 0) {
            throw new IOException(
                "volume " + name + " has driver options, so its files are in another place");
          }
          var mount = FileTree.mountBelow(volume);
          if (mount.isPresent()) {
            throw new IOException("volume %s has a mount at %s".formatted(name, mount.get()));
          }
        });
  }

  /// The containers that run with the volume, or are about to. A seal keeps it from getting more.
  public List<String> running(String name) throws IOException {
    // The order matters, because a container runs before it stops starting.
    return store.users(name).stream().filter(id -> store.isStarting(id) || runs.test(id)).toList();
  }

  /// Renames a volume, unless a job or a running container uses it.
  public void rename(RenameQuestion asked) throws IOException {
    store.rename(asked, runs);
  }

  public void seal(VolumeJob job) throws IOException {
    if (job.getSourceLost()
        && roots
            .having(InactiveCopies.RETIRED + "/" + job.getId() + "/" + InactiveCopies.KEPT)
            .isPresent()) {
      // The job has sealed all its volumes before. A volume without its seal is a new volume.
      return;
    }
    each(
        job,
        (name, volume) -> {
          if (Files.exists(volume)) {
            if (!isSealed(name, job)) {
              Files.deleteIfExists(volume.resolve(VolumeGuard.SEAL));
              Files.createSymbolicLink(volume.resolve(VolumeGuard.SEAL), Path.of(job.getId()));
            }
            disk.sync(volume);
          }
        });
  }

  public boolean isSealed(String name, VolumeJob job) throws IOException {
    return guard.sealOf(name).equals(job.getId());
  }

  public void unseal(VolumeJob job) throws IOException {
    each(
        job,
        (name, volume) -> {
          if (isSealed(name, job)) {
            Files.delete(volume.resolve(VolumeGuard.SEAL));
          }
          if (Files.exists(volume)) {
            disk.sync(volume);
          }
        });
  }

  /// Returns the directory in which the job's target collects the volumes.
  public Path staging(VolumeJob job) throws IOException {
    return targetRoot(job).resolve(VolumeGuard.STAGING).resolve(job.getId());
  }

  /// Returns the root in which a job or a standby keeps its copies. It stays where it has begun.
  Path targetRoot(VolumeJob job) throws IOException {
    var begun =
        roots.having(
            VolumeGuard.STAGING + "/" + job.getId(),
            StandbyDirectories.COPIES + "/" + StandbySettings.roundsId(job),
            InactiveCopies.RETIRED + "/" + (job.getBaseId().isEmpty() ? "-" : job.getBaseId()));
    if (begun.isPresent()) {
      return begun.get();
    }
    // A restore of some files moves them into the volume, and a checkpoint lies beside it.
    return job.getPathsCount() > 0
            || (!job.getCheckpointId().isEmpty() && !CopySettings.isCopy(job))
        ? roots.of(job.getVolumesList())
        : roots.on(job.getDisk());
  }

  /// Returns the directory that has `NAME/` for each volume that a job reads.
  public Path volumes(VolumeJob job) throws IOException {
    store.directory();
    return roots.of(job.getVolumesList());
  }

  /// Makes a staging directory with a directory for each volume. A move keeps what it has copied
  /// since the machine started: after a power cut, a file may have its size and date but no data.
  public void reserve(VolumeJob job) throws IOException {
    var staging = staging(job);
    each(
        job,
        (name, volume) -> {
          guard.requireOpen(name, job.getId());
          if (!job.getStandbyId().isEmpty()) {
            requireUnused(name);
          } else if (Files.exists(volume, LinkOption.NOFOLLOW_LINKS)
              && !job.getSourceNodeId().equals(job.getTargetNodeId())) {
            throw new IOException("a volume %s exists already, in %s".formatted(name, volume));
          }
          disk.makeDirectory(staging.resolve(name));
        });
    var boot = staging.resolve(".boot-" + bootId);
    if (isComplete(job) || (Files.exists(boot) && !restores(job))) {
      return;
    }
    for (var entry : VolumeStore.entries(staging)) {
      if (!job.getVolumesList().contains(entry)) {
        disk.erase(staging.resolve(entry));
      }
      for (var part : VolumeStore.entries(staging.resolve(entry))) {
        disk.erase(staging.resolve(entry).resolve(part));
      }
    }
    Files.createFile(boot);
  }

  private void requireUnused(String name) throws IOException {
    var users = running(name);
    if (!users.isEmpty()) {
      throw new IOException(
          "container %.12s runs with another volume %s on this node: stop it first"
              .formatted(users.getFirst(), name));
    }
  }

  public boolean isComplete(VolumeJob job) throws IOException {
    return Files.exists(staging(job).resolve(InactiveCopies.KEPT));
  }

  /// Writes the staged volumes to the disk, and marks them as complete.
  public void complete(VolumeJob job) throws IOException {
    sync(job);
    markComplete(job);
  }

  /// Checks the staged volumes, and writes them to the disk.
  public void sync(VolumeJob job) throws IOException {
    sanitize(job, staging(job));
    disk.syncTree(staging(job));
  }

  /// Checks the copies of the job's volumes in a directory, and gives them their descriptions.
  void sanitize(VolumeJob job, Path copies) throws IOException {
    each(
        job,
        (name, volume) -> {
          var copy = copies.resolve(name);
          eraseStrayParts(copy);
          if (!Files.isDirectory(copy.resolve("_data"))) {
            throw new IOException("the copy of volume " + name + " has no directory _data");
          }
          var file = copy.resolve("volume");
          var description =
              restores(job) && (store.exists(name) || !Files.exists(file))
                  ? store.description(name)
                  : Volume.parseFrom(ChecksummedFile.read(file)).toBuilder()
                      .clearOptions()
                      .removeLabels(VolumeStore.ANONYMOUS)
                      .build();
          disk.write(file, description.toByteArray());
        });
  }

  /// Another node or a repository has chosen the names in a copy, and the daemon will open them.
  void eraseStrayParts(Path copy) throws IOException {
    for (var part : VolumeStore.entries(copy)) {
      var hasItsType =
          part.equals("_data")
              ? Files.isDirectory(copy.resolve(part), LinkOption.NOFOLLOW_LINKS)
              : Files.isRegularFile(copy.resolve(part), LinkOption.NOFOLLOW_LINKS);
      if (!PARTS.contains(part) || !hasItsType) {
        disk.erase(copy.resolve(part));
      }
    }
  }

  /// The caller must write to the disk what has changed since [#sync], before the job switches.
  public void markComplete(VolumeJob job) throws IOException {
    markKept(staging(job), job.toBuilder().clearKeepOld().build());
  }

  /// Makes volumes of the staged copies. Retires those that the job has sealed in order to replace
  /// them. A job with a standby also retires any unused volume that is in the way, with no expiry.
  public void place(VolumeJob job) throws IOException {
    each(
        job,
        (name, volume) -> {
          var staged = staging(job).resolve(name);
          var isStaged = isComplete(job) && Files.exists(staged);
          if (isStaged && job.getPathsCount() > 0 && store.exists(name)) {
            placePaths(job, name);
          } else if (isStaged) {
            if (isSealed(name, job)) {
              setAside(job, name);
            } else if (!job.getStandbyId().isEmpty() && Files.exists(volume)) {
              requireUnused(name);
              setAside(job.toBuilder().clearKeepOld().build(), name);
            }
            if (Files.exists(root.resolve(name), LinkOption.NOFOLLOW_LINKS)) {
              throw new IOException("%s is in the way of volume %s".formatted(volume, name));
            }
            guard.forgetDeparture(name);
            roots.link(name, targetRoot(job));
            disk.rename(staged, targetRoot(job).resolve(name));
          } else if (!store.exists(name) || isSealed(name, job)) {
            throw new IOException(
                "%s is missing: mount its disk, or run \"skein volume create %s\" on this node to end the job without the data"
                    .formatted(staged, name));
          }
        });
    disk.sync(root);
  }

  /// Moves the staged paths into the sealed volume, and retires only what they replace.
  private void placePaths(VolumeJob job, String name) throws IOException {
    var staged = staging(job).resolve(name);
    if (isSealed(name, job)) {
      var data = root.resolve(name).resolve("_data");
      var old = markRetired(job, name).resolve(name).resolve("_data");
      disk.makeDirectory(old);
      try (var from = PathHandle.open(staged.resolve("_data"));
          var to = PathHandle.open(data);
          var kept = PathHandle.open(old)) {
        for (var path : job.getPathsList()) {
          new SeedTree(to).take(path, new SeedTree(from), new SeedTree(kept));
        }
      }
      disk.syncTree(data);
      Files.delete(root.resolve(name).resolve(VolumeGuard.SEAL));
    }
    disk.sync(root.resolve(name));
    spares.delete(staged);
  }

  /// Takes the volumes that the job has sealed out of use for good.
  public void retire(VolumeOrder order) throws IOException {
    var job = order.getJob();
    var replicas =
        job.getClaimsList().stream()
            .flatMap(claim -> claim.getSlotsList().stream().map(n -> claim.getService() + "." + n))
            .toList();
    each(
        job,
        (name, _) -> {
          if (isSealed(name, job)) {
            var containers =
                Stream.concat(store.users(name).stream(), guard.oneOffs(name).stream());
            var departure =
                new VolumeGuard.MovedAway(
                    order.getTargetName(), guard.restoreIndex(), containers.toList(), replicas);
            disk.write(guard.departureFile(name), departure.bytes());
            setAside(job, name);
          }
        });
    disk.sync(store.directory());
  }

  private void setAside(VolumeJob job, String name) throws IOException {
    disk.rename(roots.of(name).resolve(name), markRetired(job, name).resolve(name));
    roots.dropStaleLink(name);
  }

  /// Makes the directory for the job's old copy of a volume, and returns it.
  private Path markRetired(VolumeJob job, String name) throws IOException {
    var retired = roots.of(name).resolve(InactiveCopies.RETIRED).resolve(job.getId());
    markKept(retired, job);
    return retired;
  }

  /// Marks the copies in a directory as complete, to be kept for as long as the job says.
  void markKept(Path copies, VolumeJob job) throws IOException {
    var now = clock.instant();
    var times = RetiredVolume.newBuilder().setRetiredAt(Times.timestamp(now));
    if (job.hasKeepOld()) {
      var keep = Times.duration(job.getKeepOld());
      times.setExpiresAt(Times.timestamp(now.plus(keep)));
      // Users may count on the old copy of a move, unless they have asked for none or the leader
      // has made the move for a failing node.
      var isMove = job.getType() == VolumeJobType.VOLUME_JOB_TYPE_MOVE;
      times.setSpare(job.getSpare() && !(isMove && job.getCause().isEmpty() && !keep.isZero()));
    }
    disk.write(copies.resolve(InactiveCopies.KEPT), times.build().toByteArray());
  }

  /// Deletes the staging directory or the checkpoint of a job that has failed.
  public void discard(VolumeJob job) throws IOException {
    Mounts.checkName(job.getId());
    for (var each : roots.all()) {
      spares.delete(each.resolve(VolumeGuard.STAGING).resolve(job.getId()));
    }
    store.checkpoints().discard(job.getId());
  }
}
