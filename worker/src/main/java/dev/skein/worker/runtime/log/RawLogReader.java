package dev.skein.worker.runtime.log;

import com.google.protobuf.ByteString;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/// Reads a task's output byte for byte as it is written, for attached clients. The log keeps what
/// this has not read yet, up to [#HELD_BYTES_MAX]. It goes on reading after the task was removed.
/// Confined to one thread at a time.

public final class RawLogReader implements Closeable {
  private static final long HELD_BYTES_MAX = 1L << 30;
  private static final int CHUNK_BYTES = 32 << 10;

  private final TaskLog log;
  private final Deque<Cursor> cursors = new ArrayDeque<>();

  /// Some output.
  public record Chunk(LogStream stream, ByteString bytes) {}

  private record Cursor(LogStream stream, FileChannel file, AtomicLong position) {}

  /// Opens the log.
  ///
  /// @param offsets where to begin, in bytes; at the oldest output for a stream without one
  public RawLogReader(TaskLog log, Map<LogStream, Long> offsets) throws IOException {
    this.log = log;
    try {
      for (var stream : LogStream.values()) {
        var source = log.stream(stream);
        var file = FileChannel.open(source.file());
        cursors.add(
            new Cursor(
                stream, file, source.hold(offsets.getOrDefault(stream, 0L), HELD_BYTES_MAX)));
      }
    } catch (IOException e) {
      close();
      throw e;
    }
  }

  /// The next output: empty after a while without any, null at the end.
  ///
  /// @param follow whether to wait for more until the task has ended
  /// @throws IOException if output was lost
  public @Nullable Chunk next(boolean follow) throws IOException, InterruptedException {

    var change = log.nextChange();
    var ended = log.ended();
    for (var left = cursors.size(); left > 0; left--) {
      var cursor = cursors.removeFirst();
      cursors.addLast(cursor);
      var bytes = read(cursor);
      if (!bytes.isEmpty()) {
        return new Chunk(cursor.stream, bytes);
      }
    }
    if (ended || !follow) {
      return null;
    }
    TaskLog.await(change);
    return new Chunk(LogStream.STDOUT, ByteString.EMPTY);
  }

  private ByteString read(Cursor cursor) throws IOException {
    var buffer = ByteBuffer.allocate(CHUNK_BYTES);
    PositionedRead.fill(cursor.file, buffer, cursor.position.get());
    if (!log.stream(cursor.stream).isHeld(cursor.position)) {
      throw new IOException("output was lost: the container writes faster than this client reads");
    }
    cursor.position.addAndGet(buffer.position());
    return ByteString.copyFrom(buffer.flip());
  }

  @Override
  public void close() throws IOException {
    for (var cursor : cursors) {
      log.stream(cursor.stream).release(cursor.position);
      cursor.file.close();
    }
  }
}
