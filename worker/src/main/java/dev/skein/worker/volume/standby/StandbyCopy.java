package dev.skein.worker.volume.standby;

import dev.skein.common.file.AtomicFile;
import dev.skein.common.file.DurableFile;
import dev.skein.host.file.ChecksummedFile;
import dev.skein.host.file.FileTree;
import dev.skein.proto.v1.RoundResult;
import dev.skein.proto.v1.StandbyRound;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/// A standby's directory on its node. All state is on the disk, so an instance costs nothing. Calls
/// block, and only [#round] may run beside another call for the same directory.
public final class StandbyCopy {
  private final StandbyFiles files;

  /// A round's result has these three names in turn.
  private final Path fetched;

  private final Path committed;
  private final Path applied;

  /// @param directory for this standby alone; it is made if it is missing
  public StandbyCopy(Path directory) {
    files = new StandbyFiles(directory);
    fetched = directory.resolve("round.fetched");
    committed = directory.resolve("round.committed");
    applied = directory.resolve("round");
  }

  /// Downloads a round from [RoundSender#serve], and writes it to the disk. The round counts only
  /// after [#commit]. The caller ends its stream afterwards, also after a failure.
  ///
  /// @param progress gets the number of bytes that have arrived so far
  public void fetch(
      List<String> names, FetchPlan plan, InputStream in, OutputStream out, LongConsumer progress)
      throws IOException {
    DurableFile.createDirectories(files.directory());
    // The copy has set-id programs and devices of tasks.
    Files.setAttribute(files.directory(), "unix:mode", EntryAttributes.OWNER_ONLY);
    apply();
    Files.deleteIfExists(fetched);
    // No earlier result may return after a power cut, once its logs have been overwritten.
    DurableFile.sync(files.directory());
    var latest = read(applied);
    for (var name : names) {
      if (latest.hasRound() && !Files.isDirectory(volumes().resolve(name))) {
        throw new IOException("the standby no longer has its copy of volume " + name);
      }
    }
    var records = new RecordReader(in);
    var receiver = new RoundReceiver(files, names, plan, latest, records, new RecordWriter(out));
    RoundResult.Builder result;
    try {
      result = receiver.receive(progress).toBuilder();
    } catch (IOException e) {
      deleteLogs();
      throw e;
    }
    RecordReader.require(result.getVersion() == RecordReader.VERSION, "the result is missing");
    if (result.getIndex() != latest.getIndex()) {
      syncFetchedFiles();
    }
    result
        .getRoundBuilder()
        .setNumber(latest.getRound().getNumber() + 1)
        .setSentBytes(records.bytes());
    ChecksummedFile.write(fetched, result.build().toByteArray(), true);
  }

  /// Linux keeps pages that it could not write in its cache, and reports the error only once. The
  /// next fetch would find those pages right, and the disk would never get them.
  private void syncFetchedFiles() throws IOException {
    try {
      FileTree.syncFileSystem(files.directory());
    } catch (IOException e) {
      files.erase(files.incoming());
      files.erase(files.kept());
      throw e;
    }
  }

  /// Makes the tree in [#volumes], which is on the disk, the first round. No source has an index of
  /// it.
  public void adopt() throws IOException {
    Files.setAttribute(files.directory(), "unix:mode", EntryAttributes.OWNER_ONLY);
    var result = RoundResult.newBuilder().setVersion(RecordReader.VERSION);
    result.getRoundBuilder().setNumber(1);
    ChecksummedFile.write(applied, result.build().toByteArray(), true);
  }

  /// Makes the fetched round the standby's instant. Can be repeated.
  public void commit() throws IOException {
    if (Files.exists(fetched)) {
      DurableFile.rename(fetched, committed);
    } else {
      // The daemon may have died between the rename and its sync.
      DurableFile.sync(files.directory());
    }
  }

  /// Writes the committed round into [#volumes], and to the disk. Can be repeated, and does nothing
  /// without such a round.
  public void apply() throws IOException {
    var result = read(committed);
    if (!result.hasRound()) {
      return;
    }
    // The copy must not change before the commit is on the disk.
    DurableFile.sync(files.directory());
    if (result.getIndex() != read(applied).getIndex()) {
      new RoundApplier(files).apply(result.getAnew());
      FileTree.syncFileSystem(files.directory());
    }
    files.erase(files.kept());
    DurableFile.rename(committed, applied);
    deleteLogs();
  }

  private void deleteLogs() throws IOException {
    files.erase(files.pageLog());
    files.erase(files.treeLog());
  }

  /// Returns the latest committed round, or null before the first.
  public @Nullable StandbyRound round() throws IOException {
    var result = read(committed);
    if (!result.hasRound()) {
      result = read(applied);
    }
    return result.hasRound() ? result.getRound() : null;
  }

  /// Has a directory for each volume, which can be renamed into its place after [#apply]. Each file
  /// has one more hard link until the rest of the standby's directory is deleted.
  public Path volumes() {
    return files.volumes();
  }

  /// Moves the applied copies into a directory, each in place of an empty one if there is one.
  public void moveInto(Path directory, List<String> names) throws IOException {
    for (var name : names) {
      AtomicFile.rename(volumes().resolve(name), directory.resolve(name));
    }
  }

  /// Deletes a tree of any depth, whatever the modes of its directories are.
  public static void delete(Path tree) throws IOException {
    new StandbyFiles(Objects.requireNonNull(tree.getParent())).erase(tree);
  }

  Path incoming() {
    return files.incoming();
  }

  /// Returns an empty result if the file is missing.
  private static RoundResult read(Path file) throws IOException {
    try {
      var result = RoundResult.parseFrom(ChecksummedFile.read(file));
      if (result.getVersion() != RecordReader.VERSION) {
        throw new IOException(
            "%s has version %d, which this build can't read".formatted(file, result.getVersion()));
      }
      return result;
    } catch (NoSuchFileException _) {
      return RoundResult.getDefaultInstance();
    }
  }
}
