package dev.skein.ingress.socket;

import io.netty.buffer.ByteBuf;
import io.netty.channel.IoEvent;
import io.netty.channel.IoRegistration;
import io.netty.channel.nio.NioIoHandle;
import io.netty.channel.nio.NioIoOps;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.channels.DatagramChannel;
import java.nio.channels.SelectableChannel;
import org.jspecify.annotations.Nullable;

/// A UDP socket on the JDK's selectors.
final class NioPacketSocket extends PacketSocket implements NioIoHandle {
  private final DatagramChannel channel;

  private NioPacketSocket(DatagramChannel channel) {
    this.channel = channel;
  }

  static NioPacketSocket open() throws IOException {
    var channel = DatagramChannel.open();
    try {
      channel.configureBlocking(false);
    } catch (IOException e) {
      channel.close();
      throw e;
    }
    return new NioPacketSocket(channel);
  }

  static NioPacketSocket bind(InetSocketAddress address) throws IOException {
    var socket = open();
    try {
      socket.channel.bind(address);
    } catch (IOException e) {
      socket.channel.close();
      throw e;
    }
    return socket;
  }

  @Override
  public void connect(InetSocketAddress peer) throws IOException {
    channel.connect(peer);
  }

  @Override
  public @Nullable InetSocketAddress receive(ByteBuf into) throws IOException {
    var buffer = into.nioBuffer(into.writerIndex(), into.writableBytes());
    var from = (InetSocketAddress) channel.receive(buffer);
    into.writerIndex(into.writerIndex() + buffer.position());
    return from;
  }

  @Override
  public void send(ByteBuf datagram) throws IOException {
    if (datagram.isReadable()) {
      channel.write(datagram.nioBuffer());
      return;
    }
    // The JDK sends no empty datagram on a connected socket, and reconnecting would discard
    // received answers. So a second socket with the same address sends it; the kernel delivers the
    // answers to the connected one.
    channel.setOption(StandardSocketOptions.SO_REUSEADDR, true);
    try (var twin = DatagramChannel.open()) {
      twin.setOption(StandardSocketOptions.SO_REUSEADDR, true);
      twin.bind(channel.getLocalAddress());
      twin.send(datagram.nioBuffer(), channel.getRemoteAddress());
    } finally {
      channel.setOption(StandardSocketOptions.SO_REUSEADDR, false);
    }
  }

  @Override
  public void send(ByteBuf datagram, InetSocketAddress to) throws IOException {
    channel.send(datagram.nioBuffer(), to);
  }

  @Override
  NioIoHandle handle() {
    return this;
  }

  @Override
  void armed(IoRegistration with) {
    with.submit(NioIoOps.READ);
  }

  @Override
  void closeNow() throws IOException {
    channel.close();
  }

  @Override
  public SelectableChannel selectableChannel() {
    return channel;
  }

  @Override
  public void handle(IoRegistration registration, IoEvent event) {
    deliver();
  }

  @Override
  public void close() throws IOException {
    beginClose();
    channel.close();
  }
}
