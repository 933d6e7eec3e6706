package dev.skein.worker.volume.store;

import dev.skein.common.time.Times;
import dev.skein.host.file.ChecksummedFile;
import dev.skein.host.file.FileTree;
import dev.skein.model.volume.Mounts;
import dev.skein.proto.v1.CreateVolumeRequest;
import dev.skein.proto.v1.Volume;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Creates, reads and deletes the directories and descriptions of the [VolumeStore]'s volumes. The
/// caller holds a volume's lock to change it.
final class VolumeDirectories {
  private static final int DESCRIPTION_BYTES_MAX = 64 << 10;

  private final Path root;
  private final VolumeRoots roots;
  private final VolumeGuard guard;
  private final InstantSource clock;
  private volatile @Nullable Path required;

  VolumeDirectories(Path root, VolumeRoots roots, VolumeGuard guard, InstantSource clock) {
    this.root = root;
    this.roots = roots;
    this.guard = guard;
    this.clock = clock;
  }

  void requireForNew(Path file) {
    required = file;
  }

  boolean lacksDisk() throws IOException {
    var file = required;
    return (file != null && !Files.exists(file))
        || !roots.linked().stream().allMatch(Files::isDirectory);
  }

  void requireDisk(String consequence) throws IOException {
    var file = required;
    if (file != null && !Files.exists(file)) {
      throw new IOException(
          "%s, because %s is not the directory that this node used before: mount its disk, or run \"touch %s\" to begin with empty volumes"
              .formatted(consequence, root, file));
    }
  }

  Volume make(Volume wanted) throws IOException {
    return make(wanted, null);
  }

  /// @param place the root of a new volume; null for the one that its labels name
  Volume make(Volume wanted, @Nullable Path place) throws IOException {
    var name = wanted.getName();
    guard.requireOpen(name, "");
    roots.dropStaleLink(name);
    if (!exists(name)) {
      requireDisk("volume " + name + " is not created");
    }
    // Volumes may hold set-uid programs, and their options passwords.
    VolumeStore.makeDirectory(root, "rwx------");
    if (!Files.exists(root.resolve(name))) {
      var home = place != null ? place : roots.on(Mounts.disk(wanted.getLabelsMap()));
      if (!home.equals(root)) {
        new DurableChanges().makeDirectory(home.resolve(name));
        roots.link(name, home);
      }
    }
    roots.locateData(name);
    // This also repairs a volume whose removal broke off.
    VolumeStore.makeDirectory(root.resolve(wanted.getName()).resolve("_data"), "rwxr-xr-x");
    return exists(wanted.getName()) ? get(wanted.getName()) : write(wanted);
  }

  Volume write(Volume volume) throws IOException {
    ChecksummedFile.write(
        root.resolve(volume.getName()).resolve("volume"), volume.toByteArray(), true);
    return get(volume.getName());
  }

  /// A task must write where its options say: the managers tie it to its node by them.
  Volume withOptions(Volume volume, Map<String, String> options) throws IOException {
    if (options.isEmpty() || options.equals(volume.getOptionsMap())) {
      return volume;
    }
    if (volume.getOptionsCount() == 0) {
      throw new IOException(
          "volume %s exists on this node without driver options: use another name, or remove it"
              .formatted(volume.getName()));
    }
    return write(volume.toBuilder().clearOptions().putAllOptions(options).build());
  }

  Volume description(String name) throws IOException {
    return exists(name)
        ? get(name)
        : described(CreateVolumeRequest.newBuilder().setName(name).build(), "");
  }

  /// @param seed determines the name of an anonymous volume
  Volume described(CreateVolumeRequest request, String seed) {
    if (request.getSerializedSize() > DESCRIPTION_BYTES_MAX) {
      throw new IllegalArgumentException(
          "a volume's labels and options exceed the limit of 64 KiB");
    }
    Mounts.checkDriver(request.getDriver(), request.getDriverOptsMap());
    Mounts.checkDisk(request.getLabelsMap(), request.getDriverOptsMap());
    var volume =
        Volume.newBuilder()
            .setName(request.getName())
            .setDriver(Mounts.DRIVER)
            .setScope("local")
            .setCreatedAt(Times.timestamp(clock.instant()))
            .putAllLabels(request.getLabelsMap())
            .putAllOptions(request.getDriverOptsMap());
    if (request.getName().isEmpty()) {
      volume.setName(VolumeStore.name("", seed, "")).putLabels(VolumeStore.ANONYMOUS, "");
    }
    Mounts.checkName(volume.getName());
    return volume.build();
  }

  Volume get(String name) throws IOException {
    var file = existing(name).resolve("volume");
    // Whoever gets the description goes on to use the content.
    roots.locateData(name);
    try {
      return readDescription(name)
          .setName(name)
          .setMountpoint(file.resolveSibling("_data").toString())
          .build();
    } catch (IOException e) {
      throw new IOException(
          "volume %s is damaged (%s): delete the file %s and create the volume again; its data stays"
              .formatted(name, e.getMessage(), file),
          e);
    }
  }

  private Volume.Builder readDescription(String name) throws IOException {
    if (roots.of(name).equals(root)) {
      return Volume.parseFrom(ChecksummedFile.read(root.resolve(name).resolve("volume")))
          .toBuilder();
    }
    try (var home = roots.open(name);
        var file = home.openRegular("volume")) {
      // A task may have the disk mounted. Options could name any path, and are invalid here.
      return Volume.parseFrom(ChecksummedFile.read(file.path())).toBuilder().clearOptions();
    }
  }

  boolean exists(String name) {
    return Mounts.isName(name) && Files.exists(root.resolve(name).resolve("volume"));
  }

  Path existing(String name) throws NoSuchFileException {
    if (!exists(name)) {
      throw new NoSuchFileException("get " + name + ": no such volume");
    }
    return root.resolve(name);
  }

  void delete(Path entry) throws IOException {
    var name = String.valueOf(entry.getFileName());
    var directory = roots.of(name).resolve(name);
    // rm would empty a mount at _data itself, and a bind mount of the same file system below it.
    FileTree.requireNoMount(directory);
    try (var home = roots.open(name)) {
      // The record goes first, or after a crash a new volume of this name would seem to lack files.
      Files.deleteIfExists(home.path().resolve(SeedRecord.FILE));
      VolumeStore.erase(home, "_data", "cannot remove volume " + name);
    }
    FileTree.delete(directory);
    roots.dropStaleLink(name);
  }

  /// Whether this is an anonymous volume of a replica that has only its image's files.
  boolean isUnwritten(String name) {
    try {
      var volume = get(name);
      return VolumeInventory.isOfReplica(volume) && FillRecord.isUnwritten(volume);
    } catch (IOException | UncheckedIOException _) {
      return false;
    }
  }
}
