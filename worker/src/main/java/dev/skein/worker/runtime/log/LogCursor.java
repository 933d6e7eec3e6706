package dev.skein.worker.runtime.log;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.FileChannel;
import java.time.Duration;
import java.time.Instant;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/// Reads one stream's lines in order. Buffers at most [#BUFFER_BYTES], and keeps no file open while
/// nothing is left to read. The log keeps the unread lines, up to [#HELD_BYTES_MAX]; [#GAP] stands
/// for lines that it has dropped all the same. Owned by one reader.
final class LogCursor implements AutoCloseable {

  static final long HELD_BYTES_MAX = 256L << 20;
  static final String GAP =
      "skein: lines are missing here: the log dropped them before they were read";
  static final ByteString GAP_LINE = ByteString.copyFromUtf8(GAP);

  private static final int BUFFER_BYTES = 64 * 1024;

  private final LogStream stream;
  private final LogStreamFile log;
  private final LogTimeCache arrivals = new LogTimeCache();
  private ByteBuffer buffer = ByteBuffer.allocate(0);
  private volatile @Nullable FileChannel channel;
  private volatile boolean closed;
  private int truncations;
  private int rewrites = -1;

  /// The file offset of the buffer's position.
  private long position;

  private long end;
  private Duration quiet = Duration.ZERO;
  private @Nullable LogEntry next;

  /// There is no newline between the position and here.
  private long scanned;

  /// The end of the current line, or -1 while it is unknown.
  private long lineEnd = -1;

  private boolean terminated;
  private Instant lineAt = Instant.EPOCH;

  /// Whether only a part of the current line was taken.
  private boolean inLine;

  /// The offset after the last entry that was taken.
  private long taken;

  private volatile AtomicLong hold;

  /// Whether [#GAP] is due.
  private boolean lost;

  /// Whether the last line was given out before its newline had come.
  private boolean early;

  LogCursor(LogStream stream, LogStreamFile log) throws IOException {
    this.stream = stream;
    this.log = log;
    hold = log.hold(0, HELD_BYTES_MAX);
    try {
      var view = load();
      truncations = view.truncations();
      seek(view.head());
    } catch (IOException e) {
      log.release(hold);
      throw e;
    }
  }

  private LogStreamFile.View load() throws IOException {
    var view = log.view(rewrites, arrivals.pairs());
    arrivals.append(view.fromPair(), view.fresh());
    rewrites = view.rewrites();
    end = view.end();
    quiet = Duration.between(arrivals.at(end), view.at());
    return view;
  }

  /// Loads the log's new state.
  void refresh() throws IOException {
    var wasHeld = isHeld();
    if (!wasHeld) {
      hold = log.hold(taken, HELD_BYTES_MAX);
    }
    var hadUnread = taken < end;
    var view = load();
    var truncated = view.truncations() != truncations;
    if (truncated || taken < view.head()) {
      truncations = view.truncations();
      lost |= !truncated || !wasHeld || hadUnread;
      var cut = inLine;
      seek(view.head());
      keep();
      if (cut) {
        // The rest of the line is gone.
        inLine = true;
        next = new LogEntry(stream, lineAt, ByteString.EMPTY, false, position);
      }
    }
  }

  /// False if the log may have dropped unread lines, and the peeked entry may be made of their
  /// hole.
  boolean isHeld() {
    return log.isHeld(hold);
  }

  /// Lets the log drop the whole lines that were taken.
  void keep() {
    if (!inLine) {
      hold.set(taken);
    }
  }

  /// Continues where an earlier reader has stopped. A log that is shorter was truncated meanwhile.
  void resumeAt(long offset) {
    lost = offset < position || offset > end;
    if (!lost) {
      seek(offset);
    }
  }

  LogStream stream() {
    return stream;
  }

  /// For how long the stream had not grown at the last refresh.
  Duration quiet() {
    return quiet;
  }

  long end() {
    return end;
  }

  /// Whether the next entry continues the line of the last one.
  boolean inLine() {
    return inLine;
  }

  /// The next line that ends at `limit` or before, or its next part. With `ended`, a last line
  /// without a newline counts too. Returns the same entry until [#take].
  @Nullable LogEntry peek(long limit, boolean ended) throws IOException {
    if (next == null) {
      next = read(Math.min(limit, end), ended);
    }
    return next;
  }

  void take() {
    inLine = next != null && next.partial();
    taken = position;
    next = null;
  }

  private @Nullable LogEntry read(long limit, boolean ended) throws IOException {
    if (lost) {
      lost = false;
      var at = arrivals.at(Math.min(position + 1, end));
      return new LogEntry(stream, at, GAP_LINE, false, position);
    }
    if (lineEnd < 0 && !findLineEnd(limit, ended)) {
      return null;
    }
    var left = lineEnd - position;
    var partial = left > LogEntry.PART_BYTES_MAX;
    // Includes the newline, which is skipped.
    fill(lineEnd + (terminated ? 1 : 0));
    if (left > 0 && !buffer.hasRemaining()) {
      // The file has become shorter.
      return null;
    }
    var length =
        Math.min(
            buffer.remaining(),
            partial ? characterBoundary(LogEntry.PART_BYTES_MAX) : Math.toIntExact(left));
    var bytes = ByteString.copyFrom(buffer.array(), buffer.position(), length);
    advance(length);
    if (!partial) {
      advance(Math.min(buffer.remaining(), terminated ? 1 : 0));
      lineEnd = -1;
      scanned = Math.max(scanned, position);
      var onlyTheNewline = early && bytes.isEmpty();
      early = !terminated;
      if (onlyTheNewline) {
        taken = position;
        return read(limit, ended);
      }
    }
    return new LogEntry(stream, lineAt, bytes, partial, position);
  }

  private boolean findLineEnd(long limit, boolean ended) throws IOException {
    var newline = findNewline(limit);
    var available = scanned - position;
    terminated = newline >= 0;
    if (terminated) {
      lineEnd = newline;
    } else if (available >= LogEntry.UNFINISHED_BYTES_MAX) {
      lineEnd = position + LogEntry.UNFINISHED_BYTES_MAX;
    } else if (ended && available > 0) {
      lineEnd = scanned;
    } else {
      return false;
    }
    lineAt = arrivals.at(terminated ? lineEnd + 1 : lineEnd);
    return true;
  }

  /// The offset of the next newline before `limit`, or -1.
  private long findNewline(long limit) throws IOException {
    fill(limit);
    var buffered = Math.min(limit, position + buffer.remaining());
    for (; scanned < buffered; scanned++) {
      if (buffer.get(buffer.position() + (int) (scanned - position)) == '\n') {
        return scanned;
      }
    }
    if (scanned >= limit || !open()) {
      return -1;
    }
    var block = ByteBuffer.allocate(BUFFER_BYTES);
    while (scanned < limit) {
      block.clear().limit((int) Math.min(BUFFER_BYTES, limit - scanned));
      PositionedRead.fill(file(), block, scanned);
      for (var i = 0; i < block.position(); i++) {
        if (block.get(i) == '\n') {
          scanned += i;
          return scanned;
        }
      }
      if (block.position() == 0) {
        return -1;
      }
      scanned += block.position();
    }
    return -1;
  }

  /// Reads the next part of a line into the buffer, as far as the file has it.
  private void fill(long limit) throws IOException {
    if (buffer.remaining() > LogEntry.PART_BYTES_MAX + 1
        || position + buffer.remaining() >= limit
        || !open()) {
      return;
    }
    var wanted = (int) Math.min(BUFFER_BYTES, limit - position);
    if (buffer.capacity() < wanted) {
      buffer = ByteBuffer.allocate(wanted).put(buffer);
    } else {
      buffer.compact();
    }
    PositionedRead.fill(file(), buffer, position + buffer.position());
    buffer.flip();
    if (position + buffer.remaining() >= limit) {
      file().close();
      channel = null;
    }
  }

  private boolean open() throws IOException {
    if (closed) {
      throw new ClosedChannelException();
    }
    if (channel == null) {
      channel = log.openToRead();
    }
    return channel != null;
  }

  private FileChannel file() {
    return Objects.requireNonNull(channel);
  }

  /// `length`, or up to three bytes less, to keep a UTF-8 character whole.
  private int characterBoundary(int length) {
    for (var back = 0; back < 4 && length < buffer.remaining(); back++) {
      if ((buffer.get(buffer.position() + length - back) & 0xC0) != 0x80) {
        return length - back;
      }
    }
    return length;
  }

  private void advance(int count) {
    buffer.position(buffer.position() + count);
    position += count;
  }

  /// Moves to the start of the last `lines` lines before `limit`.
  void seekToTail(long lines, long limit) throws IOException {
    var head = position;
    seek(limit);
    var file = lines == 0 ? null : log.openToRead();
    if (file == null) {
      return;
    }
    try (file) {
      var block = ByteBuffer.allocate(BUFFER_BYTES);
      var found = 0L;
      for (var to = limit; to > head; ) {
        var from = Math.max(head, to - BUFFER_BYTES);
        block.clear().limit((int) (to - from));
        PositionedRead.fill(file, block, from);
        for (var i = block.position() - 1; i >= 0; i--) {
          // The last line's own newline ends no earlier line.
          if (block.get(i) == '\n' && from + i + 1 < limit && ++found == lines) {
            seek(from + i + 1);
            return;
          }
        }
        to = from;
      }
    }
    seek(head);
  }

  void seek(long offset) {
    position = offset;
    taken = offset;
    scanned = offset;
    early = false;
    lineEnd = -1;
    inLine = false;
    buffer.position(buffer.limit());
    next = null;
  }

  long taken() {
    return taken;
  }

  @Override
  public void close() throws IOException {
    // Closing the channel stops a read on the reader's thread.
    closed = true;
    log.release(hold);
    var open = channel;
    if (open != null) {
      open.close();
    }
  }
}
