package dev.skein.manager.usage;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// One manager's records, in a directory with a bounded number of files for each [Tier]. Only their
/// places are in memory. Thread-safe; all methods may wait for the disk.
public final class UsageStore implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(UsageStore.class);

  /// The free space that is left to Raft, or a tenth of a smaller disk.
  private static final long RESERVE_BYTES = 256L << 20;

  enum Room {
    ENOUGH,
    /// Less than the reserve: nothing is written.
    SCARCE,
    /// Less than a quarter of the reserve: files are deleted.
    NONE;

    static Room of(long freeBytes, long totalBytes) {
      var reserve = Math.min(RESERVE_BYTES, totalBytes / 10);
      if (freeBytes < reserve / 4) {
        return NONE;
      }
      return freeBytes < reserve ? SCARCE : ENOUGH;
    }
  }

  private final Path directory;
  private final Supplier<Room> room;
  private final Map<Tier, NavigableMap<Long, UsageFile>> tiers = new EnumMap<>(Tier.class);
  private volatile String trouble = "";
  private boolean closed;

  /// Reads and creates nothing before its first use.
  ///
  /// @param directory its parent must exist
  public UsageStore(Path directory) {
    var disk = directory.resolveSibling(".").toFile();
    this(directory, () -> Room.of(disk.getUsableSpace(), disk.getTotalSpace()));
  }

  UsageStore(Path directory, Supplier<Room> room) {
    this.directory = directory;
    this.room = room;
  }

  private NavigableMap<Long, UsageFile> files(Tier tier) {
    return tiers.computeIfAbsent(tier, this::load);
  }

  private NavigableMap<Long, UsageFile> load(Tier tier) {
    var files = new TreeMap<Long, UsageFile>();
    var pattern = Pattern.compile(prefix(tier) + "(0|[1-9][0-9]{0,15})");
    for (var name : Objects.requireNonNullElse(directory.toFile().list(), new String[0])) {
      var match = pattern.matcher(name);
      if (match.matches()) {
        var start = Long.parseLong(match.group(1));
        files.put(start, open(tier, start));
      } else if (name.equals(UsageFile.TEMPORARY)) {
        var _ = directory.resolve(name).toFile().delete();
      }
    }
    return files;
  }

  private UsageFile open(Tier tier, long start) {
    return new UsageFile(directory.resolve(prefix(tier) + start), tier, start);
  }

  private static String prefix(Tier tier) {
    return "v" + StepRecord.FORMAT + "-" + tier.step + "s-";
  }

  /// The rank of the step's record, or 0 if there is none.
  synchronized int rank(Tier tier, long start) {
    var file = files(tier).get(tier.fileAt(start));
    return file == null ? 0 : file.rank(start);
  }

  /// Reads the undamaged records that begin from `from` and before `to`, in the order of time.
  synchronized <T> List<T> read(Tier tier, long from, long to, UsageFile.Reader<T> reader)
      throws IOException {
    var found = new ArrayList<T>();
    if (from < to) {
      for (var file : files(tier).subMap(tier.fileAt(from), to).values()) {
        found.addAll(file.read(from, to, reader));
      }
    }
    return found;
  }

  /// Stores a record, unless its step is outside the window or has a record of the same or a
  /// higher rank. If it fails, [#trouble] says why.
  ///
  /// @return whether it was stored
  synchronized boolean put(byte[] bytes, long now) {
    if (!makeRoom()) {
      return false;
    }
    try {
      var record = StepRecord.checked(bytes);
      var tier = record.tier;
      if (!tier.isInWindow(record.start, now) || record.rank <= rank(tier, record.start)) {
        return false;
      }
      if (!Files.isDirectory(directory)) {
        Files.createDirectory(directory);
      }
      var file = files(tier).computeIfAbsent(tier.fileAt(record.start), at -> open(tier, at));
      evict(tier, now);
      file.append(record, bytes);
      note("");
      return true;
    } catch (IOException e) {
      note(e.toString());
      return false;
    }
  }

  /// Files are evicted by their number and not by their age, so a wrong clock costs only as much
  /// history as is recorded meanwhile.
  private void evict(Tier tier, long now) throws IOException {
    var files = files(tier);
    while (files.size() > tier.windowLength() / tier.file) {
      var farthest =
          files.keySet().stream()
              .max(
                  Comparator.comparing((Long start) -> !tier.isInWindow(start, now))
                      .thenComparingLong(start -> Math.abs(start - now)))
              .orElseThrow();
      Objects.requireNonNull(files.get(farthest)).delete();
      files.remove(farthest);
    }
  }

  /// Gives way to Raft on a disk that is nearly full. The hours stay: nothing else has five weeks.
  ///
  /// @return whether records may be written
  synchronized boolean makeRoom() {
    if (closed || room.get() == Room.ENOUGH) {
      return !closed;
    }
    try {
      for (var tier : List.of(Tier.FINE, Tier.MINUTE, Tier.TEN_MINUTES)) {
        while (!files(tier).isEmpty() && room.get() == Room.NONE) {
          files(tier).pollFirstEntry().getValue().delete();
        }
      }
      note("the disk of " + directory + " is nearly full");
    } catch (IOException e) {
      note(e.toString());
    }
    return false;
  }

  private void note(String cause) {
    if (!cause.isEmpty() && trouble.isEmpty()) {
      LOG.warn("the history of usage is not stored: {}", cause);
    }
    trouble = cause;
  }

  /// Why the last record was not stored; empty if it was.
  String trouble() {
    return trouble;
  }

  /// Nothing is written afterwards.
  @Override
  public synchronized void close() {
    closed = true;
  }
}
