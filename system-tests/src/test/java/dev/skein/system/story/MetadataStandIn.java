package dev.skein.system.story;

import dev.skein.host.net.Namespace;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.util.List;

/// A server at the address of cloud metadata, in the test's own network between the nodes.
record MetadataStandIn(ServerSocketChannel server) implements AutoCloseable {
  private static final InetSocketAddress ADDRESS = new InetSocketAddress("169.254.169.254", 80);

  /// The nodes' default routes lead to it.
  static MetadataStandIn start(StoryCluster cluster) throws IOException {
    var outside = cluster.outside();
    outside.ip(List.of("address replace " + ADDRESS.getHostString() + "/32 dev lo"));
    ServerSocketChannel server = outside.call(ServerSocketChannel::open);
    server.configureBlocking(false);
    return new MetadataStandIn(server.bind(ADDRESS));
  }

  boolean isReachedFrom(Namespace from, int timeoutMillis) {
    try (var socket = from.call(SocketChannel::open).socket()) {
      socket.connect(ADDRESS, timeoutMillis);
      // Keeps the backlog from filling up.
      for (var accepted = server.accept(); accepted != null; accepted = server.accept()) {
        accepted.close();
      }
      return true;
    } catch (IOException refused) {
      return false;
    }
  }

  @Override
  public void close() throws IOException {
    server.close();
  }
}
