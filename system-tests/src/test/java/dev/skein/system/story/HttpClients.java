package dev.skein.system.story;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import dev.skein.host.net.Namespace;
import dev.skein.testcluster.Await;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.Stream;

/// HTTP clients, each of which connects again as soon as it has its answer. None tries twice.
final class HttpClients implements AutoCloseable {
  private static final int CLIENTS = 4;
  private static final Duration PATIENCE = Duration.ofMinutes(1);

  private final Queue<String> answers = new ConcurrentLinkedQueue<>();
  private final List<Thread> clients;
  private volatile boolean closed;

  HttpClients(Namespace from, String host, int port) {
    var to = new InetSocketAddress(host, port);
    clients =
        Stream.generate(() -> Thread.startVirtualThread(() -> run(from, to)))
            .limit(CLIENTS)
            .toList();
  }

  private void run(Namespace from, InetSocketAddress to) {
    while (!closed) {
      try (var socket = from.call(() -> SocketChannel.open().socket())) {
        socket.connect(to, (int) PATIENCE.toMillis());
        socket.setSoTimeout((int) PATIENCE.toMillis());
        socket
            .getOutputStream()
            .write(
                "GET /slow?ms=50 HTTP/1.1\r\nHost: web\r\nConnection: close\r\n\r\n"
                    .getBytes(US_ASCII));
        answers.add(new String(socket.getInputStream().readAllBytes(), US_ASCII));
      } catch (IOException e) {
        answers.add(to + ": " + e);
      }
    }
  }

  void awaitAnswers(int more) throws Exception {
    int wanted = answers.size() + more;
    Await.until(
        "answers go on", PATIENCE, () -> assertThat(answers.size()).isGreaterThanOrEqualTo(wanted));
  }

  /// Waits for the open requests, and fails if any request has failed.
  @Override
  public void close() {
    closed = true;
    clients.forEach(client -> assertDoesNotThrow(() -> client.join()));
    assertThat(answers).filteredOn(answer -> !answer.startsWith("HTTP/1.1 200")).isEmpty();
  }
}
