package dev.skein.bench.mesh;

import dev.skein.common.time.RealTime;
import dev.skein.host.net.Namespace;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;

/// Sends bytes to every client as fast as it reads them, and measures the rate.
@RealTime
public final class BulkSource implements Closeable {
  private static final int CHUNK_BYTES = 256 * 1024;

  private final ServerSocketChannel server;

  /// Starts to serve on a port of a namespace.
  public BulkSource(Namespace host, int port) throws IOException {
    server = host.call(ServerSocketChannel::open);
    server.bind(new InetSocketAddress(port));

    Thread.ofPlatform().daemon().start(this::serve);
  }

  /// Megabytes a second over one connection during `seconds`.
  public static double megabytesPerSecond(Namespace from, InetSocketAddress to, int seconds)
      throws IOException {
    var buffer = ByteBuffer.allocateDirect(CHUNK_BYTES);
    try (var channel = from.call(() -> SocketChannel.open(to))) {
      long start = System.nanoTime();
      long end = start + seconds * 1_000_000_000L;
      long bytes = 0;
      while (System.nanoTime() - end < 0) {
        int count = channel.read(buffer.clear());
        if (count < 0) {
          throw new IOException("the source ended early after " + bytes + " bytes");
        }
        bytes += count;
      }
      return bytes / 1e6 / ((System.nanoTime() - start) / 1e9);
    }
  }

  @Override
  public void close() throws IOException {
    server.close();
  }

  private void serve() {
    try {
      while (true) {
        var channel = server.accept();
        Thread.ofPlatform().daemon().start(() -> send(channel));
      }
    } catch (IOException e) {
      // Closed.
    }
  }

  private static void send(SocketChannel channel) {
    var chunk = ByteBuffer.allocateDirect(CHUNK_BYTES);
    try (channel) {
      while (channel.isConnected()) {
        channel.write(chunk.clear());
      }
    } catch (IOException e) {
      // The measurement is over.
    }
  }
}
