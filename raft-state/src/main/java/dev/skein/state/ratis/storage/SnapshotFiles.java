package dev.skein.state.ratis.storage;

import dev.skein.common.file.DurableFile;
import dev.skein.state.ReplicatedStateMachine;
import dev.skein.state.StateSnapshot;
import dev.skein.state.ratis.RaftStorageException;
import dev.skein.state.seal.SealException;
import dev.skein.state.seal.SealedInputStream;
import dev.skein.state.seal.SealedOutputStream;
import dev.skein.state.seal.Sealer;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.regex.Matcher;
import java.util.stream.Stream;
import org.apache.ratis.io.MD5Hash;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.storage.FileInfo;
import org.apache.ratis.statemachine.SnapshotRetentionPolicy;
import org.apache.ratis.statemachine.impl.SimpleStateMachineStorage;
import org.apache.ratis.statemachine.impl.SingleFileSnapshotInfo;
import org.apache.ratis.util.MD5FileUtil;
import org.apache.ratis.util.function.CheckedConsumer;
import org.jspecify.annotations.Nullable;

/// The sealed snapshot files of a member, `snapshot.TERM_INDEX`. Ratis sends them to lagging
/// members, and determines their place and digest files.
public final class SnapshotFiles extends SimpleStateMachineStorage {
  private static final SnapshotRetentionPolicy KEEP_TWO =
      new SnapshotRetentionPolicy() {
        @Override
        public int getNumSnapshotsRetained() {
          return 2;
        }
      };

  private final Sealer sealer;

  /// Whether the directory is known to hold no snapshot.
  private volatile boolean empty;

  public SnapshotFiles(Sealer sealer) {
    this.sealer = sealer;
  }

  /// Ratis asks for every entry, and would list the directory each time until there is a snapshot.
  @Override
  public @Nullable SingleFileSnapshotInfo getLatestSnapshot() {
    return empty ? null : super.getLatestSnapshot();
  }

  /// Must be called before a snapshot appears in the directory.
  public void expectSnapshot() {
    empty = false;
  }

  /// The latest snapshot in a directory, by the files' names.
  ///
  /// @return `(0, -1)` if there is none
  public static TermIndex latest(Path directory) throws IOException {
    if (!Files.isDirectory(directory)) {
      return TermIndex.INITIAL_VALUE;
    }
    try (Stream<Path> files = Files.list(directory)) {
      return files
          .map(file -> SNAPSHOT_REGEX.matcher(String.valueOf(file.getFileName())))
          .filter(Matcher::matches)
          .map(name ->
              TermIndex.valueOf(Long.parseLong(name.group(1)), Long.parseLong(name.group(2))))
          .max(Comparator.comparingLong(TermIndex::getIndex))
          .orElse(TermIndex.INITIAL_VALUE);
    }
  }

  /// Writes a snapshot durably: sealed, synced, its digest first, then the rename that makes it
  /// count. Fails harmlessly when a snapshot from the leader replaced the directory meanwhile.
  public void write(TermIndex at, StateSnapshot snapshot) throws IOException {
    expectSnapshot();
    Path target = getSnapshotFile(at.getTerm(), at.getIndex()).toPath();
    MD5Hash digest = store(target, snapshot, sealer);
    updateLatestSnapshot(
        new SingleFileSnapshotInfo(new FileInfo(target, digest), at.getTerm(), at.getIndex()));
    cleanupOldSnapshots(KEEP_TWO);
  }

  /// Writes one snapshot's file and digest.
  static MD5Hash store(Path target, StateSnapshot snapshot, Sealer sealer) throws IOException {
    Path temporary = target.resolveSibling(target.getFileName() + ".tmp");
    try {
      try (FileOutputStream file = new FileOutputStream(temporary.toFile())) {
        OutputStream unclosed =
            new BufferedOutputStream(file, 128 * 1024) {
              @Override
              public void close() throws IOException {
                flush();
                file.getFD().sync();
              }
            };
        try (OutputStream sealed = new SealedOutputStream(unclosed, sealer, Sealer.Kind.SNAPSHOT)) {
          snapshot.writeTo(sealed);
        }
      }
      MD5Hash digest = MD5FileUtil.computeMd5ForFile(temporary.toFile());
      MD5FileUtil.saveMD5File(target.toFile(), digest);
      DurableFile.rename(temporary, target);
      return digest;
    } catch (IOException | RuntimeException | Error e) {
      // Drop the partial snapshot; the one before it stays.
      Files.deleteIfExists(temporary);
      throw e;
    }
  }

  /// Loads the latest snapshot into the machine.
  ///
  /// @return the restored term and index, null if there is no snapshot
  /// @throws RaftStorageException naming a file that is damaged, incomplete or of a newer format
  public @Nullable TermIndex restore(ReplicatedStateMachine machine) throws IOException {
    SingleFileSnapshotInfo latest = loadLatestSnapshot();
    if (latest == null) {
      empty = true;
      return null;
    }
    load(latest.getFile().getPath(), latest.getIndex(), machine, sealer);
    return latest.getTermIndex();
  }

  /// Loads one snapshot into a machine.
  ///
  /// @throws RaftStorageException if the file is damaged, incomplete or of a newer format
  static void load(Path file, long index, ReplicatedStateMachine machine, Sealer sealer)
      throws IOException {
    read(file, sealer, in -> machine.restore(index, in));
  }

  /// Decrypts the latest snapshot in a directory, if there is one, without loading it.
  ///
  /// @throws RaftStorageException if the file is damaged or incomplete
  static void verifyLatest(Path directory, Sealer sealer) throws IOException {
    TermIndex latest = latest(directory);
    if (latest.getIndex() >= 0) {
      Path file = directory.resolve(getSnapshotFileName(latest.getTerm(), latest.getIndex()));
      read(file, sealer, in -> in.transferTo(OutputStream.nullOutputStream()));
    }
  }

  private static void read(
      Path file, Sealer sealer, CheckedConsumer<InputStream, IOException> reader)
      throws IOException {
    try (InputStream raw = new BufferedInputStream(Files.newInputStream(file), 128 * 1024);
        InputStream in = new SealedInputStream(raw, sealer, Sealer.Kind.SNAPSHOT)) {
      reader.accept(in);
      // Only the final chunk proves that nothing was cut off.
      if (in.read() >= 0) {
        throw new RaftStorageException(file, "holds more than the state it should", null);
      }
    } catch (SealException | NoSuchFileException e) {
      throw new RaftStorageException(file, "cannot be read: " + e.getMessage(), e);
    }
  }
}
