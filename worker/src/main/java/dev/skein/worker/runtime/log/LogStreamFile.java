package dev.skein.worker.runtime.log;

import dev.skein.host.file.HolePuncher;
import dev.skein.host.libc.SystemCallException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The file of one of a task's streams, with the times at which its parts arrived.
///
/// The task writes the file itself, so its output neither blocks nor gets lost without a daemon.
/// Lines have no timestamps; instead the daemon regularly records the file's length
/// ([LogTimeIndex]). A line's time is that of the first record that covers its end: never early,
/// and at most [LogRotator#NOTE_PERIOD] late while the daemon runs. Output from a time without a
/// daemon gets the file's modification time.
///
/// When the file exceeds the policy's limit, its head is returned to the file system as a hole.
/// Unlike copying and truncating, this loses no new lines, copies nothing and keeps all offsets
/// valid. Without support for holes, or near the file system's size limit, the file is truncated to
/// nothing, which loses the log's past.
///
/// Thread-safe by its own lock.
final class LogStreamFile {

  private static final Logger LOG = LoggerFactory.getLogger(LogStreamFile.class);

  /// Half of ext4's limit with blocks of 4 KiB.
  private static final long MAX_LOGICAL_BYTES = 1L << 43;

  private static final int SCAN_BYTES = LogEntry.PART_BYTES_MAX;

  /// Readers' positions, each with how far it may be behind before the log drops it all the same.
  private final Map<AtomicLong, Long> held = new ConcurrentHashMap<>();

  /// Whether the log is over its limit for a reader's sake.
  private boolean heldBack;

  private volatile Path file;
  private final LogPolicy policy;
  private final LogTimeIndex index;
  private int truncations;
  private int rewrites;
  private Instant observedAt = Instant.EPOCH;

  LogStreamFile(Path file, Path indexFile, LogPolicy policy) throws IOException {
    this.file = file;
    this.policy = policy;
    index = new LogTimeIndex(indexFile);
  }

  Path file() {
    return file;
  }

  /// Null if the file is gone.
  synchronized @Nullable FileChannel openToRead() throws IOException {
    return Files.isRegularFile(file) ? FileChannel.open(file, StandardOpenOption.READ) : null;
  }

  /// Renames the file and its index. Readers go on.
  synchronized void moveTo(Path target, Path indexFile) throws IOException {
    file = Files.move(file, target);
    index.moveTo(indexFile);
  }

  /// The length of the dated output, including what was dropped.
  synchronized long end() {
    return index.end();
  }

  synchronized long diskBytes() {
    return index.end() - index.head() + index.bytes();
  }

  /// When the kept part began and ceased to grow; empty if nothing is kept.
  synchronized List<Instant> span() throws IOException {
    var times = new LogTimeCache(index.read(0));
    return times.pairs() < 2
        ? List.of()
        : List.of(times.at(index.head() + 1), times.at(index.end()));
  }

  /// Keeps the log from the returned position on, which the caller advances.
  ///
  /// @param bytesMax how far the position may be behind the end
  synchronized AtomicLong hold(long from, long bytesMax) {
    var position = new AtomicLong(Math.max(from, index.head()));
    held.put(position, bytesMax);
    return position;
  }

  /// False once the log has dropped something after the position.
  synchronized boolean isHeld(AtomicLong position) {
    return held.containsKey(position);
  }

  /// Never waits for the disk.
  void release(AtomicLong position) {
    held.remove(position);
  }

  /// Drops what was kept beyond the limit, as far as its readers have moved on.
  synchronized void trim() throws IOException {
    if (heldBack && index.end() - index.head() > policy.keptBytes()) {
      drop(index.end());
    }
  }

  /// Records new output; true if there was any.
  synchronized boolean observe(InstantSource clock) throws IOException {
    var size = size();
    // Read after the size: otherwise a line written in between would be dated too early.
    observedAt = clock.instant();
    return note(size, observedAt);
  }

  /// Records output from a time without a daemon.
  synchronized void observeUnseen() throws IOException {
    if (Files.isRegularFile(file)) {
      var size = size();
      note(size, Files.getLastModifiedTime(file).toInstant());
    }
  }

  private long size() throws IOException {
    return Files.isRegularFile(file) ? Files.size(file) : 0;
  }

  private boolean note(long size, Instant at) throws IOException {
    if (size < index.end()) {
      // Another program truncated the file.
      index.reset();
      truncations++;
      rewrites++;
    }
    if (size <= index.end()) {
      return false;
    }
    index.add(size, at);
    if (size - index.head() > policy.maxBytes() || size > MAX_LOGICAL_BYTES) {
      drop(size);
    }
    if (index.pairs() > LogTimeIndex.MAX_PAIRS) {
      index.thin();
      rewrites++;
    }
    return true;
  }

  private void drop(long size) throws IOException {
    if (size <= MAX_LOGICAL_BYTES) {
      held.entrySet().removeIf(hold -> size - hold.getKey().get() > hold.getValue());
      var due = lineStart(size - policy.keptBytes(), size);
      var newHead = held.keySet().stream().mapToLong(AtomicLong::get).reduce(due, Math::min);
      heldBack = newHead < due;
      if (newHead <= index.head()) {
        return;
      }
      try {
        HolePuncher.punch(file, 0, newHead);
        index.moveHead(newHead);
        rewrites++;
        return;
      } catch (SystemCallException e) {
        LOG.warn("{}: truncating the log, as its file system cannot drop its head", file, e);
      }
    }
    try (var channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
      channel.truncate(0);
    }
    held.clear();
    index.reset();
    truncations++;
    rewrites++;
  }

  /// The first line start at or after `offset`; `offset` itself inside a very long line.
  private long lineStart(long offset, long size) throws IOException {
    var buffer = ByteBuffer.allocate((int) Math.min(SCAN_BYTES, size - offset));
    try (var channel = FileChannel.open(file, StandardOpenOption.READ)) {
      PositionedRead.fill(channel, buffer, offset);
    }
    for (var i = 0; i < buffer.position(); i++) {
      if (buffer.get(i) == '\n') {
        return offset + i + 1;
      }
    }
    return offset;
  }

  /// The state that a reader needs to go on from its last view.
  ///
  /// @param knownRewrites [View#rewrites] of its last view, or -1
  /// @param knownPairs the number of index pairs that it has
  synchronized View view(int knownRewrites, int knownPairs) throws IOException {
    var from = knownRewrites == rewrites ? knownPairs : 0;
    return new View(
        index.head(),
        index.end(),
        truncations,
        rewrites,
        from,
        new LogTimeCache(index.read(from)),
        observedAt);
  }

  /// The state of the log at one moment.
  ///
  /// @param head where its kept part starts
  /// @param end where its dated part ends
  /// @param truncations how often offsets started again at 0
  /// @param rewrites how often known pairs of the index became invalid
  /// @param fromPair the number of the first pair in `fresh`
  /// @param fresh the pairs that the reader did not have
  /// @param at when its size was last checked
  record View(
      long head,
      long end,
      int truncations,
      int rewrites,
      int fromPair,
      LogTimeCache fresh,
      Instant at) {}
}
