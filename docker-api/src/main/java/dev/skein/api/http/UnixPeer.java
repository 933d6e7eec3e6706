package dev.skein.api.http;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import dev.skein.host.libc.Libc;
import io.netty.channel.Channel;
import io.netty.channel.unix.DomainSocketChannel;
import java.io.IOException;
import java.lang.foreign.Arena;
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
      var result = Libc.attempt("ioctl", unix.fd().intValue(), SIOCOUTQ, bytes);
      return result == 0 && bytes.get(JAVA_INT, 0) > 0;
    }
  }
}
