package dev.skein.worker.volume.standby;

import dev.skein.common.file.AtomicFile;
import dev.skein.host.file.DiskCaches;
import dev.skein.host.file.DiskSpace;
import dev.skein.host.file.FileStatus;
import dev.skein.host.file.OpenFile;
import dev.skein.host.file.PathHandle;
import dev.skein.proto.v1.RoundCode;
import dev.skein.worker.volume.Watch;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/// The passes with which one round sends the contents of files. Each pass leaves a [#listing]. For
/// one thread.
final class RoundPasses {
  /// The pages of a file are not clean unless they are written out, so a pass that has no time for
  /// that settles nothing.
  private static final long NOTHING_SETTLES = Long.MIN_VALUE;

  private final VolumeScanner scanner;
  private final PageComparer comparer;
  private final Path work;
  private final RecordWriter out;
  private final FileStore disk;
  private final long floor;
  private final FileClones clones;
  private final List<Path> earlier;
  private List<Path> listing;

  /// @param listing that of the target's latest round
  /// @param work an empty directory
  RoundPasses(
      FileClones clones,
      VolumeScanner scanner,
      PageComparer comparer,
      List<Path> listing,
      Path work,
      RecordWriter out)
      throws IOException {
    this.clones = clones;
    this.scanner = scanner;
    this.comparer = comparer;
    this.listing = listing;
    earlier = listing;
    this.work = work;
    this.out = out;
    disk = Files.getFileStore(work);
    // The spool lasts only for the round, and a disk that is filling needs its standby most.
    var reserve = DiskSpace.reserve(disk);
    floor = comparer.sendsClones() ? reserve : Math.min(reserve, disk.getUsableSpace() / 2 + 1);
  }

  List<Path> listing() {
    return listing;
  }

  /// The layer that the latest pass has put on the target's listing.
  Path changes() {
    return work.resolve("listing");
  }

  /// Sends what has changed, while the tasks run.
  ///
  /// @param settling the age at which a ctime is settled
  void live(Duration settling, InstantSource clock, Watch watch) throws IOException {
    clones.reset();
    scan(
        scanner.hasTrustedTimes() ? settledBefore(settling, clock) : () -> NOTHING_SETTLES,
        watch,
        (entry, handle, isKnown) -> {
          var isSettled = entry.getUnsettled() == 0;
          var willBeCloned = !isSettled && clones.expect(entry);
          if ((willBeCloned && (isKnown || comparer.sendsClones())) || comparer.isSent(entry)) {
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

  /// Takes the time from the clock that gives files their ctimes. If the wall clock is set back
  /// during the pass, the limit follows, because fresh changes would otherwise look old.
  private LongSupplier settledBefore(Duration settling, InstantSource clock) throws IOException {
    var began = clock.instant();
    try (var file = PathHandle.open(Files.createTempFile(work, "now", ""))) {
      var limit = FileStatus.of(file).ctimeNanos() - settling.toNanos();
      return () -> limit + Math.min(0, Duration.between(began, clock.instant()).toNanos());
    }
  }

  /// Puts what has changed into the spool, while the tasks are frozen.
  ///
  /// @param busy the only entries to visit; null for all. With some, [#prove] must follow
  void frozen(@Nullable BusyEntries busy, Watch freeze) throws IOException {
    var watch = withRoom(freeze);
    Files.deleteIfExists(work.resolve("spool"));
    try (var spool = new RecordWriter(openSpool())) {
      VolumeScanner.Contents spooling =
          (entry, handle, _) -> {
            if (comparer.isSent(entry) || clones.has(entry)) {
              return;
            }
            try (var file = new OpenFile(handle.path())) {
              if (clones.make(entry, file)) {
                spool.write(entry);
                watch.tick();
              } else {
                comparer.compare(entry, file, spool, true, watch);
              }
            }
          };
      if (busy == null) {
        scan(() -> NOTHING_SETTLES, watch, spooling);
      } else {
        busy.visit(spooling, watch);
      }
      spool.end();
    }
    if (busy == null) {
      requireUnchanged(watch);
    } else if (!busy.areUnchanged(watch)) {
      throw changedMeanwhile();
    }
  }

  /// Checks the disk space before each write, because the comparer's helper threads call no watch.
  private OutputStream openSpool() throws IOException {
    return new FilterOutputStream(Files.newOutputStream(work.resolve("spool"))) {
      @Override
      public void write(byte[] bytes, int offset, int length) throws IOException {
        requireRoom();
        this.out.write(bytes, offset, length);
      }
    };
  }

  /// Returns whether a freeze of the busy entries alone has found all changes. If so, the listing
  /// is that of its instant.
  boolean prove(BusyEntries busy, Watch watch) throws IOException {
    try (var next = new ListingWriter(earlier, work.resolve("next"))) {
      if (!busy.prove(next, watch)) {
        Files.delete(work.resolve("next"));
        return false;
      }
    }
    AtomicFile.rename(work.resolve("next"), changes());
    return true;
  }

  /// Sends the spool, after the thaw.
  void sendSpool(Watch watch) throws IOException {
    try (var spool = new RecordReader(work.resolve("spool"))) {
      for (var record = spool.next(); !record.hasEnd(); record = spool.next()) {
        if (record.hasEntry()) {
          try (var file = new OpenFile(clones.clone(record.getEntry()))) {
            Files.delete(clones.clone(record.getEntry()));
            comparer.compare(record.getEntry(), file, out, false, withRoom(watch));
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
        () -> NOTHING_SETTLES,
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

  private void scan(LongSupplier settledBefore, Watch watch, VolumeScanner.Contents contents)
      throws IOException {
    try (var next = new ListingWriter(earlier, work.resolve("next"))) {
      scanner.scan(listing, next, settledBefore, contents, watch);
      var _ = next.end();
    }
    AtomicFile.rename(work.resolve("next"), changes());
    listing = ListingWriter.stacked(earlier, changes());
  }

  /// Asynchronous writes may land after a freeze, and the host's own processes are not frozen.
  private void requireUnchanged(Watch watch) throws IOException {
    if (!scanner.matches(listing, false, watch)) {
      throw changedMeanwhile();
    }
  }

  private static IOException changedMeanwhile() {
    return new IOException(
        "files of the volume changed while its tasks were frozen or stopped: stop what else writes"
            + " to its directory, such as a program of the machine or a bind mount");
  }

  /// The tasks' writes need new blocks while clones keep the old ones.
  Watch withRoom(Watch watch) {
    return () -> {
      watch.tick();
      requireRoom();
    };
  }

  void requireRoom() throws IOException {
    if (disk.getUsableSpace() < floor && DiskCaches.makeRoom(work, floor) < floor) {
      throw new RoundFailure(
          RoundCode.ROUND_CODE_OWNER_FULL,
          "the owner's disk has no room for the changes of a round");
    }
  }
}
