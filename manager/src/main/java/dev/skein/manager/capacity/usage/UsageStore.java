package dev.skein.manager.capacity.usage;

import java.io.FileInputStream;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// One manager's records: for each [RetentionTier] a ring of files, each with one step. They are
/// written without fsync, and every read checks them. A damaged record counts as missing, so it is
/// copied or computed again. Thread-safe; all methods may wait for the disk.
public final class UsageStore implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(UsageStore.class);

  /// The free space that is left to Raft, or a tenth of a smaller disk.
  private static final long RESERVE_BYTES = 256L << 20;

  private static final Held NOTHING = new Held(0, 0);

  private record Slot(RetentionTier tier, long number) {}

  private record Held(long start, int rank) {}

  private final Path directory;
  private final BooleanSupplier hasRoom;

  /// The contents of the files that have been read or written.
  private final Map<Slot, Held> index = new HashMap<>();

  /// The read buffer, reused because a chart reads hundreds of files for a few rows of each.
  private byte[] buffer = new byte[0];

  private volatile String trouble = "";
  private boolean closed;

  /// @param directory its parent must exist
  public UsageStore(Path directory) {
    var disk = directory.resolveSibling(".").toFile();
    this(
        directory,
        () -> disk.getUsableSpace() >= Math.min(RESERVE_BYTES, disk.getTotalSpace() / 10));
  }

  UsageStore(Path directory, BooleanSupplier hasRoom) {
    this.directory = directory;
    this.hasRoom = hasRoom;
  }

  /// The rank of the step's record, or 0 if there is none.
  synchronized int rank(RetentionTier tier, long start) {
    var slot = new Slot(tier, tier.slot(start));
    if (!index.containsKey(slot)) {
      load(slot);
    }
    var held = index.getOrDefault(slot, NOTHING);
    return held.start == start ? held.rank : 0;
  }

  /// Lends the step's record to `reader`, and returns whether an undamaged record exists.
  synchronized boolean read(RetentionTier tier, long start, Consumer<UsageRecord> reader) {
    var record = rank(tier, start) == 0 ? null : load(new Slot(tier, tier.slot(start)));
    if (record == null || record.start() != start) {
      return false;
    }
    reader.accept(record);
    return true;
  }

  private @Nullable UsageRecord load(Slot slot) {
    index.put(slot, NOTHING);
    var file = path(slot).toFile();
    var length = (int) Math.min(file.length(), UsageRecord.BYTES_MAX + 1);
    if (length == 0) {
      return null;
    }
    buffer = buffer.length < length ? new byte[length] : buffer;
    try (var in = new FileInputStream(file)) {
      var record = UsageRecord.parse(buffer, in.readNBytes(buffer, 0, length));
      if (record.tier() != slot.tier) {
        throw new IOException("it has steps of another length");
      }
      index.put(slot, new Held(record.start(), record.rank()));
      return record;
    } catch (IOException e) {
      LOG.warn("ignoring {} of the history of usage: {}", file, e.getMessage());
      return null;
    }
  }

  /// Stores a record, unless its step has one of the same or a higher rank, and returns whether it
  /// did. If storing fails, [#trouble] says why.
  synchronized boolean put(byte[] bytes) {
    try {
      var record = UsageRecord.parse(bytes, bytes.length);
      if (closed || record.rank() <= rank(record.tier(), record.start())) {
        return false;
      }
      if (!hasRoom()) {
        throw new IOException("the disk of " + directory + " is nearly full");
      }
      if (!Files.isDirectory(directory)) {
        Files.createDirectory(directory);
      }
      var slot = new Slot(record.tier(), record.tier().slot(record.start()));
      index.put(slot, NOTHING);
      Files.deleteIfExists(path(slot));
      Files.write(path(slot), bytes);
      index.put(slot, new Held(record.start(), record.rank()));
      trouble = "";
      return true;
    } catch (IOException e) {
      var cause = e instanceof FileSystemException ? e.toString() : "" + e.getMessage();
      if (trouble.isEmpty()) {
        LOG.warn("the history of usage is not stored: {}", cause);
      }
      trouble = cause;
      return false;
    }
  }

  private Path path(Slot slot) {
    return directory.resolve(slot.tier.step + "s-" + slot.number);
  }

  boolean hasRoom() {
    return hasRoom.getAsBoolean();
  }

  /// Returns why the last record was not stored, or an empty string if it was.
  String trouble() {
    return trouble;
  }

  /// Closes the store. Nothing is written afterwards.
  @Override
  public synchronized void close() {
    closed = true;
  }
}
