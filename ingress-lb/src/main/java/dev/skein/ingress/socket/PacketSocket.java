package dev.skein.ingress.socket;

import io.netty.buffer.ByteBuf;
import io.netty.channel.IoEventLoop;
import io.netty.channel.epoll.EpollIoOps;
import java.io.IOException;
import java.net.InetSocketAddress;
import org.jspecify.annotations.Nullable;

/// A UDP socket, level-triggered.
///
/// Replaces Netty's channels, which drop empty datagrams both ways. Datagrams that the kernel has
/// no room for are dropped.
public final class PacketSocket extends LoopSocket {
  private PacketSocket(InetSocket socket) {
    super(socket);
  }

  /// Opens a socket that can be connected to `peer`.
  public static PacketSocket open(InetSocketAddress peer) {
    return new PacketSocket(InetSocket.openPacket(peer.getAddress()));
  }

  /// Opens a socket that receives the datagrams for `address`.
  public static PacketSocket bind(InetSocketAddress address) throws IOException {
    var socket = InetSocket.openPacket(address.getAddress());
    try {
      socket.bind(address);
    } catch (IOException e) {
      socket.close();
      throw e;
    }
    return new PacketSocket(socket);
  }

  /// Calls `listener` from now on while there is a datagram or an error to receive.
  public void register(IoEventLoop loop, Runnable listener) throws IOException {
    arm(loop, EpollIoOps.EPOLLIN, _ -> listener.run());
  }

  /// Restricts the socket to this peer, in both directions.
  public void connect(InetSocketAddress peer) throws IOException {
    socket.connect(peer);
  }

  /// Reads one datagram and returns its sender, or null when there is none now.
  ///
  /// @throws IOException when the peer of a connected socket can't be reached
  public @Nullable InetSocketAddress receive(ByteBuf into) throws IOException {
    int start = into.writerIndex();
    int end = start + into.writableBytes();
    var from =
        into.hasMemoryAddress()
            ? socket.recvFromAddress(into.memoryAddress(), start, end)
            : socket.recvFrom(into.nioBuffer(0, into.capacity()), start, end);
    if (from != null) {
      into.writerIndex(start + from.receivedAmount());
    }
    return from;
  }

  /// Sends all readable bytes as one datagram to the peer that the socket is connected to.
  ///
  /// @throws IOException when the peer can't be reached
  public void send(ByteBuf datagram) throws IOException {
    int start = datagram.readerIndex();
    int end = datagram.writerIndex();
    if (datagram.hasMemoryAddress()) {
      socket.sendAddress(datagram.memoryAddress(), start, end);
    } else {
      socket.send(datagram.nioBuffer(0, datagram.capacity()), start, end);
    }
  }

  /// Sends all readable bytes as one datagram.
  ///
  /// @throws IOException when there is no route to the address
  public void send(ByteBuf datagram, InetSocketAddress to) throws IOException {
    int start = datagram.readerIndex();
    int end = datagram.writerIndex();
    if (datagram.hasMemoryAddress()) {
      socket.sendToAddress(datagram.memoryAddress(), start, end, to.getAddress(), to.getPort());
    } else {
      socket.sendTo(
          datagram.nioBuffer(0, datagram.capacity()), start, end, to.getAddress(), to.getPort());
    }
  }
}
