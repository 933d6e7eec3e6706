package dev.skein.ingress.socket;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.PoolArenaMetric;
import io.netty.buffer.PooledByteBufAllocator;
import io.netty.channel.IoEventLoop;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// One event loop and the state that its connections share. Confined to the loop's thread, except
/// [#execute] and [#buffersInUse].
public class SocketLoop {
  private static final Logger log = LoggerFactory.getLogger(SocketLoop.class);

  /// The most bytes of one read, and the size of the shared buffer: larger than any datagram.
  public static final int READ_BYTES_MAX = 256 * 1024;

  /// 1 MiB for each chunk: few connections hold bytes at once, so a small arena that shrinks is
  /// best.
  private static final int ARENA_PAGE_BYTES = 8_192;

  private static final int ARENA_ORDER = 7;

  public final IoEventLoop io;
  public final LongSupplier nanoTime;

  /// For bytes that a slow peer has not taken yet. Buffers are freed on the thread that made them.
  public final PooledByteBufAllocator allocator;

  private final ArrayDeque<LoopSocket> closing = new ArrayDeque<>();
  private @Nullable ByteBuf scratch;

  public SocketLoop(IoEventLoop io, LongSupplier nanoTime) {
    this(io, nanoTime, 0);
  }

  /// @param cached how many free buffers of each small size the thread keeps until it trims them
  protected SocketLoop(IoEventLoop io, LongSupplier nanoTime, int cached) {
    allocator =
        new PooledByteBufAllocator(true, 0, 1, ARENA_PAGE_BYTES, ARENA_ORDER, cached, 0, false);
    this.io = io;
    this.nanoTime = nanoTime;
  }

  public void execute(Runnable task) {
    io.execute(task);
  }

  /// An empty buffer of [#READ_BYTES_MAX], valid during the current event only.
  public ByteBuf scratch() {
    var buffer = scratch;
    if (buffer == null) {
      buffer = allocator.directBuffer(READ_BYTES_MAX, READ_BYTES_MAX);
      scratch = buffer;
    }
    return buffer.clear();
  }

  /// Closes the socket after the current batch of events; it delivers no event from now on.
  public void close(LoopSocket socket) {
    if (!socket.beginClose()) {
      return;
    }
    if (closing.isEmpty()) {
      io.execute(this::closeAll);
    }
    closing.add(socket);
  }

  private void closeAll() {
    for (var socket = closing.poll(); socket != null; socket = closing.poll()) {
      try {
        socket.dispose();
      } catch (IOException e) {
        // The kernel has released the descriptor anyway.
        log.debug("closing a socket failed", e);
      }
    }
  }

  /// Buffers allocated and not yet released. Any thread may call this.
  public long buffersInUse() {
    return allocator.metric().directArenas().stream()
        .mapToLong(PoolArenaMetric::numActiveAllocations)
        .sum();
  }

  /// Releases the loop's resources; runs last on it.
  public void release() {
    closeAll();
    if (scratch != null) {
      scratch.release();
      scratch = null;
    }
  }
}
