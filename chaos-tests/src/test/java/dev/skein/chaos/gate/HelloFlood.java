package dev.skein.chaos.gate;

import dev.skein.host.net.Namespace;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.security.NoSuchAlgorithmException;
import java.util.Arrays;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import javax.net.ssl.SSLContext;

/// Clients that begin one TLS handshake after another and finish none. They repeat one hello, so
/// only the server computes. Thread-safe.
final class HelloFlood implements AutoCloseable {
  /// Fewer answers would be no flood.
  static final int ANSWERS_MIN = 500;

  private static final int CLIENTS = 32;
  private static final int TIMEOUT_MS = 5_000;
  private static final int HANDSHAKE_RECORD = 22;

  private final InetSocketAddress address;
  private final byte[] hello;
  private final AtomicInteger answered = new AtomicInteger();
  private final ExecutorService clients = Executors.newFixedThreadPool(CLIENTS);

  /// Starts to connect.
  ///
  /// @param network the clients' network namespace
  HelloFlood(Namespace network, InetSocketAddress address, String host) throws IOException {
    this.address = address;
    hello = hello(host);
    for (var i = 0; i < CLIENTS; i++) {
      var _ = clients.submit(() -> network.call(this::greet));
    }
  }

  private static byte[] hello(String host) throws IOException {
    try {
      var engine = SSLContext.getDefault().createSSLEngine(host, 0);
      engine.setUseClientMode(true);
      var bytes = ByteBuffer.allocate(engine.getSession().getPacketBufferSize());
      engine.wrap(ByteBuffer.allocate(0), bytes);
      return Arrays.copyOf(bytes.array(), bytes.position());
    } catch (NoSuchAlgorithmException e) {
      throw new IOException(e);
    }
  }

  private HelloFlood greet() {
    while (!clients.isShutdown()) {
      if (isAnswered()) {
        answered.incrementAndGet();
      }
    }
    return this;
  }

  private boolean isAnswered() {
    try (var socket = new Socket()) {
      // A reset leaves no port in TIME_WAIT.
      socket.setSoLinger(true, 0);
      socket.setSoTimeout(TIMEOUT_MS);
      socket.connect(address, TIMEOUT_MS);
      socket.getOutputStream().write(hello);
      return socket.getInputStream().read() == HANDSHAKE_RECORD;
    } catch (IOException e) {
      return false;
    }
  }

  /// The number of hellos that the server has answered with its own.
  int answered() {
    return answered.get();
  }

  @Override
  public void close() {
    clients.close();
  }
}
