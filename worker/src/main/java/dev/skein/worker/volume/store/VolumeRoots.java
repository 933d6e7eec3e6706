package dev.skein.worker.volume.store;

import dev.skein.model.volume.Mounts;
import dev.skein.model.volume.OldCopies;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/// The directories that hold a node's volumes: the main one in the data root, and one on each
/// second disk. Each has its own copies, standbys and checkpoints, so that a rename puts them in
/// place. The main root has a symbolic link for each volume of another root, and one for that root
/// in `.disks`. Thread-safe; calls block.
public record VolumeRoots(Path main) {
  static final String DISKS = ".disks";

  /// An admin makes this directory on a disk. That allows its use, and shows that it is mounted.
  static final String MARK = "skein-volumes";

  /// Returns the main root, and then the others, mounted or not.
  public List<Path> all() {
    var all = new ArrayList<>(List.of(main));
    try {
      for (var name : VolumeStore.entries(main.resolve(DISKS))) {
        all.add(Files.readSymbolicLink(main.resolve(DISKS).resolve(name)));
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return all;
  }

  /// Returns the root on a disk, which is made now if there is none. Nodes may share a machine, so
  /// the root's name is this node's own.
  ///
  /// @param disk its mount point; empty for the main root
  Path on(String disk) throws IOException {
    if (disk.isEmpty()) {
      return main;
    }
    Mounts.checkPath("disk", disk);
    var mark = Path.of(disk).normalize().resolve(MARK);
    if (!Files.isDirectory(mark, LinkOption.NOFOLLOW_LINKS)) {
      throw new IOException(
          "this node has no directory %s: mount the disk, and make that directory on it to allow volumes there"
              .formatted(mark));
    }
    var link = main.resolve(DISKS).resolve(OldCopies.id(mark.toString()));
    synchronized (VolumeRoots.class) {
      if (!Files.isSymbolicLink(link)) {
        var root = Files.createTempDirectory(mark, "node-");
        var changes = new DurableChanges();
        changes.sync(mark);
        changes.makeDirectory(main.resolve(DISKS));
        Files.createSymbolicLink(link, root);
        changes.sync(main.resolve(DISKS));
      }
    }
    var root = Files.readSymbolicLink(link);
    if (!Files.isDirectory(root)) {
      throw new IOException(
          "%s is not the disk that this node used before: mount that, or run \"mkdir -m 700 %s\" to begin with an empty one"
              .formatted(disk, root));
    }
    return root;
  }

  /// Returns the roots on second disks that have volumes, mounted or not.
  public Set<Path> linked() throws IOException {
    var roots = new HashSet<Path>();
    for (var name : all().size() == 1 ? List.<String>of() : VolumeStore.entries(main)) {
      roots.add(of(name));
    }
    roots.remove(main);
    return roots;
  }

  /// Returns the first root that has one of these relative paths.
  Optional<Path> having(String... paths) {
    return Stream.of(paths)
        .flatMap(path -> all().stream().filter(root -> Files.exists(root.resolve(path))))
        .findFirst();
  }

  /// Returns the root in which a path lies.
  Path around(Path path) {
    return all().reversed().stream().filter(path::startsWith).findFirst().orElse(main);
  }

  /// Returns the root of a volume; the main one if there is no such volume.
  public Path of(String name) throws IOException {
    var link = main.resolve(name);
    return Files.isSymbolicLink(link) && isOwnLink(link)
        ? Objects.requireNonNull(Files.readSymbolicLink(link).getParent())
        : main;
  }

  private boolean isOwnLink(Path link) throws IOException {
    return all().contains(Files.readSymbolicLink(link).getParent());
  }

  /// Returns the one root of volumes that are copied together.
  public Path of(List<String> names) throws IOException {
    var roots = new HashSet<Path>();
    for (var name : names) {
      roots.add(of(name));
    }
    if (roots.size() > 1) {
      throw new IOException(
          "the volumes %s are on different disks, and can be copied together only from one"
              .formatted(String.join(", ", names)));
    }
    return roots.isEmpty() ? main : roots.iterator().next();
  }

  /// Lets a name lead to a root. The caller then puts the volume there.
  void link(String name, Path root) throws IOException {
    if (!root.equals(main) && !root.equals(of(name))) {
      Files.createSymbolicLink(main.resolve(name), root.resolve(name));
      new DurableChanges().sync(main);
    }
  }

  /// Deletes the link of a volume that has left its root. Throws if that root's disk is missing, so
  /// that nobody takes the volume for gone.
  void dropStaleLink(String name) throws IOException {
    var root = of(name);
    if (root.equals(main) || Files.exists(root.resolve(name))) {
      return;
    }
    if (!Files.isDirectory(root)) {
      throw new IOException(
          "volume %s is in %s, which is missing: mount its disk, or delete the link %s to give the volume up"
              .formatted(name, root, main.resolve(name)));
    }
    Files.delete(main.resolve(name));
  }
}
