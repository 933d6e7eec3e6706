package dev.skein.cli.dev;

import dev.skein.cli.framework.FailureException;
import java.io.IOException;
import java.net.BindException;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.channels.SocketChannel;
import java.util.HashMap;
import java.util.Map;

/// Keeps other local clusters from choosing the ports of this one's routes, although nothing
/// listens there before the first route.
///
/// A reservation is a socket that is bound to an unused loopback address and does not listen. With
/// `SO_REUSEADDR`, which servers set, the port can still be bound. Not thread-safe.
final class RoutePortLocks implements AutoCloseable {
  private static final String UNUSED = "127.77.255.254";
  private static final int TRIES = 250;

  private final Map<Integer, SocketChannel> reserved = new HashMap<>();

  /// Reserves `usual` if this user can have it, or else the first free port from `otherwise`.
  int choose(int usual, int otherwise) throws IOException {
    for (var i = 0; i <= TRIES; i++) {
      var port = i == 0 ? usual : otherwise + i - 1;
      try {
        bind(new InetSocketAddress(port), true).close();
        var own = bind(new InetSocketAddress(UNUSED, port), false);
        reserved.put(port, own.setOption(StandardSocketOptions.SO_REUSEADDR, true));
        return port;
      } catch (BindException e) {
        // The port needs root, or a program listens there, or another cluster has reserved it.
      }
    }
    throw new FailureException("no port from " + otherwise + " on is free");
  }

  /// Reserves a port that the cluster has already.
  void keep(int port) {
    try {
      if (!reserved.containsKey(port)) {
        reserved.put(port, bind(new InetSocketAddress(UNUSED, port), true));
      }
    } catch (IOException e) {
      // No other cluster can choose the port either.
    }
  }

  private static SocketChannel bind(InetSocketAddress at, boolean shared) throws IOException {
    var channel = SocketChannel.open();
    try {
      return channel.setOption(StandardSocketOptions.SO_REUSEADDR, shared).bind(at);
    } catch (IOException e) {
      channel.close();
      throw e;
    }
  }

  @Override
  public void close() throws IOException {
    for (var channel : reserved.values()) {
      channel.close();
    }
  }
}
