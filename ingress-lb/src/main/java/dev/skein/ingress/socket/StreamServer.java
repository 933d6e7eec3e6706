package dev.skein.ingress.socket;

import io.netty.channel.IoEventLoop;
import io.netty.channel.IoHandle;
import io.netty.channel.IoRegistration;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/// A listening TCP socket, confined to its event loop's thread.
public abstract sealed class StreamServer permits EpollStreamServer, NioStreamServer {
  private @Nullable Runnable acceptable;
  private @Nullable IoRegistration registration;

  /// Calls `listener` from now on when there may be connections to accept.
  public final void register(IoEventLoop loop, Runnable listener) throws IOException {
    acceptable = listener;
    registration = Transport.register(loop, handle());
    armed(registration);
  }

  /// The next connection, or null when there is none now.
  public abstract @Nullable StreamSocket accept() throws IOException;

  abstract IoHandle handle();

  abstract void armed(IoRegistration with);

  abstract void closeNow() throws IOException;

  public final void dispose() throws IOException {
    acceptable = null;
    try {
      closeNow();
    } finally {
      if (registration != null) {
        registration.cancel();
      }
    }
  }

  final void deliver() {
    if (acceptable != null) {
      acceptable.run();
    }
  }
}
