package dev.skein.ingress.requestlog;

import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/// Passes lines from one event loop to the thread that writes them, without a lock. The lines are
/// copied into recycled chunks, so the garbage collector has no work with them.
final class LineQueue {
  static final int CHUNK_BYTES = 2 * RequestLogFormat.LINE_BYTES_MAX;
  private static final int CHUNK_LINES = 256;

  /// The chunks of all queues of a proxy. Thread-safe.
  static final class Pool {
    private static final int SPARE_MAX = 16;

    private final Queue<Chunk> spare = new ConcurrentLinkedQueue<>();
    private final AtomicInteger filled = new AtomicInteger();
    private final int filledMax;

    /// @param bytesMax how much may wait, besides one chunk for each queue
    Pool(int bytesMax) {
      filledMax = bytesMax / CHUNK_BYTES;
    }

    /// Whether so much waits that writing it later would need new chunks.
    boolean hasBacklog() {
      return filled.get() >= SPARE_MAX / 2;
    }

    private @Nullable Chunk take() {
      if (filled.get() >= filledMax) {
        return null;
      }
      filled.incrementAndGet();
      var chunk = spare.poll();
      return chunk == null ? new Chunk() : chunk;
    }

    private void release(Chunk chunk) {
      filled.decrementAndGet();
      if (spare.size() < SPARE_MAX) {
        chunk.count = 0;
        chunk.next = null;
        spare.add(chunk);
      }
    }
  }

  private static final class Chunk {
    final byte[] bytes = new byte[CHUNK_BYTES];
    final int[] offsets = new int[CHUNK_LINES + 1];
    final long[] micros = new long[CHUNK_LINES];
    final LogDestination[] destinations = new LogDestination[CHUNK_LINES];

    /// Publishes the lines below it.
    volatile int count;

    /// Set after the chunk's last line.
    volatile @Nullable Chunk next;
  }

  private final Pool pool;

  // Owned by the event loop.
  private Chunk tail = new Chunk();

  // Owned by the writer.
  private Chunk head = tail;
  private int index;
  private int unread;

  LineQueue(Pool pool) {
    this.pool = pool;
  }

  /// Copies a line into the queue. Returns false if the queue is full.
  boolean offer(RequestLine line) {
    var chunk = tail;
    int count = chunk.count;
    if (count == CHUNK_LINES || chunk.offsets[count] + line.length > CHUNK_BYTES) {
      chunk = pool.take();
      if (chunk == null) {
        return false;
      }
      tail.next = chunk;
      tail = chunk;
      count = 0;
    }
    int offset = chunk.offsets[count];
    System.arraycopy(line.bytes, 0, chunk.bytes, offset, line.length);
    chunk.offsets[count + 1] = offset + line.length;
    chunk.micros[count] = line.micros;
    chunk.destinations[count] = line.destination;
    chunk.count = count + 1;
    return true;
  }

  /// Makes the lines that are in the queue now the ones that [#hasLine] sees.
  void beginBatch() {
    unread = -index;
    for (var chunk = head; chunk != null; ) {
      // In this order, because a chunk's count is final once it has a successor.
      var next = chunk.next;
      unread += chunk.count;
      chunk = next;
    }
  }

  /// Whether the batch has another line.
  boolean hasLine() {
    var next = head.next;
    if (next != null && index == head.count) {
      pool.release(head);
      head = next;
      index = 0;
    }
    return unread > 0;
  }

  /// The time of the line that [#hasLine] has found.
  long micros() {
    return head.micros[index];
  }

  LogDestination destination() {
    return head.destinations[index];
  }

  /// Removes that line, and gives it to its writer.
  void moveTo(SegmentWriter writer) {
    int line = index++;
    unread--;
    int offset = head.offsets[line];
    writer.add(head.micros[line], head.bytes, offset, head.offsets[line + 1] - offset);
  }
}
