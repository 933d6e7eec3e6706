package dev.skein.api.http;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.netty.channel.Channel;
import io.netty.channel.unix.DomainSocketChannel;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.invoke.MethodHandle;
import java.nio.ByteBuffer;

/// What Linux tells about the other end of a unix socket. Call it on the channel's event loop,
/// where the descriptor can't be closed meanwhile.
final class UnixPeer {
  private static final long SIOCOUTQ = 0x5411;
  private static final ByteBuffer NOTHING = ByteBuffer.allocateDirect(1);

  private UnixPeer() {}

  /// Whether the client has closed both directions, and not only its sending side.
  static boolean isGone(DomainSocketChannel channel) {
    try {
      return !channel.isActive() || channel.fd().write(NOTHING, 0, 0) < 0;
    } catch (IOException brokenPipe) {
      return true;
    }
  }

  /// Whether the client has yet to read some of what was sent. False for other sockets.
  static boolean hasUnread(Channel channel) {
    if (!(channel instanceof DomainSocketChannel unix) || !unix.isActive()) {
      return false;
    }
    try (var arena = Arena.ofConfined()) {
      var bytes = arena.allocate(JAVA_INT);
      var result = (int) Libc.IOCTL.invokeExact(unix.fd().intValue(), SIOCOUTQ, bytes);
      return result == 0 && bytes.get(JAVA_INT, 0) > 0;
    } catch (Throwable e) {
      throw new IllegalStateException("ioctl can't be called", e);
    }
  }

  /// Linked at its first use.
  private static final class Libc {
    @SuppressWarnings("restricted") // Netty has no call for it.
    private static final MethodHandle IOCTL =
        Linker.nativeLinker()
            .downcallHandle(
                Linker.nativeLinker().defaultLookup().findOrThrow("ioctl"),
                FunctionDescriptor.of(JAVA_INT, JAVA_INT, JAVA_LONG, ADDRESS),
                Linker.Option.firstVariadicArg(2));
  }
}
