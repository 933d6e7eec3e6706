package dev.skein.ingress.http;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpHandler;
import com.sun.net.httpserver.HttpServer;
import dev.skein.proto.v1.MeshEndpoint;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executors;

/// Servers behind a [TestProxy]: the JDK's, and one whose bytes the test writes.
final class Replicas {
  static final InetAddress LOOPBACK = InetAddress.ofLiteral("127.0.0.1");
  static final String OK = "HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nok\n";

  private final ServerSocket listener = new ServerSocket(0, 200, LOOPBACK);
  private final List<AutoCloseable> opened = new ArrayList<>(List.of(listener));
  final MeshEndpoint scripted = TestProxy.endpoint("scripted", listener.getLocalPort());

  Replicas() throws IOException {
    listener.setSoTimeout(60_000);
  }

  /// Answers with its name and the length of the request's body.
  MeshEndpoint server(String name) throws IOException {
    return server(
        name,
        exchange -> {
          try (exchange) {
            var body =
                (name + " " + exchange.getRequestBody().readAllBytes().length + "\n")
                    .getBytes(US_ASCII);
            exchange.sendResponseHeaders(200, body.length);
            exchange.getResponseBody().write(body);
          }
        });
  }

  MeshEndpoint server(String name, HttpHandler handler) throws IOException {
    var server = HttpServer.create(new InetSocketAddress(LOOPBACK, 0), 200, "/", handler);
    server.setExecutor(Executors.newVirtualThreadPerTaskExecutor());
    server.start();
    opened.add(() -> server.stop(0));
    return TestProxy.endpoint(name, server.getAddress().getPort());
  }

  /// Holds for later connections to [#scripted]. A buffer that shrinks in use would drop packets.
  void limitReceiveBuffers(int bytes) throws IOException {
    listener.setReceiveBufferSize(bytes);
  }

  /// The next connection to [#scripted].
  Socket accept() throws IOException {
    var socket = listener.accept();
    socket.setSoTimeout(60_000);
    return closing(socket);
  }

  <T extends AutoCloseable> T closing(T resource) {
    opened.add(resource);
    return resource;
  }

  void close() throws Exception {
    for (var each : opened) {
      each.close();
    }
  }

  static void send(Socket socket, String text) throws IOException {
    socket.getOutputStream().write(text.getBytes(US_ASCII));
  }

  static String head(Socket socket) throws IOException {
    var text = new StringBuilder();
    while (text.indexOf("\r\n\r\n") < 0) {
      int next = socket.getInputStream().read();
      assertThat(next).as("the byte after %s", text).isNotNegative();
      text.append((char) next);
    }
    return text.toString();
  }

  static String rest(Socket socket) throws IOException {
    return new String(socket.getInputStream().readAllBytes(), US_ASCII);
  }
}
