package dev.skein.manager.usage;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// One file with the records of consecutive steps, in any order, and where they are. Records are
/// appended without fsync, and every read checks them. A damaged record is forgotten, so that it is
/// copied or computed again. Not thread-safe.
final class UsageFile {
  /// The file that is being rewritten.
  static final String TEMPORARY = "rewrite.tmp";

  private static final Logger LOG = LoggerFactory.getLogger(UsageFile.class);

  private record Entry(long offset, int length, int rank) {}

  /// Makes something of an undamaged record.
  @FunctionalInterface
  interface Reader<T> {
    T read(StepRecord record, StepRecord.Source source) throws IOException;
  }

  private final Path path;
  private final Tier tier;
  private final long start;

  /// By the start of the step.
  private NavigableMap<Long, Entry> entries = new TreeMap<>();

  /// Where the last whole record ends.
  private long end;

  /// The file need not exist.
  UsageFile(Path path, Tier tier, long start) {
    this.path = path;
    this.tier = tier;
    this.start = start;
    scan();
  }

  private void scan() {
    entries.clear();
    end = 0;
    try (var file = new RandomAccessFile(path.toFile(), "r")) {
      for (var size = file.length(); end < size; ) {
        var record = new StepRecord(source(file, end));
        if (record.tier != tier
            || tier.fileAt(record.start) != start
            || end + record.length() > size) {
          throw new IOException("a record is cut off or belongs to another file");
        }
        entries.put(record.start, new Entry(end, record.length(), record.rank));
        end += record.length();
      }
    } catch (IOException e) {
      if (Files.exists(path)) {
        LOG.warn("the history of usage in {} is lost from byte {}: {}", path, end, e.toString());
      }
    }
  }

  /// 0 if the file has no record of the step.
  int rank(long step) {
    var entry = entries.get(step);
    return entry == null ? 0 : entry.rank;
  }

  /// Reads the records that begin from `from` and before `to`, in the order of time.
  ///
  /// @throws IOException if the file exists but can't be opened
  <T> List<T> read(long from, long to, Reader<T> reader) throws IOException {
    var found = new ArrayList<T>();
    if (!Files.exists(path)) {
      scan();
      return found;
    }
    try (var file = new RandomAccessFile(path.toFile(), "r")) {
      for (var each = entries.subMap(from, to).entrySet().iterator(); each.hasNext(); ) {
        var entry = each.next();
        try {
          var source = source(file, entry.getValue().offset);
          var record = new StepRecord(source);
          if (record.tier != tier || record.start != entry.getKey()) {
            throw new IOException("the record is of another step");
          }
          found.add(reader.read(record, source));
        } catch (IOException e) {
          LOG.warn("a step of the history of usage in {} is lost: {}", path, e.toString());
          each.remove();
        }
      }
    }
    return found;
  }

  /// Adds a record, in place of any other of its step.
  void append(StepRecord record, byte[] bytes) throws IOException {
    if (path.toFile().length() < end) {
      scan(); // Somebody has removed the file or cut it off.
    }
    var used = entries.values().stream().mapToLong(Entry::length).sum();
    if (end - used > used / 4) {
      rewrite();
    }
    try (var file = new RandomAccessFile(path.toFile(), "rw")) {
      if (file.length() > end) {
        file.setLength(end);
      }
      file.seek(end);
      file.write(bytes);
    }
    entries.put(record.start, new Entry(end, bytes.length, record.rank));
    end += bytes.length;
  }

  /// Drops the records that are replaced or damaged.
  private void rewrite() throws IOException {
    var temporary = path.resolveSibling(TEMPORARY);
    var moved = new TreeMap<Long, Entry>();
    var length = 0L;
    try {
      try (var from = new RandomAccessFile(path.toFile(), "r");
          var to = new RandomAccessFile(temporary.toFile(), "rw")) {
        to.setLength(0);
        for (var each : entries.entrySet()) {
          var entry = each.getValue();
          to.write(source(from, entry.offset).read(0, entry.length));
          moved.put(each.getKey(), new Entry(length, entry.length, entry.rank));
          length += entry.length;
        }
        to.getFD().sync();
      }
      Files.move(temporary, path, StandardCopyOption.ATOMIC_MOVE);
    } finally {
      Files.deleteIfExists(temporary);
    }
    entries = moved;
    end = length;
  }

  void delete() throws IOException {
    Files.deleteIfExists(path);
  }

  private static StepRecord.Source source(RandomAccessFile file, long recordAt) {
    return (offset, length) -> {
      var bytes = new byte[length];
      file.seek(recordAt + offset);
      file.readFully(bytes);
      return bytes;
    };
  }
}
