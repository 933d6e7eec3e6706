package dev.skein.ingress.socket;

import io.netty.buffer.ByteBuf;
import io.netty.channel.IoEvent;
import io.netty.channel.IoRegistration;
import io.netty.channel.epoll.EpollIoHandle;
import io.netty.channel.epoll.EpollIoOps;
import io.netty.channel.unix.FileDescriptor;
import java.io.IOException;
import java.net.InetSocketAddress;
import org.jspecify.annotations.Nullable;

/// A UDP socket on epoll, level-triggered.
final class EpollPacketSocket extends PacketSocket implements EpollIoHandle {
  private final InetSocket socket;

  private EpollPacketSocket(InetSocket socket) {
    this.socket = socket;
  }

  static EpollPacketSocket open(InetSocketAddress peer) throws IOException {
    return new EpollPacketSocket(InetSocket.openPacket(peer.getAddress()));
  }

  static EpollPacketSocket bind(InetSocketAddress address) throws IOException {
    var socket = InetSocket.openPacket(address.getAddress());
    try {
      socket.bind(address);
    } catch (IOException e) {
      socket.close();
      throw e;
    }
    return new EpollPacketSocket(socket);
  }

  @Override
  public void connect(InetSocketAddress peer) throws IOException {
    socket.connect(peer);
  }

  @Override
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

  @Override
  public void send(ByteBuf datagram) throws IOException {
    int start = datagram.readerIndex();
    int end = datagram.writerIndex();
    if (datagram.hasMemoryAddress()) {
      socket.sendAddress(datagram.memoryAddress(), start, end);
    } else {
      socket.send(datagram.nioBuffer(0, datagram.capacity()), start, end);
    }
  }

  @Override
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

  @Override
  EpollIoHandle handle() {
    return this;
  }

  @Override
  void armed(IoRegistration with) {
    with.submit(EpollIoOps.EPOLLIN);
  }

  @Override
  void closeNow() throws IOException {
    socket.close();
  }

  @Override
  public FileDescriptor fd() {
    return socket;
  }

  @Override
  public void handle(IoRegistration registration, IoEvent event) {
    deliver();
  }

  @Override
  public void close() throws IOException {
    beginClose();
    socket.close();
  }
}
