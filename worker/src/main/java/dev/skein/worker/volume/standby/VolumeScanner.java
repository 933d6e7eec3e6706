package dev.skein.worker.volume.standby;

import com.google.protobuf.ByteString;
import dev.skein.common.time.Times;
import dev.skein.host.file.ExtendedAttributes;
import dev.skein.host.file.FileStatus;
import dev.skein.host.file.FileTree;
import dev.skein.host.file.PathHandle;
import dev.skein.host.libc.SystemCallException;
import dev.skein.proto.v1.RoundEntry;
import dev.skein.worker.volume.Watch;
import dev.skein.worker.volume.store.VolumeStaging;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.List;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import java.util.function.Predicate;

/// Walks the owner's volumes in the order of a [Listing]. It follows no link inside a volume,
/// whatever the tasks do meanwhile. For one thread.
final class VolumeScanner {
  /// Each level holds a descriptor.
  static final int DEPTH_MAX = 256;

  /// A directory with more names is read several times, so that sorting needs little memory.
  private static final int NAMES_AT_ONCE = 200_000;

  private static final int ENTRIES_PER_TICK = 256;

  /// Gets each regular file that may have changed.
  interface Contents {
    /// Reads the file, or leaves it to a later pass.
    ///
    /// @param isKnown whether the previous listing has the same file at this path
    void read(RoundEntry entry, PathHandle file, boolean isKnown) throws IOException;
  }

  private interface Visitor {
    /// Returns whether the walk goes on.
    boolean visit(String path, FileStatus status, PathHandle directory, String name)
        throws IOException;
  }

  private final Path root;
  private final List<String> volumes;
  private final long fileSystem;
  private final SecureRandom random = new SecureRandom();
  private long visited;

  VolumeScanner(Path root, List<String> volumes) throws IOException {
    this.root = root;
    this.volumes = volumes.stream().sorted().toList();
    try (var directory = PathHandle.open(root)) {
      fileSystem = FileStatus.of(directory).fileSystem();
    }
  }

  /// Whether every change of the volumes alters a ctime.
  boolean hasTrustedTimes() throws IOException {
    for (var name : volumes) {
      var volume = root.resolve(name);
      if (!FileStatus.TRUSTED.contains(Files.getFileStore(volume).type())
          || Files.isSymbolicLink(volume.resolve("_data"))
          || FileTree.mountBelow(volume).isPresent()) {
        return false;
      }
    }
    return true;
  }

  long allocatedBytes(Watch watch) throws IOException {
    var sum = new AtomicLong();
    walk(
        watch,
        (_, status, _, _) -> {
          sum.addAndGet(status.allocated() / Math.max(1, status.links()));
          return true;
        });
    return sum.get();
  }

  /// Whether the volumes have exactly the listing's entries, with the same inodes and ctimes.
  ///
  /// @param needsProof whether the entries must be settled too. True then proves that the listing
  ///   is the instant at which this call began.
  boolean matches(List<Path> listing, boolean needsProof, Watch watch) throws IOException {
    try (var entries = new Listing(listing)) {
      Visitor comparing =
          (path, status, _, _) -> {
            var entry = entries.next();
            return entry != null
                && entry.getPath().equals(path)
                && isSame(entry, status)
                && (entry.getUnsettled() == 0 || !needsProof);
          };
      return walk(watch, comparing) && entries.next() == null;
    }
  }

  /// Counts the listing's settled entries with such paths that the volumes still have unchanged.
  long countUnchanged(List<Path> listing, Predicate<String> paths, Watch watch) throws IOException {
    var count = new AtomicLong();
    try (var entries = new Listing(listing)) {
      walk(
          watch,
          (path, status, _, _) -> {
            var entry = entries.find(path);
            if (entry != null
                && entry.getUnsettled() == 0
                && isSame(entry, status)
                && paths.test(path)) {
              count.incrementAndGet();
            }
            return true;
          });
    }
    return count.get();
  }

  /// Sends the path and the id of each regular file.
  void sendPaths(RecordWriter out, Watch watch) throws IOException {
    walk(
        watch,
        (path, status, _, _) -> {
          if (status.type() == PathHandle.Type.REGULAR) {
            out.write(RoundEntry.newBuilder().setPath(path).setId(id(status)).build());
          }
          return true;
        });
    out.end();
  }

  PathHandle openRoot() throws IOException {
    return PathHandle.openRaw(root);
  }

  /// Writes the entries of the next listing.
  ///
  /// @param settledBefore entries with an older ctime are settled; asked anew for each entry
  void scan(
      List<Path> previous,
      ListingWriter out,
      LongSupplier settledBefore,
      Contents contents,
      Watch watch)
      throws IOException {
    var pass = random.nextLong() | 1;
    try (var entries = new Listing(previous)) {
      walk(
          watch,
          (path, status, directory, name) -> {
            var old = entries.find(path);
            if (old != null && old.getUnsettled() == 0 && isSame(old, status)) {
              out.write(old);
              return true;
            }
            try (var file = directory.child(name)) {
              var limit = settledBefore.getAsLong();
              var found = describe(path, file);
              var entry = found.setUnsettled(found.getCtimeNanos() < limit ? 0 : pass).build();
              if (Listing.isRegular(entry)) {
                contents.read(entry, file, old != null && old.getId() == entry.getId());
              }
              out.write(entry);
            } catch (NoSuchFileException _) {
              // A task has deleted it. The next walk finds that its directory has changed.
            } catch (SystemCallException e) {
              throw new IOException("cannot read " + Listing.text(path) + ": " + e.reason(), e);
            }
            return true;
          });
    }
  }

  boolean isSame(RoundEntry entry, FileStatus status) {
    return entry.getId() == id(status)
        && entry.getCtimeNanos() == status.ctimeNanos()
        && entry.getSize() == status.size();
  }

  /// Btrfs repeats inode numbers in each subvolume. The numbers of devices may change in a reboot,
  /// so that of the root is left out.
  private long id(FileStatus status) {
    var other = status.fileSystem() == fileSystem ? 0 : status.fileSystem();
    return status.inode() ^ InodeTable.scramble(other);
  }

  RoundEntry.Builder describe(String path, PathHandle file) throws IOException {
    var status = FileStatus.of(file);
    var entry =
        RoundEntry.newBuilder()
            .setPath(path)
            .setId(id(status))
            .setMode(status.mode())
            .setUid(status.uid())
            .setGid(status.gid())
            .setMtime(Times.timestamp(status.mtime()))
            .setSize(status.size())
            .setLinkTarget(status.type() == PathHandle.Type.LINK ? file.linkTarget() : "")
            .setDeviceMajor(status.major())
            .setDeviceMinor(status.minor())
            .setCtimeNanos(status.ctimeNanos());
    for (var name : ExtendedAttributes.names(file)) {
      var value = EntryAttributes.isPortable(name) ? ExtendedAttributes.get(file, name) : null;
      if (value != null) {
        entry.putAttributes(name, ByteString.copyFrom(value));
      }
    }
    return entry;
  }

  private boolean walk(Watch watch, Visitor visitor) throws IOException {
    Visitor watched =
        (path, status, directory, name) -> {
          if (++visited % ENTRIES_PER_TICK == 0) {
            watch.tick();
          }
          return visitor.visit(path, status, directory, name);
        };
    try (var directory = PathHandle.openRaw(root)) {
      for (var name : volumes) {
        requireData(name);
        if (!visit(directory, name, name, 1, watched)) {
          return false;
        }
        requireData(name);
      }
      return true;
    }
  }

  /// A volume that has vanished must not empty its standby.
  private void requireData(String volume) throws IOException {
    if (!Files.isDirectory(root.resolve(volume).resolve("_data"))) {
      throw new IOException("volume " + volume + " does not exist");
    }
  }

  private boolean visit(PathHandle directory, String name, String path, int depth, Visitor visitor)
      throws IOException {
    var status = FileStatus.find(directory, name);
    if (status == null || status.type() == PathHandle.Type.SOCKET) {
      return true;
    }
    if (depth == 2 && name.equals("_data") && status.type() == PathHandle.Type.LINK) {
      // No task can reach this name, so the link is an admin's.
      try (var data = PathHandle.openRaw(directory.path().resolve(name))) {
        return visit(data, ".", path, depth, visitor);
      }
    }
    if (depth > DEPTH_MAX) {
      throw new IOException(
          "%s... is nested deeper than %d directories"
              .formatted(Listing.text(path.substring(0, DEPTH_MAX)), DEPTH_MAX));
    }
    if (!visitor.visit(path, status, directory, name)) {
      return false;
    }
    if (status.type() != PathHandle.Type.DIRECTORY) {
      return true;
    }
    try (var child = directory.child(name)) {
      return visitChildren(child, path, depth, visitor);
    } catch (NoSuchFileException _) {
      return true;
    }
  }

  private boolean visitChildren(PathHandle directory, String path, int depth, Visitor visitor)
      throws IOException {
    for (var after = ""; ; ) {
      var names = namesAfter(directory, path, after);
      for (var name : names) {
        if ((depth > 1 || VolumeStaging.PARTS.contains(name))
            && !visit(directory, name, path + Listing.SEPARATOR + name, depth + 1, visitor)) {
          return false;
        }
      }
      if (names.size() < NAMES_AT_ONCE) {
        return true;
      }
      after = names.last();
    }
  }

  private static NavigableSet<String> namesAfter(PathHandle directory, String path, String after)
      throws IOException {
    var names = new TreeSet<String>();
    try {
      directory.list(name -> {
        if (name.compareTo(after) > 0 && names.add(name) && names.size() > NAMES_AT_ONCE) {
          names.pollLast();
        }
      });
    } catch (NoSuchFileException _) {
      // A task has deleted or replaced the directory.
    } catch (IOException e) {
      throw new IOException("cannot read " + Listing.text(path) + ": " + e.getMessage(), e);
    }
    return names;
  }
}
