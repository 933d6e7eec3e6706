package dev.skein.worker.image.registry;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;

/// Gives prepared answers in turn, byte for byte, and notes the requests.
final class ScriptedServer implements AutoCloseable {
  /// Instead of an answer.
  static final String HANG_UP = "";

  private final ServerSocket server = new ServerSocket(0, 8, InetAddress.ofLiteral("127.0.0.1"));
  private final Queue<String> answers = new ConcurrentLinkedQueue<>();

  /// Each with its headers and body.
  final List<String> requests = new CopyOnWriteArrayList<>();

  ScriptedServer() throws IOException {
    Thread.ofVirtual().start(this::serve);
  }

  static String answer(int status, String... headers) {
    return answerWith(status, "", headers);
  }

  static String answerWith(int status, String body, String... headers) {
    var head = new StringBuilder("HTTP/1.1 " + status + " Said\r\nConnection: close\r\n");
    for (var header : headers) {
      head.append(header).append("\r\n");
    }
    return head + "Content-Length: " + body.length() + "\r\n\r\n" + body;
  }

  void willAnswer(String... next) {
    answers.addAll(List.of(next));
  }

  int port() {
    return server.getLocalPort();
  }

  String host() {
    return "127.0.0.1:" + port();
  }

  private void serve() {
    while (!server.isClosed()) {
      try (var client = server.accept()) {
        requests.add(request(client));
        var next = answers.poll();
        client.getOutputStream().write((next == null ? answer(418) : next).getBytes(ISO_8859_1));
      } catch (IOException e) {
        // The client has left, or the test is over.
      }
    }
  }

  private static String request(Socket client) throws IOException {
    var in = new BufferedReader(new InputStreamReader(client.getInputStream(), ISO_8859_1));
    var request = new StringBuilder();
    var length = 0;
    for (var line = in.readLine(); line != null && !line.isEmpty(); line = in.readLine()) {
      request.append(line).append('\n');
      if (line.startsWith("Content-Length: ")) {
        length = Integer.parseInt(line.substring("Content-Length: ".length()));
      }
    }
    for (var i = 0; i < length; i++) {
      request.append((char) in.read());
    }
    return request.toString();
  }

  @Override
  public void close() throws IOException {
    server.close();
  }
}
