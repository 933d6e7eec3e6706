package dev.skein.state.ratis;

import dev.skein.common.file.DurableFile;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.apache.ratis.util.FileUtils;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Moves the leader's snapshot into a member's directory so that a crash does no harm.
///
/// Ratis writes the snapshot under `tmp/`, renames `sm/` to `sm.tmp` and a date, renames the new
/// files to `sm/`, and deletes the old directory. It fsyncs none of this, and does not resume it at
/// the next start. So the files become durable before the renames, the renames become durable
/// before the leader is told, and a start completes or undoes an interrupted takeover. An fsynced
/// log entry must never exist without the renames before it; that relies on the file system: ext4
/// and XFS keep the order of such changes.
final class SnapshotInstaller {
  private static final Logger LOG = LoggerFactory.getLogger(SnapshotInstaller.class);

  private final Path group;
  private final Path current;
  private final Path received;
  private final AtomicLong receipts = new AtomicLong();

  /// @param group Ratis' directory of the group
  SnapshotInstaller(Path group) {
    this.group = group;
    this.current = group.resolve("current");
    this.received = group.resolve("tmp");
  }

  /// Makes the received files durable, before anything refers to them.
  void syncReceived() throws IOException {
    if (!Files.isDirectory(received)) {
      return;
    }
    try (Stream<Path> all = Files.walk(received)) {
      for (Path each : all.toList()) {
        DurableFile.sync(each);
      }
    } catch (UncheckedIOException e) {
      throw e.getCause();
    }
  }

  /// Makes the renames durable before the receipt is sent: first the snapshot directory, then the
  /// purged log and the received configuration, which rely on it.
  void syncReceipt() throws IOException {
    DurableFile.sync(group);
    DurableFile.sync(current);
    receipts.incrementAndGet();
  }

  /// Returns the number of receipts that were made durable.
  long receipts() {
    return receipts.get();
  }

  /// Cleans up a takeover that a crash interrupted. Call it before anything reads a stopped
  /// member's directory.
  ///
  /// @throws IOException if the disk fails
  static void recover(RaftDirectory directory) throws IOException {
    Path group = directory.group();
    if (!Files.isDirectory(group)) {
      return;
    }
    Path snapshots = directory.snapshots();
    List<Path> former;
    try (Stream<Path> all = Files.list(group)) {
      String prefix = snapshots.getFileName() + ".tmp";
      former = all.filter(f -> f.getFileName().toString().startsWith(prefix)).toList();
    }
    if (!Files.exists(snapshots)) {
      if (former.isEmpty()) {
        return; // No snapshots, or only remains in tmp/: keep those.
      }
      // The crash came between the two renames: the log still belongs to the old snapshots.
      // Directory names hold clock times, so compare the log indexes of the files inside.
      Path latest = former.getFirst();
      for (Path each : former) {
        long index = SnapshotFiles.latest(each).getIndex();
        latest = index > SnapshotFiles.latest(latest).getIndex() ? each : latest;
      }
      LOG.warn("a takeover of the leader's snapshot was interrupted; {} is put back", latest);
      DurableFile.rename(latest, snapshots);
    }
    for (Path left : former) {
      FileUtils.deleteFully(left);
    }
    FileUtils.deleteFully(group.resolve("tmp"));
  }
}
