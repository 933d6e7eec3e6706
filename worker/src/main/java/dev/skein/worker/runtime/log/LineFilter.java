package dev.skein.worker.runtime.log;

import com.google.protobuf.ByteString;
import com.google.re2j.Pattern;
import dev.skein.model.log.LogSearches;
import dev.skein.proto.v1.LogPattern;
import java.io.IOException;
import java.nio.channels.ClosedChannelException;
import java.util.concurrent.atomic.AtomicLong;

/// The pattern of one search, which all its readers share, and the search's progress. Thread-safe.
public final class LineFilter {

  /// A longer line is matched in pieces of this size, which overlap by one part.
  private static final int PIECE_BYTES = LogEntry.UNFINISHED_BYTES_MAX;

  /// A search lets other virtual threads run after this many bytes, because files never make it
  /// wait.
  private static final int TURN_BYTES = 16 << 10;

  private final Pattern pattern;
  private final AtomicLong examined = new AtomicLong();
  private volatile boolean cancelled;

  /// @throws IllegalArgumentException for an invalid pattern
  public LineFilter(LogPattern pattern) {
    this.pattern = LogSearches.compile(pattern);
  }

  /// The bytes that the search has examined.
  public long examined() {
    return examined.get();
  }

  /// Makes the readers fail at their next line.
  public void cancel() {
    cancelled = true;
  }

  /// Leaves the cursor at the start of its line if the line matches, and otherwise after the line.
  ///
  /// @param first the line's first part, which the cursor has peeked
  /// @param inTime false to pass over the line whatever it says
  boolean stopsAt(LogCursor cursor, LogEntry first, boolean inTime) throws IOException {
    count(first);
    if (inTime && pattern.pattern().isEmpty()) {
      return true;
    }
    if (!first.partial()) {
      var matches = inTime && pattern.matcher(first.line()).find();
      if (!matches) {
        cursor.take();
      }
      return matches;
    }
    var start = cursor.taken();
    var piece = ByteString.EMPTY;
    // A later piece is matched from its second character on, so that `^` can't match there.
    var from = 0;
    for (var part = first;
        part != null;
        part = cursor.inLine() ? cursor.peek(cursor.end(), true) : null) {
      count(part);
      cursor.take();
      piece = piece.concat(part.bytes());
      if (!part.partial() || piece.size() >= PIECE_BYTES) {
        if (inTime && pattern.matcher(piece.toStringUtf8()).find(from)) {
          cursor.seek(start);
          return true;
        }
        piece = part.bytes();
        from = 1;
      }
    }
    return false;
  }

  private void count(LogEntry entry) throws ClosedChannelException {
    if (cancelled) {
      throw new ClosedChannelException();
    }
    var bytes = entry.bytes().size() + 1;
    if (examined.addAndGet(bytes) % TURN_BYTES < bytes) {
      letOthersRun();
    }
  }

  @SuppressWarnings("ThreadPriorityCheck") // Virtual threads are not preempted.
  private static void letOthersRun() {
    Thread.yield();
  }
}
