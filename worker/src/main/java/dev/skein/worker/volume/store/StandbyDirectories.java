package dev.skein.worker.volume.store;

import dev.skein.common.time.Times;
import dev.skein.host.file.ChecksummedFile;
import dev.skein.host.file.DiskCaches;
import dev.skein.host.file.DiskSpace;
import dev.skein.model.volume.Mounts;
import dev.skein.model.volume.OldCopies;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.Volume;
import dev.skein.proto.v1.VolumeJob;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;

/// The directories of standbys: `.standby/JOB` on a standby's node, and `.spool/JOB` on the owner.
/// Each call can be repeated. Thread-safe for different standbys; calls block.
public final class StandbyDirectories {
  public static final String COPIES = ".standby";
  static final String SPOOLS = ".spool";
  private static final Path MEMORY = Path.of("/run");

  private final VolumeStaging staging;
  private final VolumeStore store;
  private final DurableChanges disk;

  StandbyDirectories(VolumeStaging staging, DurableChanges disk) {
    this.staging = staging;
    this.disk = disk;
    store = staging.store();
  }

  /// Returns the ids of the standbys that this node holds.
  public List<String> ids() throws IOException {
    var ids = new ArrayList<String>();
    for (var root : store.roots().all()) {
      ids.addAll(InactiveCopies.names(root.resolve(COPIES)));
    }
    return ids;
  }

  /// Returns the directory of the standby that a job is or takes.
  public Path directory(VolumeJob job) throws IOException {
    return below(staging.targetRoot(job), COPIES, StandbySettings.standbyId(job));
  }

  /// Whether the node has a directory for the job's standby.
  public boolean has(VolumeJob job) throws IOException {
    store.requireDisk("standby " + StandbySettings.standbyId(job) + " can't go on");
    return store.roots().having(COPIES + "/" + StandbySettings.standbyId(job)).isPresent();
  }

  /// Returns the owner's directory for a job's rounds. From when the disk is full until it has its
  /// reserve again, that is in memory, so that the volumes can still leave.
  public Path spool(VolumeJob job) throws IOException {
    var root = staging.volumes(job);
    var onDisk = below(root, SPOOLS, StandbySettings.roundsId(job));
    var inMemory = memorySpools().resolve(StandbySettings.roundsId(job));
    var space = DiskSpace.of(root);
    var isFull = space.bytes().full() || space.inodes().full();
    if (!isFull && !Files.exists(inMemory)) {
      return onDisk;
    } else if (!isFull && DiskCaches.makeRoomAboveReserve(root, 0)) {
      disk.erase(inMemory);
      return onDisk;
    } else if (!Files.isWritable(MEMORY)) {
      return onDisk;
    }
    var ownerOnly = PosixFilePermissions.fromString("rwx------");
    return Files.createDirectories(inMemory, PosixFilePermissions.asFileAttribute(ownerOnly));
  }

  /// Several daemons may share a machine.
  private Path memorySpools() {
    return MEMORY.resolve("skein-spool-" + OldCopies.id(store.root().toString()));
  }

  /// Returns the old copies with which a first round can begin.
  public BaseCopies bases() {
    return new ReusableCopies(staging, disk);
  }

  /// Returns the directory of the old copies that the job's base has left.
  public Path base(VolumeJob job) throws IOException {
    Mounts.checkName(job.getBaseId());
    return staging.targetRoot(job).resolve(InactiveCopies.RETIRED).resolve(job.getBaseId());
  }

  /// Whether a [#base] has the job's volumes, and is not spare.
  public boolean mustStay(Path base, VolumeJob job) {
    return hasVolumes(base, job) && !InactiveCopies.times(base).getSpare();
  }

  /// Moves a [#base], or a duplicate of it, into a standby's directory.
  ///
  /// @return whether that directory has all of the job's volumes, and they are on the disk
  public boolean inherit(VolumeJob job, Path base, Path copies) throws IOException {
    if (hasVolumes(base, job)) {
      disk.erase(copies);
      disk.makeDirectory(Objects.requireNonNull(copies.getParent()));
      disk.rename(base, copies);
      store.disksChanged();
    }
    if (!hasVolumes(copies, job)) {
      return false;
    }
    Files.deleteIfExists(copies.resolve(InactiveCopies.KEPT));
    for (var name : job.getVolumesList()) {
      staging.eraseStrayParts(copies.resolve(name));
    }
    disk.syncTree(copies);
    return true;
  }

  private static boolean hasVolumes(Path copies, VolumeJob job) {
    return job.getVolumesList().stream()
        .allMatch(name ->
            Files.isDirectory(copies.resolve(name).resolve("_data"), LinkOption.NOFOLLOW_LINKS));
  }

  private Path below(Path root, String area, String standbyId) throws IOException {
    Mounts.checkName(standbyId);
    store.requireDisk("standby " + standbyId + " can't go on");
    store.directory();
    return root.resolve(area).resolve(standbyId);
  }

  /// Returns when the volume or copy in this directory was created, or 0 if that is unknown.
  public static long createdMillis(Path volume) {
    var file = volume.resolve("volume");
    try {
      return Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)
          ? Times.instant(Volume.parseFrom(ChecksummedFile.read(file)).getCreatedAt())
              .toEpochMilli()
          : 0;
    } catch (IOException _) {
      return 0;
    }
  }

  /// Throws if the node has a volume that the job's copy would have to displace.
  public void requireFreeNames(VolumeJob job) throws IOException {
    for (var name : job.getVolumesList()) {
      if (store.exists(name)) {
        throw new IOException(
            "it has another volume %1$s: run \"skein volume rm --node self %1$s\" on that node, or keep the service from it with a constraint"
                .formatted(name));
      }
    }
  }

  /// Moves a standby's complete copies into the staging directory of the job that takes them. Each
  /// replaces the empty directory that reserves its name, so that the name is never free.
  public void stage(VolumeJob job, Path copies) throws IOException {
    var staged = staging.staging(job);
    var isComplete = staging.isComplete(job);
    var left =
        job.getVolumesList().stream()
            .filter(name -> !isComplete || Files.exists(copies.resolve(name)))
            .toList();
    staging.sanitize(job.toBuilder().clearVolumes().addAllVolumes(left).build(), copies);
    staging.markComplete(job);
    for (var name : left) {
      disk.rename(copies.resolve(name), staged.resolve(name));
    }
  }

  /// Makes old copies of a standby's complete copies, unless they have left.
  public void retire(VolumeJob standby, Path copies) throws IOException {
    var names = InactiveCopies.names(copies);
    if (names.isEmpty()) {
      return;
    }
    for (var name : names) {
      staging.eraseStrayParts(copies.resolve(name));
    }
    staging.markKept(copies, standby.toBuilder().setSpare(true).build());
    var retired = store.roots().around(copies).resolve(InactiveCopies.RETIRED);
    disk.makeDirectory(retired);
    // A restored swarm may order a standby again whose copy was retired.
    var place = retired.resolve(standby.getId());
    while (Files.exists(place)) {
      place = retired.resolve(place.getFileName() + "-again");
    }
    disk.rename(copies, place);
    store.disksChanged();
  }

  public void delete(String standbyId) throws IOException {
    for (var root : store.roots().all()) {
      staging.spares().delete(below(root, COPIES, standbyId));
    }
  }

  /// Deletes the spools of the standbys that are `gone`.
  public void sweepSpools(Predicate<String> gone) throws IOException {
    for (var root : store.roots().all()) {
      for (var id : VolumeStore.entries(root.resolve(SPOOLS)).stream().filter(gone).toList()) {
        staging.spares().delete(root.resolve(SPOOLS).resolve(id));
      }
    }
    if (Files.exists(memorySpools())) {
      var ids = VolumeStore.entries(memorySpools());
      for (var id : ids.stream().filter(gone).toList()) {
        disk.erase(memorySpools().resolve(id));
      }
      if (!ids.isEmpty() && VolumeStore.entries(memorySpools()).isEmpty()) {
        Files.deleteIfExists(memorySpools());
      }
    }
  }
}
