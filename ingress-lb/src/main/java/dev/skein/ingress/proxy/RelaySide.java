package dev.skein.ingress.proxy;

import dev.skein.ingress.socket.StreamSocket;
import io.netty.buffer.ByteBuf;
import java.io.IOException;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/// One of the two sockets of a relayed connection, and its state. Confined to its event loop.
final class RelaySide implements StreamSocket.Events {
  /// The first read size; it holds most requests and responses.
  private static final int READ_BYTES_FIRST = 64 * 1024;

  /// The read size after the other side was slow. Its unwritten bytes stay in memory, and slow
  /// clients come in thousands.
  private static final int READ_BYTES_SLOW = 16 * 1024;

  final TcpRelay relay;
  final StreamSocket socket;
  final LongAdder bytesRead;

  /// The size of the next read; follows the other side's speed.
  int readMax = READ_BYTES_FIRST;

  /// There may be bytes to read that no further event will announce.
  boolean readable;

  /// The peer has sent its last byte, so reading must go on to the end.
  boolean hangup;

  /// The next turn of reading is queued on the event loop.
  boolean resuming;

  /// This side has been read to its end.
  boolean ended;

  /// The other side's end has been passed on to this socket.
  boolean finished;

  /// Bytes that this socket has not taken yet. Until it has, the other side is not read.
  @Nullable ByteBuf pending;

  RelaySide(TcpRelay relay, StreamSocket socket, LongAdder bytesRead) {
    this.relay = relay;
    this.socket = socket;
    this.bytesRead = bytesRead;
  }

  @Override
  public void ready(boolean readableNow, boolean writable, boolean hangupNow, boolean broken) {
    readable |= readableNow;
    hangup |= hangupNow;
    relay.ready(this, writable, broken);
  }

  @Override
  public void failed(RuntimeException bug) {
    relay.failed(bug);
  }

  /// Writes the buffer, keeps the rest that the kernel does not take, and adapts the source's read
  /// size.
  void write(ByteBuf bytes, RelaySide source) throws IOException {
    int count = bytes.readableBytes();
    socket.write(bytes);
    int rest = bytes.readableBytes();
    if (rest > 0) {
      pending = relay.loop.allocator.directBuffer(rest, rest).writeBytes(bytes);
      source.readMax = READ_BYTES_SLOW;
    } else if (count == source.readMax && count < MeshLoop.READ_BYTES_MAX) {
      source.readMax = count * 2;
    }
  }

  /// Writes pending bytes; returns whether none are left.
  boolean writePending() throws IOException {
    var bytes = pending;
    if (bytes != null) {
      socket.write(bytes);
      if (bytes.isReadable()) {
        return false;
      }
      bytes.release();
      pending = null;
    }
    return true;
  }

  void close(boolean reset) {
    if (pending != null) {
      pending.release();
      pending = null;
    }
    if (reset) {
      try {
        socket.resetOnClose();
      } catch (IOException e) {
        // The connection is over already; this close is an ordinary one.
        finished = true;
      }
    }
    relay.loop.close(socket);
  }
}
