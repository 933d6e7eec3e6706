package dev.skein.system.story;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.host.net.Namespace;
import dev.skein.testcluster.Await;
import java.io.BufferedReader;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.channels.SocketChannel;

/// One connection to the port on which the small guest counts.
final class Counter implements Closeable {
  private static final int PORT = 7000;

  /// More lines than can be under way.
  private static final int FRESH = 10;

  private final Socket socket;
  private final BufferedReader lines;
  private int last;

  Counter(Namespace from, String host) throws IOException {
    socket = from.call(SocketChannel::open).socket();
    socket.connect(new InetSocketAddress(host, PORT), (int) Await.SOON.toMillis());
    socket.setSoTimeout((int) Await.SOON.toMillis());
    lines = new BufferedReader(new InputStreamReader(socket.getInputStream(), US_ASCII));
    next();
  }

  /// Fails unless the numbers so far have no gap, and new ones follow.
  void assertGoesOn() throws IOException {
    while (lines.ready()) {
      next();
    }
    for (var i = 0; i < FRESH; i++) {
      next();
    }
  }

  private void next() throws IOException {
    try {
      assertThat(lines.readLine()).as(socket.toString()).isEqualTo(Integer.toString(++last));
    } catch (IOException e) {
      throw new IOException(socket + " has counted to " + last, e);
    }
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
