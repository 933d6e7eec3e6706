package dev.skein.worker.volume.standby;

import dev.skein.host.archive.ConfinedTree;
import dev.skein.host.file.DiskSpace;
import dev.skein.host.file.FileStatus;
import dev.skein.host.file.OpenFile;
import dev.skein.host.file.PathHandle;
import dev.skein.model.AtomicFile;
import dev.skein.proto.v1.RoundEntry;
import dev.skein.worker.volume.standby.RoundSender.Watch;
import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/// The passes with which one round sends the contents of files. Each pass leaves a [#listing]. For
/// one thread.
final class RoundPasses {
  /// Reading a smaller file is quicker than writing it out and cloning it.
  private static final long CLONED_BYTES_MIN = 1 << 20;

  /// Further busy files are written out only when they are cloned.
  private static final int BUSY_FILES_MAX = 10_000;

  /// The pages of a file are not clean unless they are written out, so a pass that has no time for
  /// that settles nothing.
  private static final long NOTHING_SETTLES = Long.MIN_VALUE;

  private final Path volumes;
  private final VolumeScanner scanner;
  private final PageComparer comparer;
  private final Path work;
  private final RecordWriter out;
  private final FileStore disk;
  private final boolean hasReflinks;
  private final List<String> busy = new ArrayList<>();
  private Path listing;

  /// @param listing that of the target's latest round
  /// @param work an empty directory
  RoundPasses(
      Path volumes,
      VolumeScanner scanner,
      PageComparer comparer,
      Path listing,
      Path work,
      RecordWriter out)
      throws IOException {
    this.volumes = volumes;
    this.scanner = scanner;
    this.comparer = comparer;
    this.listing = listing;
    this.work = work;
    this.out = out;
    disk = Files.getFileStore(work);
    try (var probe = new OpenFile(Files.createFile(work.resolve("probe")))) {
      hasReflinks = probe.cloneTo(work.resolve("clone"));
    }
  }

  Path listing() {
    return listing;
  }

  /// Sends what has changed, while the tasks run.
  ///
  /// @param settling the age at which a ctime is settled
  void live(Duration settling, Watch watch) throws IOException {
    var settledBefore = scanner.hasTrustedTimes() ? now() - settling.toNanos() : NOTHING_SETTLES;
    busy.clear();
    scan(
        settledBefore,
        watch,
        (entry, handle, isKnown) -> {
          var isSettled = entry.getUnsettled() == 0;
          var willBeCloned = !isSettled && isCloned(entry);
          if (willBeCloned && busy.size() < BUSY_FILES_MAX) {
            busy.add(entry.getPath());
          }
          if ((willBeCloned && isKnown) || comparer.isSent(entry)) {
            return;
          }
          try (var file = new OpenFile(handle.path())) {
            if (isSettled) {
              // From now on, a write through a shared mapping alters the ctime.
              file.writeOut();
            }
            comparer.compare(entry, file, out, false, watch);
          }
        });
  }

  /// Returns the time by the clock that gives files their ctimes.
  private long now() throws IOException {
    try (var file = PathHandle.open(Files.createTempFile(work, "now", ""))) {
      return FileStatus.of(file).ctimeNanos();
    }
  }

  private boolean isCloned(RoundEntry entry) {
    return hasReflinks && entry.getSize() >= CLONED_BYTES_MIN;
  }

  /// Writes out the files that the freeze will clone, because a clone waits for their dirty pages.
  void writeOutBusyFiles() throws IOException {
    try (var root = PathHandle.openRaw(volumes)) {
      for (var path : busy) {
        try (var handle = new ConfinedTree(root).open(Listing.names(path))) {
          if (FileStatus.of(handle).type() == PathHandle.Type.REGULAR) {
            try (var file = new OpenFile(handle.path())) {
              file.writeOut();
            }
          }
        } catch (NoSuchFileException _) {
          // A task has deleted or renamed it.
        }
      }
    }
  }

  /// Puts what has changed into the spool, while the tasks are frozen.
  void frozen(Watch freeze) throws IOException {
    Watch watch =
        () -> {
          freeze.tick();
          requireRoom();
        };
    try (var spool = new RecordWriter(work.resolve("spool"))) {
      scan(
          NOTHING_SETTLES,
          watch,
          (entry, handle, _) -> {
            if (comparer.isSent(entry) || (isCloned(entry) && Files.exists(clone(entry)))) {
              return;
            }
            try (var file = new OpenFile(handle.path())) {
              if (isCloned(entry) && file.cloneTo(clone(entry))) {
                spool.write(entry);
                watch.tick();
              } else {
                comparer.compare(entry, file, spool, true, watch);
              }
            }
          });
      spool.end();
    }
    requireUnchanged(watch);
  }

  private Path clone(RoundEntry entry) {
    return work.resolve("clone-" + Long.toHexString(entry.getId()));
  }

  /// Sends the spool, after the thaw.
  void sendSpool(Watch watch) throws IOException {
    // The tasks' writes need new blocks while the clones keep the old ones.
    Watch cloneWatch =
        () -> {
          watch.tick();
          requireRoom();
        };
    try (var spool = new RecordReader(work.resolve("spool"))) {
      for (var record = spool.next(); !record.hasEnd(); record = spool.next()) {
        if (record.hasEntry()) {
          try (var file = new OpenFile(clone(record.getEntry()))) {
            Files.delete(clone(record.getEntry()));
            comparer.compare(record.getEntry(), file, out, false, cloneWatch);
          }
        } else {
          out.write(record, spool.payload());
        }
      }
    }
  }

  /// Sends what has changed in volumes that nothing writes to.
  void sealed(Watch watch) throws IOException {
    scan(
        NOTHING_SETTLES,
        watch,
        (entry, handle, _) -> {
          if (!comparer.isSent(entry)) {
            try (var file = new OpenFile(handle.path())) {
              comparer.compare(entry, file, out, true, watch);
            }
          }
        });
    requireUnchanged(watch);
  }

  private void scan(long settledBefore, Watch watch, VolumeScanner.Contents contents)
      throws IOException {
    scanner.scan(listing, work.resolve("next"), settledBefore, contents, watch);
    listing = work.resolve("listing");
    AtomicFile.rename(work.resolve("next"), listing);
  }

  /// Asynchronous writes may land after a freeze, and the host's own processes are not frozen.
  private void requireUnchanged(Watch watch) throws IOException {
    if (!scanner.matches(listing, false, watch)) {
      throw new IOException("files of the volume changed while its tasks were frozen or stopped");
    }
  }

  void requireRoom() throws IOException {
    if (!DiskSpace.keepsReserve(disk, 0)) {
      throw new IOException(RoundSender.NO_ROOM);
    }
  }
}
