package dev.skein.worker.volume.standby;

import dev.skein.common.file.AtomicFile;
import dev.skein.host.archive.ConfinedTree;
import dev.skein.host.file.FileStatus;
import dev.skein.host.file.OpenFile;
import dev.skein.host.file.PathHandle;
import dev.skein.proto.v1.RoundEntry;
import dev.skein.worker.volume.Watch;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/// Chooses the files that one round's freeze clones instead of reading them, and makes the clones.
///
/// Each write to a cloned file splits its extents for good, and cloning an extent takes as long as
/// reading ten pages from memory. So the freeze reads cached files, up to a budget. For one thread.
final class FileClones {
  /// Reading a smaller file is quicker than writing it out and cloning it.
  private static final long CLONED_BYTES_MIN = 1 << 20;

  /// Further busy files are not prepared.
  private static final int BUSY_FILES_MAX = 10_000;

  private static final int CACHE_SAMPLES = 32;

  /// The tasks can't write to a file while such a piece of it is cloned.
  private static final long PIECE_BYTES = 4 << 20;

  private final Path volumes;
  private final Path work;
  private final long budget;
  private final boolean hasReflinks;

  /// XFS skips the extents that two files share already. Btrfs would clone them again.
  private final boolean clonesAhead;

  private final List<RoundEntry> busy = new ArrayList<>();
  private final Set<Long> chosen = new HashSet<>();
  private long bytesToRead;

  /// @param budget how many bytes of large files a freeze may read
  FileClones(Path volumes, Path work, long budget) throws IOException {
    this.volumes = volumes;
    this.work = work;
    this.budget = budget;
    hasReflinks = workIn(work);
    clonesAhead = Files.getFileStore(work).type().equals("xfs");
  }

  /// Returns whether a directory's file system has reflinks. Leaves two empty files there.
  static boolean workIn(Path directory) throws IOException {
    try (var probe = new OpenFile(Files.createFile(directory.resolve("probe")))) {
      return probe.cloneTo(directory.resolve("probe-clone"), 0, 0);
    }
  }

  /// Forgets the choices of an earlier live pass.
  void reset() {
    busy.clear();
    chosen.clear();
    bytesToRead = 0;
  }

  /// Notes a file that the frozen pass will meet, and returns whether that pass will clone it.
  boolean expect(RoundEntry entry) {
    var isCloned = choose(entry);
    if (canClone(entry) && busy.size() < BUSY_FILES_MAX) {
      busy.add(entry);
      if (isCloned) {
        chosen.add(entry.getId());
      }
    }
    return isCloned;
  }

  private boolean canClone(RoundEntry entry) {
    return hasReflinks && entry.getSize() >= CLONED_BYTES_MIN;
  }

  private boolean choose(RoundEntry entry) {
    if (!canClone(entry)) {
      return false;
    }
    if (chosen.contains(entry.getId()) || entry.getSize() > budget - bytesToRead) {
      return true;
    }
    bytesToRead += entry.getSize();
    return false;
  }

  /// Does as much of the cloning as is possible while the tasks run. Each call leaves less to do.
  void prepare(Watch watch) throws IOException {
    bytesToRead = 0;
    try (var root = PathHandle.openRaw(volumes)) {
      for (var entry : busy) {
        try (var handle = new ConfinedTree(root).open(Listing.names(entry.getPath()))) {
          if (FileStatus.of(handle).type() == PathHandle.Type.REGULAR) {
            try (var file = new OpenFile(handle.path())) {
              prepare(entry, file, watch);
            }
          }
        } catch (NoSuchFileException _) {
          // A task has deleted or renamed it.
        }
      }
    }
  }

  private void prepare(RoundEntry entry, OpenFile file, Watch watch) throws IOException {
    if (!chosen.contains(entry.getId()) && isCached(file, entry.getSize())) {
      return;
    }
    chosen.add(entry.getId());
    // A clone waits for the file's dirty pages.
    file.writeOut();
    for (var end = PIECE_BYTES; clonesAhead && end <= entry.getSize(); end += PIECE_BYTES) {
      watch.tick();
      if (!file.cloneTo(early(entry), end - PIECE_BYTES, PIECE_BYTES)) {
        return;
      }
    }
  }

  private static boolean isCached(OpenFile file, long size) {
    for (var offset = 0L; offset < size; offset += size / CACHE_SAMPLES) {
      if (!file.isHole(offset, 1) && !file.isCached(offset)) {
        return false;
      }
    }
    return true;
  }

  /// Clones a file under the freeze, or returns false if the caller must read the file.
  boolean make(RoundEntry entry, OpenFile file) throws IOException {
    if (!canClone(entry) || (!choose(entry) && isCached(file, entry.getSize()))) {
      return false;
    }
    if (Files.exists(early(entry)) && Files.size(early(entry)) > entry.getSize()) {
      Files.delete(early(entry));
    }
    if (!file.cloneTo(early(entry), 0, 0)) {
      return false;
    }
    AtomicFile.rename(early(entry), clone(entry));
    return true;
  }

  boolean has(RoundEntry entry) {
    return canClone(entry) && Files.exists(clone(entry));
  }

  private Path early(RoundEntry entry) {
    return work.resolve("early-" + Long.toHexString(entry.getId()));
  }

  Path clone(RoundEntry entry) {
    return work.resolve("clone-" + Long.toHexString(entry.getId()));
  }
}
