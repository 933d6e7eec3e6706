package dev.skein.ingress.socket;

import io.netty.channel.IoEventLoop;
import io.netty.channel.IoHandle;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.IoRegistration;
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
    public IoHandlerFactory ioHandlerFactory() {
      return EpollIoHandler.newFactory();
    }

    @Override
    public StreamServer listen(InetSocketAddress address, int backlog) throws IOException {
      return EpollStreamServer.listen(address, backlog);
    }

    @Override
    public StreamSocket stream(InetAddress peer) throws IOException {
      return EpollStreamSocket.open(peer);
    }

    @Override
    public PacketSocket packets(InetSocketAddress address) throws IOException {
      return EpollPacketSocket.bind(address);
    }

    @Override
    public PacketSocket packetsTo(InetSocketAddress peer) throws IOException {
      return EpollPacketSocket.open(peer);
    }
  },

  /// The JDK's selectors, available everywhere.
  NIO {
    @Override
    public IoHandlerFactory ioHandlerFactory() {
      return NioIoHandler.newFactory();
    }

    @Override
    public StreamServer listen(InetSocketAddress address, int backlog) throws IOException {
      return NioStreamServer.listen(address, backlog);
    }

    @Override
    public StreamSocket stream(InetAddress peer) throws IOException {
      return NioStreamSocket.open();
    }

    @Override
    public PacketSocket packets(InetSocketAddress address) throws IOException {
      return NioPacketSocket.bind(address);
    }

    @Override
    public PacketSocket packetsTo(InetSocketAddress peer) throws IOException {
      return NioPacketSocket.open();
    }
  };

  /// Epoll if it is preferred and available.
  public static Transport choose(boolean preferNative) {
    return preferNative && Epoll.isAvailable() ? EPOLL : NIO;
  }

  /// Makes the handlers of event loops for these sockets.
  public abstract IoHandlerFactory ioHandlerFactory();

  /// Opens a listening socket. Its connections have TCP_NODELAY and SO_KEEPALIVE.
  public abstract StreamServer listen(InetSocketAddress address, int backlog) throws IOException;

  /// Opens an unconnected socket that can reach `peer`.
  public abstract StreamSocket stream(InetAddress peer) throws IOException;

  /// Opens a UDP socket that receives the datagrams for `address`.
  public abstract PacketSocket packets(InetSocketAddress address) throws IOException;

  /// Opens a UDP socket that can be connected to `peer`.
  public abstract PacketSocket packetsTo(InetSocketAddress peer) throws IOException;

  static IoRegistration register(IoEventLoop io, IoHandle handle) throws IOException {
    var future = io.register(handle);
    var registration = future.getNow();
    if (registration == null) {
      throw new IOException("the event loop takes no socket: it is shutting down", future.cause());
    }
    return registration;
  }
}
