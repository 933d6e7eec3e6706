package dev.skein.ingress.socket;

import io.netty.buffer.ByteBuf;
import io.netty.channel.IoEventLoop;
import io.netty.channel.IoHandle;
import io.netty.channel.IoRegistration;
import java.io.IOException;
import java.net.InetSocketAddress;
import org.jspecify.annotations.Nullable;

/// A non-blocking TCP socket, confined to its event loop's thread.
///
/// Replaces Netty's channels on the byte path: a relay needs no pipeline, promises or outbound
/// buffer, and an edge-triggered socket that is armed once saves six to eight `epoll_ctl` calls of
/// a short connection.
///
/// Events may be spurious. Epoll reports each change only once, so a reader that stops early must
/// remember that more bytes may be there.
public abstract sealed class StreamSocket implements LoopSocket
    permits EpollStreamSocket, NioStreamSocket {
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

  private @Nullable Events events;
  private @Nullable IoRegistration registration;
  private boolean closing;

  /// Starts to deliver events. Call it after [#connect]: an unconnected socket reports a hang-up.
  public final void register(IoEventLoop loop, Events listener) throws IOException {
    events = listener;
    registration = Transport.register(loop, handle());
    armed(registration);
  }

  /// Starts to connect. Returns whether the connection is there already; otherwise a writable event
  /// reports the end of the attempt.
  public abstract boolean connect(InetSocketAddress address) throws IOException;

  /// Whether the attempt has succeeded; false while it is under way.
  ///
  /// @throws IOException when it failed
  public abstract boolean finishConnect() throws IOException;

  /// Appends at most `max` bytes to the buffer. Returns their number, 0 when there are none now, or
  /// -1 at the end.
  public abstract int read(ByteBuf into, int max) throws IOException;

  /// Writes as many of the buffer's readable bytes as the kernel takes.
  public abstract void write(ByteBuf from) throws IOException;

  /// Sends FIN; reading goes on.
  public abstract void shutdownOutput() throws IOException;

  /// Selects the events to wait for; only level-triggered transports need it.
  public abstract void interest(boolean connect, boolean read, boolean write);

  /// Makes the coming close a reset.
  public abstract void resetOnClose() throws IOException;

  /// The peer's address.
  public abstract InetSocketAddress remoteAddress() throws IOException;

  /// The address at this end.
  public abstract InetSocketAddress localAddress() throws IOException;

  abstract IoHandle handle();

  abstract void armed(IoRegistration with);

  abstract void closeNow() throws IOException;

  @Override
  public final boolean beginClose() {
    boolean first = !closing;
    closing = true;
    return first;
  }

  /// Closes the socket and ends its registration. Must wait for the end of the current batch of
  /// events: the kernel reuses the descriptor's number, and the next socket would get the rest of
  /// the batch's events.
  @Override
  public final void dispose() throws IOException {
    closing = true;
    // Closing first saves the call that takes the socket out of the epoll set.
    try {
      closeNow();
    } finally {
      if (registration != null) {
        registration.cancel();
      }
    }
  }

  final void deliver(boolean readable, boolean writable, boolean hangup, boolean broken) {
    if (!closing && events != null) {
      try {
        events.ready(readable, writable, hangup, broken);
      } catch (RuntimeException bug) {
        // If it went further, all other connections would lose their edge-triggered events for
        // good.
        events.failed(bug);
      }
    }
  }
}
