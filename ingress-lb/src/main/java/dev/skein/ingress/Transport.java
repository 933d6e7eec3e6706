package dev.skein.ingress;

import io.netty.channel.IoHandlerFactory;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.nio.NioIoHandler;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;

/// The kernel interface for the mesh's sockets.
public enum Transport {
  /// Linux epoll through Netty's native library, edge-triggered.
  EPOLL {
    @Override
    IoHandlerFactory ioHandlerFactory() {
      return EpollIoHandler.newFactory();
    }

    @Override
    StreamServer listen(InetSocketAddress address, int backlog) throws IOException {
      return EpollStreamServer.listen(address, backlog);
    }

    @Override
    StreamSocket stream(InetAddress peer) throws IOException {
      return EpollStreamSocket.open(peer);
    }

    @Override
    PacketSocket packets(InetSocketAddress address) throws IOException {
      return EpollPacketSocket.bind(address);
    }

    @Override
    PacketSocket packetsTo(InetSocketAddress peer) throws IOException {
      return EpollPacketSocket.open(peer);
    }
  },

  /// The JDK's selectors, available everywhere.
  NIO {
    @Override
    IoHandlerFactory ioHandlerFactory() {
      return NioIoHandler.newFactory();
    }

    @Override
    StreamServer listen(InetSocketAddress address, int backlog) throws IOException {
      return NioStreamServer.listen(address, backlog);
    }

    @Override
    StreamSocket stream(InetAddress peer) throws IOException {
      return NioStreamSocket.open();
    }

    @Override
    PacketSocket packets(InetSocketAddress address) throws IOException {
      return NioPacketSocket.bind(address);
    }

    @Override
    PacketSocket packetsTo(InetSocketAddress peer) throws IOException {
      return NioPacketSocket.open();
    }
  };

  static Transport choose(boolean preferNative) {
    return preferNative && Epoll.isAvailable() ? EPOLL : NIO;
  }

  abstract IoHandlerFactory ioHandlerFactory();

  /// Opens a listening socket. Its connections have TCP_NODELAY and SO_KEEPALIVE.
  abstract StreamServer listen(InetSocketAddress address, int backlog) throws IOException;

  /// Opens an unconnected socket that can reach `peer`.
  abstract StreamSocket stream(InetAddress peer) throws IOException;

  /// Opens a UDP socket that receives the datagrams for `address`.
  abstract PacketSocket packets(InetSocketAddress address) throws IOException;

  /// Opens a UDP socket that can be connected to `peer`.
  abstract PacketSocket packetsTo(InetSocketAddress peer) throws IOException;
}
