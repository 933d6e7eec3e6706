package dev.skein.ingress.proxy;

import dev.skein.ingress.socket.LoopSocket;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.PoolArenaMetric;
import io.netty.buffer.PooledByteBufAllocator;
import io.netty.channel.IoEventLoop;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// One event loop and the state that its connections share. Confined to the loop's thread, except
/// [#execute] and [#buffersInUse].
final class MeshLoop {
  private static final Logger log = LoggerFactory.getLogger(MeshLoop.class);

  /// The most bytes of one read, and the size of the shared buffer: larger than any datagram.
  static final int READ_BYTES_MAX = 256 * 1024;

  /// 1 MiB for each chunk: few connections hold bytes at once, so a small arena that shrinks is
  /// best.
  private static final int ARENA_PAGE_BYTES = 8_192;

  private static final int ARENA_ORDER = 7;

  final IoEventLoop io;
  final LongSupplier nanoTime;

  /// For bytes that a slow peer has not taken yet. Buffers are freed on the thread that made them.
  final PooledByteBufAllocator allocator =
      new PooledByteBufAllocator(true, 0, 1, ARENA_PAGE_BYTES, ARENA_ORDER, 0, 0, false);

  /// Connections that still deliver the last bytes of a removed replica.
  final Set<TcpRelay> leaving = new HashSet<>();

  final Set<HttpRelay> httpClients = new HashSet<>();

  private final ArrayDeque<LoopSocket> closing = new ArrayDeque<>();
  private @Nullable ByteBuf scratch;
  private boolean watching;

  MeshLoop(IoEventLoop io, LongSupplier nanoTime) {
    this.io = io;
    this.nanoTime = nanoTime;
  }

  void execute(Runnable task) {
    io.execute(task);
  }

  /// Adds a client to [#httpClients], which are checked for stalls once a second.
  void watch(HttpRelay client) {
    httpClients.add(client);
    if (!watching) {
      watching = true;
      var _ = io.scheduleWithFixedDelay(this::endStalled, 1, 1, TimeUnit.SECONDS);
    }
  }

  private void endStalled() {
    long now = nanoTime.getAsLong();
    List.copyOf(httpClients).forEach(each -> each.endIfStalled(now));
  }

  /// An empty buffer of [#READ_BYTES_MAX], valid during the current event only.
  ByteBuf scratch() {
    var buffer = scratch;
    if (buffer == null) {
      buffer = allocator.directBuffer(READ_BYTES_MAX, READ_BYTES_MAX);
      scratch = buffer;
    }
    return buffer.clear();
  }

  /// Closes the socket after the current batch of events; it delivers no event from now on.
  void close(LoopSocket socket) {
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
  long buffersInUse() {
    return allocator.metric().directArenas().stream()
        .mapToLong(PoolArenaMetric::numActiveAllocations)
        .sum();
  }

  /// Releases the loop's resources; runs last on it.
  void release() {
    List.copyOf(leaving).forEach(each -> each.close(true));
    List.copyOf(httpClients).forEach(each -> each.client.reset());
    closeAll();
    if (scratch != null) {
      scratch.release();
      scratch = null;
    }
  }
}
