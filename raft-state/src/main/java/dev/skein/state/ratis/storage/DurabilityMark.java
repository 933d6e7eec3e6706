package dev.skein.state.ratis.storage;

import dev.skein.common.file.DurableFile;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Records, beside a member's directory, the last entry, configuration and vote known to be stored
/// in it. The next start then detects files that were removed, emptied or replaced by older copies.
///
/// The mark is one small record, overwritten in place in the background without fsync; it outlives
/// the process. After a power cut it may be older than the log, but never newer, because it only
/// covers data already on disk. Thread-safe.
public final class DurabilityMark implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(DurabilityMark.class);
  private static final long CLOSE_WAIT_MS = 100;
  private static final int CLOSE_WAITS_MAX = 10;
  private static final int BYTES = 3 * Long.BYTES + 1 + Integer.BYTES;

  /// @param entry the last committed entry that this member has stored, -1 if none
  /// @param configuration the last of those with a configuration, -1 if none
  /// @param ballot the last vote that another member heard of
  record Values(long entry, long configuration, StoredVote ballot) {
    static final Values NONE = new Values(-1, -1, StoredVote.NONE);
  }

  private final RandomAccessFile file;
  private final Consumer<IOException> failure;
  private Values values;
  private Values written;
  private boolean writing;
  private boolean closed;

  private DurabilityMark(RandomAccessFile file, Values values, Consumer<IOException> failure) {
    this.file = file;
    this.values = values;
    this.written = values;
    this.failure = failure;
  }

  /// Reads a stopped member's mark. A damaged mark counts as none: other checks remain.
  static Values read(Path file) throws IOException {
    if (!Files.exists(file)) {
      return Values.NONE;
    }
    Values found = decode(Files.readAllBytes(file));
    if (found == null) {
      LOG.warn("{} is damaged and made anew; check the disk", file);
      return Values.NONE;
    }
    return found;
  }

  /// Whether the mark exists and is undamaged, as it is after any power cut.
  static boolean isIntact(Path file) throws IOException {
    return Files.exists(file) && decode(Files.readAllBytes(file)) != null;
  }

  /// Opens the mark with its previous values.
  ///
  /// @param failure called when the disk fails
  public static DurabilityMark open(Path file, Consumer<IOException> failure) throws IOException {
    Values before = read(file);
    DurableFile.write(file, encode(before));
    return new DurabilityMark(new RandomAccessFile(file.toFile(), "rw"), before, failure);
  }

  public void entry(long index) {
    change(now -> new Values(Math.max(index, now.entry), now.configuration, now.ballot));
  }

  public void configuration(long index) {
    change(now -> new Values(now.entry, Math.max(index, now.configuration), now.ballot));
  }

  void ballot(StoredVote ballot) {
    change(now ->
        new Values(
            now.entry, now.configuration, now.ballot.isBefore(ballot) ? ballot : now.ballot));
  }

  /// Writes in the background: callers must not wait for the disk, which may hang.
  private synchronized void change(UnaryOperator<Values> change) {
    values = change.apply(values);
    if (!writing && !closed && !values.equals(written)) {
      writing = true;
      Thread.ofVirtual().name("raft-mark").start(this::write);
    }
  }

  private void write() {
    for (Values next = next(); next != null; next = next()) {
      try {
        file.seek(0);
        file.write(encode(next));
      } catch (IOException e) {
        failure.accept(e);
      }
    }
  }

  private synchronized @Nullable Values next() {
    if (values.equals(written)) {
      writing = false;
      notifyAll();
      if (closed) {
        closeFile();
      }
      return null;
    }
    written = values;
    return written;
  }

  private static byte[] encode(Values values) {
    ByteBuffer out = ByteBuffer.allocate(BYTES);
    out.putLong(values.entry).putLong(values.configuration).putLong(values.ballot.term());
    out.put((byte) (values.ballot.voted() ? 1 : 0));
    return out.putInt(checksum(out.array())).array();
  }

  private static @Nullable Values decode(byte[] bytes) {
    if (bytes.length != BYTES) {
      return null;
    }
    ByteBuffer in = ByteBuffer.wrap(bytes);
    Values found =
        new Values(in.getLong(), in.getLong(), new StoredVote(in.getLong(), in.get() != 0));
    return in.getInt() == checksum(bytes) ? found : null;
  }

  private static int checksum(byte[] bytes) {
    CRC32C crc = new CRC32C();
    crc.update(bytes, 0, BYTES - Integer.BYTES);
    return (int) crc.getValue();
  }

  /// Waits up to 1 s for a write in progress. A slower one goes on, and closes the file itself.
  @Override
  public synchronized void close() {
    closed = true;
    try {
      for (int waits = 0; writing && waits < CLOSE_WAITS_MAX; waits++) {
        wait(CLOSE_WAIT_MS);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    if (!writing) {
      closeFile();
    }
  }

  private void closeFile() {
    try {
      file.close();
    } catch (IOException e) {
      LOG.warn("what this manager has stored could not be noted", e);
    }
  }
}
