package dev.skein.ingress.socket;

import io.netty.channel.IoEventLoop;
import io.netty.channel.epoll.EpollIoOps;
import java.io.IOException;
import java.net.InetSocketAddress;
import org.jspecify.annotations.Nullable;

/// A listening TCP socket, edge-triggered: accept until none is left, or call again.
public final class StreamServer extends LoopSocket {
  private static final EpollIoOps ARMED = EpollIoOps.EPOLLIN.with(EpollIoOps.EPOLLET);

  /// Room for the peer's address as Netty encodes it: length, address, scope and port.
  private static final int ADDRESS_BYTES = 26;

  private final byte[] peer = new byte[ADDRESS_BYTES];

  private StreamServer(InetSocket socket) {
    super(socket);
  }

  /// Opens the socket. Its connections have TCP_NODELAY and SO_KEEPALIVE.
  public static StreamServer listen(InetSocketAddress address, int backlog) throws IOException {
    var socket = InetSocket.open(address.getAddress());
    try {
      // Otherwise connections in TIME_WAIT would keep a restarted daemon from its ports.
      socket.setReuseAddress(true);
      // Accepted sockets inherit these two on Linux.
      socket.setTcpNoDelay(true);
      socket.setKeepAlive(true);
      socket.bind(address);
      socket.listen(backlog);
    } catch (IOException e) {
      socket.close();
      throw e;
    }
    return new StreamServer(socket);
  }

  /// Takes over the descriptor of a socket that [#listen] has opened, also in another process.
  public static StreamServer adopt(int descriptor) {
    return new StreamServer(new InetSocket(descriptor));
  }

  /// Where the socket listens.
  public InetSocketAddress localAddress() throws IOException {
    var address = socket.localAddress();
    if (address == null) {
      throw new IOException("descriptor " + socket.intValue() + " is no bound socket");
    }
    return address;
  }

  /// Calls `listener` from now on when there may be connections to accept.
  public void register(IoEventLoop loop, Runnable listener) throws IOException {
    arm(loop, ARMED, _ -> listener.run());
  }

  /// The next connection, or null when there is none now.
  public @Nullable StreamSocket accept() throws IOException {
    int fd = socket.accept(peer);
    return fd < 0 ? null : new StreamSocket(new InetSocket(fd));
  }
}
