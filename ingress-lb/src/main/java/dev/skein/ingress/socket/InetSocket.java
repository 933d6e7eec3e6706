package dev.skein.ingress.socket;

import io.netty.channel.socket.SocketProtocolFamily;
import io.netty.channel.unix.Socket;
import java.net.Inet4Address;
import java.net.InetAddress;

/// Netty's native socket, of the IP family that an address needs.
final class InetSocket extends Socket {
  InetSocket(int fd) {
    super(fd);
  }

  static InetSocket open(InetAddress address) {
    return new InetSocket(newSocketStream0(family(address)));
  }

  static InetSocket openPacket(InetAddress address) {
    return new InetSocket(newSocketDgram0(family(address)));
  }

  /// The wildcard address gets IPv6 where the machine has it: such a socket takes IPv4 too.
  private static SocketProtocolFamily family(InetAddress address) {
    boolean v4 = address instanceof Inet4Address;
    return v4 && !(address.isAnyLocalAddress() && isIPv6Preferred())
        ? SocketProtocolFamily.INET
        : SocketProtocolFamily.INET6;
  }
}
