package dev.skein.worker.runtime.log;

import dev.skein.common.file.AtomicFile;
import dev.skein.host.file.Quarantine;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;

/// A file of (offset, time) pairs: the log had grown to `offset` by `time`. The first pair is the
/// start of the kept log. Owned by one [LogStreamFile], under its lock.
final class LogTimeIndex {

  /// Above this every second pair is dropped, which makes old times coarser.
  static final int MAX_PAIRS = 32_768;

  private static final int PAIR_BYTES = 16;
  private static final long FILE_BYTES_MAX = 2L * MAX_PAIRS * PAIR_BYTES;
  private static final long NANOS = 1_000_000_000L;

  private Path file;
  private int pairs;
  private long head;
  private long end;
  private long lastNanos;

  /// Opens the file, or makes it with the log's start. Sets a damaged file aside; the log then gets
  /// new times.
  LogTimeIndex(Path file) throws IOException {
    this.file = file;
    var all = readIntact();
    if (all.length == 0) {
      reset();
      return;
    }
    pairs = all.length / 2;
    head = all[0];
    end = all[all.length - 2];
    lastNanos = all[all.length - 1];
    // A daemon that was killed while writing may have left part of a pair.
    try (var channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
      channel.truncate((long) pairs * PAIR_BYTES);
    }
  }

  /// The file's content; empty when there is no file or it is damaged.
  private long[] readIntact() throws IOException {
    if (!Files.exists(file)) {
      return new long[0];
    }
    try {
      if (!Files.isRegularFile(file) || Files.size(file) > FILE_BYTES_MAX) {
        Quarantine.move(file, "it is no file of at most " + FILE_BYTES_MAX + " bytes");
        return new long[0];
      }
      var all = read(0);
      if (all.length == 0 || isIntact(all)) {
        return all;
      }
      Quarantine.move(file, "its times and offsets do not ascend");
    } catch (IOException e) {
      Quarantine.move(file, e.toString());
    }
    return new long[0];
  }

  private static boolean isIntact(long[] all) {
    for (var i = 2; i < all.length; i += 2) {
      if (all[i] <= all[i - 2] || all[i + 1] < all[i - 1]) {
        return false;
      }
    }
    return all[0] >= 0 && all[1] == 0;
  }

  long head() {
    return head;
  }

  long end() {
    return end;
  }

  int pairs() {
    return pairs;
  }

  long bytes() {
    return (long) pairs * PAIR_BYTES;
  }

  void moveTo(Path target) throws IOException {
    file = Files.move(file, target);
  }

  /// Adds a pair. Times never go backward, even if the clock does.
  void add(long offset, Instant at) throws IOException {
    var nanos = Math.max(lastNanos, at.getEpochSecond() * NANOS + at.getNano());
    var buffer = ByteBuffer.allocate(PAIR_BYTES).putLong(offset).putLong(nanos).flip();
    try (var channel =
        FileChannel.open(file, StandardOpenOption.WRITE, StandardOpenOption.CREATE)) {
      channel.write(buffer, (long) pairs * PAIR_BYTES);
    }
    pairs++;
    end = offset;
    lastNanos = nanos;
  }

  /// Offsets and nanoseconds since 1970 in turns, from the given pair on.
  long[] read(int fromPair) throws IOException {
    try (var channel = FileChannel.open(file, StandardOpenOption.READ)) {
      var from = (long) fromPair * PAIR_BYTES;
      var count = (int) Math.max(0, (channel.size() - from) / PAIR_BYTES);
      var buffer = ByteBuffer.allocate(count * PAIR_BYTES);
      PositionedRead.fill(channel, buffer, from);
      var values = new long[count * 2];
      buffer.flip().asLongBuffer().get(values);
      return values;
    }
  }

  /// Drops the pairs before `newHead`.
  void moveHead(long newHead) throws IOException {
    var all = read(0);
    var kept = ByteBuffer.allocate(all.length * 8);
    kept.putLong(newHead).putLong(0);
    for (var i = 2; i < all.length; i += 2) {
      if (all[i] > newHead) {
        kept.putLong(all[i]).putLong(all[i + 1]);
      }
    }
    replace(kept);
    head = newHead;
  }

  /// Drops every second pair, except the first and the last.
  void thin() throws IOException {
    var all = read(0);
    var kept = ByteBuffer.allocate(all.length * 8);
    for (var i = 0; i < all.length; i += 2) {
      if (i == 0 || i % 4 == 2 || i == all.length - 2) {
        kept.putLong(all[i]).putLong(all[i + 1]);
      }
    }
    replace(kept);
  }

  /// Starts again with an empty log.
  void reset() throws IOException {
    replace(ByteBuffer.allocate(PAIR_BYTES).putLong(0).putLong(0));
    head = 0;
    end = 0;
  }

  private void replace(ByteBuffer content) throws IOException {
    var bytes = new byte[content.position()];
    content.get(0, bytes);
    pairs = bytes.length / PAIR_BYTES;
    AtomicFile.write(file, ".next", bytes);
  }
}
