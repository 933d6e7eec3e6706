package dev.skein.manager.capacity.usage;

import java.io.FileInputStream;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.EnumMap;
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

  private record Held(long start, int rank) {}

  private final Path directory;
  private final BooleanSupplier hasRoom;

  /// The contents of each tier's files by their slots; null for those not read or written yet.
  private final Map<RetentionTier, @Nullable Held[]> index = new EnumMap<>(RetentionTier.class);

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
    var ring = ring(tier);
    var slot = tier.slot(start);
    if (ring[slot] == null) {
      load(tier, slot);
    }
    var held = ring[slot];
    return held != null && held.start == start ? held.rank : 0;
  }

  private @Nullable Held[] ring(RetentionTier tier) {
    return index.computeIfAbsent(tier, each -> new Held[each.slots()]);
  }

  /// Lends the step's record to `reader`, and returns whether an undamaged record exists.
  synchronized boolean read(RetentionTier tier, long start, Consumer<UsageRecord> reader) {
    var record = rank(tier, start) == 0 ? null : load(tier, tier.slot(start));
    if (record == null || record.start() != start) {
      return false;
    }
    reader.accept(record);
    return true;
  }

  private @Nullable UsageRecord load(RetentionTier tier, int slot) {
    ring(tier)[slot] = NOTHING;
    var file = path(tier, slot).toFile();
    var length = (int) Math.min(file.length(), UsageRecord.BYTES_MAX + 1);
    if (length == 0) {
      return null;
    }
    buffer = buffer.length < length ? new byte[length] : buffer;
    try (var in = new FileInputStream(file)) {
      var record = UsageRecord.parse(buffer, in.readNBytes(buffer, 0, length));
      if (record.tier() != tier) {
        throw new IOException("it has steps of another length");
      }
      ring(tier)[slot] = new Held(record.start(), record.rank());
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
      var tier = record.tier();
      var slot = tier.slot(record.start());
      ring(tier)[slot] = NOTHING;
      Files.deleteIfExists(path(tier, slot));
      Files.write(path(tier, slot), bytes);
      ring(tier)[slot] = new Held(record.start(), record.rank());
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

  private Path path(RetentionTier tier, int slot) {
    return directory.resolve(tier.step + "s-" + slot);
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
