package dev.skein.ingress.socket;

import io.netty.buffer.ByteBuf;
import io.netty.channel.IoEventLoop;
import io.netty.channel.IoHandle;
import io.netty.channel.IoRegistration;
import java.io.IOException;
import java.net.InetSocketAddress;
import org.jspecify.annotations.Nullable;

/// A non-blocking UDP socket, confined to its event loop's thread.
///
/// Replaces Netty's channels, which drop empty datagrams both ways. Datagrams that the kernel has
/// no room for are dropped.
public abstract sealed class PacketSocket implements LoopSocket
    permits EpollPacketSocket, NioPacketSocket {
  private @Nullable Runnable readable;
  private @Nullable IoRegistration registration;
  private boolean closing;

  /// Calls `listener` from now on while there is a datagram or an error to receive.
  public final void register(IoEventLoop loop, Runnable listener) throws IOException {
    readable = listener;
    registration = Transport.register(loop, handle());
    armed(registration);
  }

  /// Restricts the socket to this peer, in both directions.
  public abstract void connect(InetSocketAddress peer) throws IOException;

  /// Reads one datagram and returns its sender, or null when there is none now.
  ///
  /// @throws IOException when the peer of a connected socket can't be reached
  public abstract @Nullable InetSocketAddress receive(ByteBuf into) throws IOException;

  /// Sends all readable bytes as one datagram to the peer that the socket is connected to.
  ///
  /// @throws IOException when the peer can't be reached
  public abstract void send(ByteBuf datagram) throws IOException;

  /// Sends all readable bytes as one datagram.
  ///
  /// @throws IOException when there is no route to the address
  public abstract void send(ByteBuf datagram, InetSocketAddress to) throws IOException;

  abstract IoHandle handle();

  abstract void armed(IoRegistration with);

  abstract void closeNow() throws IOException;

  @Override
  public final boolean beginClose() {
    boolean first = !closing;
    closing = true;
    return first;
  }

  @Override
  public final void dispose() throws IOException {
    closing = true;
    try {
      closeNow();
    } finally {
      if (registration != null) {
        registration.cancel();
      }
    }
  }

  final void deliver() {
    if (!closing && readable != null) {
      readable.run();
    }
  }
}
