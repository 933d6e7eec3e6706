package dev.skein.worker.agent.log.request;

import dev.skein.host.file.PathHandle;
import dev.skein.ingress.requestlog.RequestLogFiles;
import dev.skein.ingress.requestlog.RequestLogFiles.Segment;
import dev.skein.ingress.requestlog.RequestLogFormat;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/// Reads the segments of one search in blocks, with one buffer and one open file. Reads nothing
/// beyond the size that a segment had when it was listed. Owned by one thread.
///
/// Methods throw `NoSuchFileException` if the segment was deleted, or is no longer a regular file.
final class SegmentReader implements Closeable {
  static final int BLOCK_BYTES = 4 * RequestLogFormat.LINE_BYTES_MAX;

  private final Path trusted;
  private final BooleanSupplier isCancelled;
  private final byte[] buffer = new byte[BLOCK_BYTES];
  private final AtomicLong bytesRead = new AtomicLong();
  private @Nullable Path openPath;
  private @Nullable FileChannel channel;

  SegmentReader(RequestLogFiles files, BooleanSupplier isCancelled) {
    trusted = Objects.requireNonNull(files.directory().getParent());
    this.isCancelled = isCancelled;
  }

  /// Thread-safe.
  long bytesRead() {
    return bytesRead.get();
  }

  /// Reads the block that begins at `from`, and ends no later than `to`.
  ///
  /// @throws ClosedChannelException if the search is cancelled
  @SuppressWarnings("ThreadPriorityCheck") // Virtual threads are not preempted.
  Lines read(Segment segment, long from, long to) throws IOException {
    if (isCancelled.getAsBoolean()) {
      throw new ClosedChannelException();
    }
    Thread.yield();
    var file = open(segment);
    var block = ByteBuffer.wrap(buffer, 0, Math.clamp(to - from, 0, BLOCK_BYTES));
    while (block.hasRemaining() && file.read(block, from + block.position()) > 0) {
      // A read may return less than the file has.
    }
    bytesRead.addAndGet(block.position());
    return new Lines(buffer, block.position(), from);
  }

  /// Returns the offset after the last complete line.
  long endOfLines(Segment segment) throws IOException {
    var from = Math.max(0, segment.bytes() - RequestLogFormat.LINE_BYTES_MAX);
    var lines = read(segment, from, segment.bytes());
    while (lines.skipLine()) {
      // Only the last newline counts.
    }
    return lines.endOffset();
  }

  /// Bisects a segment. Returns the start of a line within a block of the first line at or after
  /// `time`, such that all earlier lines are older.
  long seekBefore(Segment segment, Instant time) throws IOException {
    return time.isAfter(segment.first()) ? bisect(segment, time).low : 0;
  }

  /// Works like [#seekBefore], but returns an offset after which all lines are newer than `time`.
  long seekAfter(Segment segment, Instant time) throws IOException {
    return time.isBefore(segment.last())
        ? bisect(segment, time.plusNanos(1)).high
        : segment.bytes();
  }

  private record Range(long low, long high) {}

  private Range bisect(Segment segment, Instant time) throws IOException {
    var low = 0L;
    var high = segment.bytes();
    while (high - low > BLOCK_BYTES) {
      var middle = (low + high) / 2;
      var lines = read(segment, middle, middle + BLOCK_BYTES / 2 - 1);
      Instant found = null;
      for (var more = lines.skipLine(); more && found == null; ) {
        more = lines.next();
        found = more ? lines.time() : null;
      }
      if (found == null) {
        // This part is damaged, so the caller must read the whole range.
        break;
      } else if (found.isBefore(time)) {
        low = lines.endOffset();
      } else {
        high = lines.endOffset();
      }
    }
    return new Range(low, high);
  }

  /// Follows no link in any component, and opens no pipe or device.
  private FileChannel open(Segment segment) throws IOException {
    if (channel == null || !segment.path().equals(openPath)) {
      close();
      try (var directory = PathHandle.open(trusted);
          var file = directory.openRegular(trusted.relativize(segment.path()).toString())) {
        channel = FileChannel.open(file.path());
        openPath = segment.path();
      }
    }
    return channel;
  }

  /// Closes the open file, which frees the space of a deleted one. The reader stays usable.
  @Override
  public void close() throws IOException {
    var file = channel;
    channel = null;
    if (file != null) {
      file.close();
    }
  }
}
