package dev.skein.ingress.socket;

import io.netty.channel.IoEvent;
import io.netty.channel.IoEventLoop;
import io.netty.channel.IoRegistration;
import io.netty.channel.epoll.EpollIoEvent;
import io.netty.channel.epoll.EpollIoHandle;
import io.netty.channel.epoll.EpollIoOps;
import io.netty.channel.unix.FileDescriptor;
import java.io.IOException;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/// A non-blocking socket on an event loop's epoll set, confined to that loop's thread.
public abstract sealed class LoopSocket implements EpollIoHandle
    permits PacketSocket, StreamServer, StreamSocket {
  final InetSocket socket;

  private IntConsumer listener = _ -> {};
  private @Nullable IoRegistration registration;
  private boolean closing;

  LoopSocket(InetSocket socket) {
    this.socket = socket;
  }

  /// Waits for the `wanted` events from now on, and passes the bits of each event to `listener`.
  final void arm(IoEventLoop loop, EpollIoOps wanted, IntConsumer listener) throws IOException {
    this.listener = listener;
    var future = loop.register(this);
    registration = future.getNow();
    if (registration == null) {
      throw new IOException("the event loop takes no socket: it is shutting down", future.cause());
    }
    registration.submit(wanted);
  }

  /// Stops events; false if it was called before. [#dispose] must follow.
  public final boolean beginClose() {
    boolean first = !closing;
    closing = true;
    return first;
  }

  /// Closes the socket and ends its registration. Must wait for the end of the current batch of
  /// events: the kernel reuses the descriptor's number, and the next socket would get the rest of
  /// the batch's events.
  public final void dispose() throws IOException {
    // Closing first saves the call that takes the socket out of the epoll set.
    try {
      close();
    } finally {
      if (registration != null) {
        registration.cancel();
      }
    }
  }

  /// Like [#dispose] for a socket that another process has too: closing alone would leave it in the
  /// epoll set.
  public final void disposeShared() throws IOException {
    if (registration != null) {
      registration.cancel();
    }
    close();
  }

  @Override
  public final FileDescriptor fd() {
    return socket;
  }

  @Override
  public final void handle(IoRegistration source, IoEvent event) {
    if (!closing) {
      listener.accept(((EpollIoEvent) event).ops().value());
    }
  }

  /// For the event loop, when it shuts down. Others call [#dispose].
  @Override
  public final void close() throws IOException {
    closing = true;
    socket.close();
  }
}
