package dev.skein.ingress.socket;

import io.netty.buffer.ByteBuf;
import io.netty.channel.IoEventLoop;
import io.netty.channel.epoll.EpollIoOps;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.NotYetConnectedException;
import org.jspecify.annotations.Nullable;

/// A TCP socket.
///
/// Replaces Netty's channels on the byte path: a relay needs no pipeline, promises or outbound
/// buffer, and an edge-triggered socket that is armed once saves six to eight `epoll_ctl` calls of
/// a short connection.
///
/// Events may be spurious. Epoll reports each change only once, so a reader that stops early must
/// remember that more bytes may be there.
public final class StreamSocket extends LoopSocket {
  /// `EPOLLHUP` of `sys/epoll.h`; the kernel always reports it, and Netty has no constant for it.
  private static final int HANG_UP = 0x10;

  private static final int IPPROTO_TCP = 6;
  private static final int TCP_INFO = 11;
  private static final int TCP_QUICKACK = 12;

  /// Where `struct tcp_info` has `tcpi_notsent_bytes`, since Linux 4.6.
  private static final int NOT_SENT_OFFSET = 144;

  private static final int FAILED = EpollIoOps.EPOLLERR.value() | HANG_UP;
  private static final int ENDED = EpollIoOps.EPOLLRDHUP.value() | FAILED;
  private static final int READABLE = EpollIoOps.EPOLLIN.value() | ENDED;
  private static final int WRITABLE = EpollIoOps.EPOLLOUT.value() | FAILED;
  private static final EpollIoOps ARMED =
      EpollIoOps.EPOLLIN
          .with(EpollIoOps.EPOLLOUT)
          .with(EpollIoOps.EPOLLRDHUP)
          .with(EpollIoOps.EPOLLET);

  /// Handles readiness events.
  public interface Events {
    /// Reports the operations that may be possible now.
    ///
    /// @param readable reading may give bytes, the end or an error
    /// @param writable writing may be possible, or a connection attempt has ended
    /// @param hangup the peer will send no more, so reading must go on to the end
    /// @param broken the connection is over in both directions
    void ready(boolean readable, boolean writable, boolean hangup, boolean broken);

    /// Resets this connection because [#ready] threw an exception; others go on.
    void failed(RuntimeException bug);
  }

  StreamSocket(InetSocket socket) {
    super(socket);
  }

  /// Opens an unconnected socket that can reach `peer`.
  public static StreamSocket open(InetAddress peer) throws IOException {
    var socket = InetSocket.open(peer);
    try {
      socket.setTcpNoDelay(true);
      socket.setKeepAlive(true);
    } catch (IOException e) {
      socket.close();
      throw e;
    }
    return new StreamSocket(socket);
  }

  /// Starts to deliver events. Call it after [#connect]: an unconnected socket reports a hang-up.
  public void register(IoEventLoop loop, Events listener) throws IOException {
    arm(loop, ARMED, ops -> deliver(listener, ops));
  }

  private static void deliver(Events listener, int ops) {
    try {
      listener.ready(
          (ops & READABLE) != 0, (ops & WRITABLE) != 0, (ops & ENDED) != 0, (ops & FAILED) != 0);
    } catch (RuntimeException bug) {
      // If it went further, all other connections would lose their edge-triggered events for good.
      listener.failed(bug);
    }
  }

  /// Starts to connect. Returns whether the connection is there already; otherwise a writable event
  /// reports the end of the attempt.
  public boolean connect(InetSocketAddress address) throws IOException {
    return socket.connect(address);
  }

  /// Whether the attempt has succeeded; false while it is under way.
  ///
  /// @throws IOException when it failed
  public boolean finishConnect() throws IOException {
    return socket.finishConnect();
  }

  /// Appends at most `max` bytes to the buffer. Returns their number, 0 when there are none now, or
  /// -1 at the end.
  public int read(ByteBuf into, int max) throws IOException {
    int start = into.writerIndex();
    int count = receive(into, start, max);
    if (count > 0) {
      into.writerIndex(start + count);
    }
    return count;
  }

  private int receive(ByteBuf into, int start, int max) throws IOException {
    try {
      if (into.hasMemoryAddress()) {
        return socket.recvAddress(into.memoryAddress(), start, start + max);
      }
      var buffer = into.internalNioBuffer(start, max);
      return socket.recv(buffer, buffer.position(), buffer.position() + max);
    } catch (NotYetConnectedException e) {
      throw gone(e);
    }
  }

  /// Writes as many of the buffer's readable bytes as the kernel takes.
  public void write(ByteBuf from) throws IOException {
    from.skipBytes(send(from));
  }

  private int send(ByteBuf from) throws IOException {
    try {
      if (from.hasMemoryAddress()) {
        return socket.sendAddress(from.memoryAddress(), from.readerIndex(), from.writerIndex());
      }
      var buffer = from.internalNioBuffer(from.readerIndex(), from.readableBytes());
      return socket.send(buffer, buffer.position(), buffer.limit());
    } catch (NotYetConnectedException e) {
      throw gone(e);
    }
  }

  /// Netty reads ENOTCONN as "not yet connected"; here the peer has reset the connection.
  private static IOException gone(NotYetConnectedException cause) {
    return new IOException("the connection was reset by the peer", cause);
  }

  /// Sends FIN; reading goes on.
  public void shutdownOutput() throws IOException {
    try {
      socket.shutdown(false, true);
    } catch (NotYetConnectedException e) {
      throw gone(e);
    }
  }

  /// Acknowledges at once what has arrived, where the kernel would wait 40 ms for an answer.
  public void acknowledge() throws IOException {
    socket.setIntOpt(IPPROTO_TCP, TCP_QUICKACK, 1);
  }

  /// How many of the written bytes the kernel has not sent yet.
  public int unsentBytes() throws IOException {
    var info = ByteBuffer.allocate(NOT_SENT_OFFSET + Integer.BYTES).order(ByteOrder.nativeOrder());
    socket.getRawOpt(IPPROTO_TCP, TCP_INFO, info);
    return info.getInt(NOT_SENT_OFFSET);
  }

  /// Makes the coming close a reset.
  public void resetOnClose() throws IOException {
    socket.setSoLinger(0);
  }

  /// The peer's address.
  public InetSocketAddress remoteAddress() throws IOException {
    return known(socket.remoteAddress());
  }

  /// The address at this end.
  public InetSocketAddress localAddress() throws IOException {
    return known(socket.localAddress());
  }

  private static InetSocketAddress known(@Nullable InetSocketAddress address) throws IOException {
    if (address == null) {
      throw new IOException("the connection was reset by the peer");
    }
    return address;
  }
}
