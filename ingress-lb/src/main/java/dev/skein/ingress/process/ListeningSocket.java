package dev.skein.ingress.process;

import dev.skein.host.libc.Libc;
import io.netty.channel.unix.Socket;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.HexFormat;

/// One descriptor of a listening socket. The socket listens until all its descriptors are closed.
record ListeningSocket(int descriptor, InetSocketAddress address) {
  /// Takes a descriptor that another process has sent.
  static ListeningSocket received(int descriptor) throws IOException {
    var address = descriptor > 0 ? new Socket(descriptor).localAddress() : null;
    if (address == null) {
      throw new IOException("a listening socket did not arrive");
    }
    return new ListeningSocket(descriptor, address);
  }

  /// The same for every wildcard address, whatever its family.
  static String name(InetSocketAddress address) {
    var host = address.getAddress();
    return (host.isAnyLocalAddress() ? "*" : HexFormat.of().formatHex(host.getAddress()))
        + ":"
        + address.getPort();
  }

  String name() {
    return name(address);
  }

  ListeningSocket copy() throws IOException {
    return new ListeningSocket(Libc.call("dup", descriptor), address);
  }

  void close() {
    var _ = Libc.attempt("close", descriptor);
  }
}
