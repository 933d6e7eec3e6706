package dev.skein.ingress.proxy;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpServer;
import dev.skein.ingress.Await;
import dev.skein.ingress.Endpoint;
import dev.skein.ingress.EndpointTable;
import dev.skein.ingress.MeshConfig;
import dev.skein.ingress.PublishedPort;
import dev.skein.ingress.TestClient;
import dev.skein.proto.v1.AppProtocol;
import dev.skein.proto.v1.PortOptions;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.ProxyProtocol;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class HttpMeshTest {
  private static final InetAddress NODE = InetAddress.ofLiteral("127.0.0.1");
  private static final String GET = "GET / HTTP/1.1\r\nHost: x\r\n\r\n";
  private static final String POST = "POST / HTTP/1.1\r\nHost: x\r\n";
  private static final String OK = "HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nok\n";

  private final int port = FreePort.find();
  private final List<AutoCloseable> opened = new ArrayList<>();
  private final Set<String> drained = ConcurrentHashMap.newKeySet();
  private final PortOptions.Builder options =
      PortOptions.newBuilder().setApp(AppProtocol.APP_PROTOCOL_HTTP);
  private final AtomicLong skippedNanos = new AtomicLong();
  private final ProxyMesh mesh;
  private final ServerSocket scripted = new ServerSocket(0, 10, NODE);
  private final TestClient client;

  HttpMeshTest() throws IOException {
    mesh =
        new ProxyMesh(
            MeshConfig.defaults(NODE).withEventLoopThreads(1),
            () -> System.nanoTime() + skippedNanos.get());
    mesh.onDrained(drained::add);
    scripted.setSoTimeout(60_000);
    apply(endpoint("scripted", scripted.getLocalPort()));
    client = new TestClient(NODE, port);
  }

  @AfterEach
  void nothingIsLeft() throws Exception {
    try (mesh;
        scripted) {
      client.close();
      for (var each : opened) {
        each.close();
      }
      Await.until(
          "all is released",
          () ->
              mesh.stats().ports().stream().allMatch(each -> each.open() == 0)
                  && mesh.buffersInUse() <= 1);
    }
  }

  @Test
  void oneConnectionsRequestsTakeTurnsAndLeaveADrainingReplica() throws IOException {
    var a = server("a");
    var b = server("b");
    apply(a, b);
    client.send(GET.repeat(4));
    assertThat(List.of(answer(), answer(), answer(), answer()))
        .containsExactlyInAnyOrder("a 0", "b 0", "a 0", "b 0");
    apply(a.draining(), b, endpoint("dead", FreePort.find()));
    Await.until("the idle client holds no replica", () -> drained.contains("a"));
    client.send(GET.repeat(2));
    assertThat(List.of(answer(), answer())).containsOnly("b 0");
  }

  @Test
  void aLargeChunkedBodyFollowsTheInterimAnswer() throws IOException {
    apply(server("a"));
    client.send(POST + "Expect: 100-continue\r\nTransfer-Encoding: chunked\r\n\r\n");
    assertThat(head(client.socket)).startsWith("HTTP/1.1 100");
    client.send(("10000\r\n" + "x".repeat(0x10000) + "\r\n").repeat(200) + "0\r\n\r\n");
    client.socket.shutdownOutput();
    assertThat(client.rest()).endsWith("a " + 200 * 0x10000 + "\n");
  }

  @Test
  void anAnswerThatEndsByClosingKeepsTheClientsConnection() throws IOException {
    client.send(GET);
    try (var replica = accept()) {
      assertThat(head(replica)).contains("X-Forwarded-For: 127.0.0.1");
      send(replica, "HTTP/1.0 200 OK\r\nConnection: close\r\n\r\nx");
    }
    assertThat(head(client.socket)).contains("chunked").doesNotContain("close");
    assertThat(head(client.socket)).isEqualTo("1\r\nx\r\n0\r\n\r\n");
    client.send("HEAD / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
    var replica = accept();
    head(replica);
    send(replica, "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n");
    assertThat(client.rest()).contains("Content-Length: 9").endsWith("\r\n\r\n");
  }

  @Test
  void aLargeAnswerArrivesAfterBothSidesHaveClosed() throws IOException {
    client.send(GET);
    client.socket.shutdownOutput();
    var body = "x".repeat(20_000_000);
    var replica = accept();
    assertThat(replica.getInputStream().readAllBytes()).isNotEmpty();
    Thread.startVirtualThread(
        new FutureTask<>(
            () -> {
              try (replica) {
                send(replica, "HTTP/1.1 200 OK\r\nContent-Length: 20000000\r\n\r\n" + body);
                return replica;
              }
            }));
    Await.until(
        "the answer piles up", () -> mesh.stats().ports().getFirst().bytesToClients() > 64_000);
    head(client.socket);
    assertThat(client.rest().length()).isEqualTo(body.length());
  }

  @Test
  void anIdleClientIsLetGoWhenItsPortCloses() throws IOException {
    Await.until("it is accepted", () -> mesh.stats().ports().getFirst().open() == 1);
    mesh.apply(EndpointTable.EMPTY);
    assertThat(client.rest()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"GET", "DELETE"})
  void aLostIdempotentRequestIsRepeatedButNoPost(String method) throws IOException {
    client.send(GET.replace("GET", method));
    try (var replica = accept()) {
      head(replica);
    }
    try (var replica = accept()) {
      head(replica);
      send(replica, OK.replace("OK", "OK\r\nConnection: close"));
    }
    assertThat(answer()).isEqualTo("ok");
    client.send(POST + "\r\n");
    try (var replica = accept()) {
      head(replica);
    }
    assertThat(client.rest()).startsWith("HTTP/1.1 502");
  }

  @ParameterizedTest
  @ValueSource(strings = {"0", "99", "1000"})
  void aStatusWithoutThreeDigitsIsABadGateway(String status) throws IOException {
    client.send(POST + "\r\n");
    var replica = accept();
    head(replica);
    send(replica, OK.replace("200", status));
    assertThat(client.rest()).startsWith("HTTP/1.1 502");
  }

  @Test
  void anAnswerThatBreaksOffIsNotCompleted() throws IOException {
    client.send(GET);
    try (var replica = accept()) {
      head(replica);
      send(replica, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\n");
    }
    assertThatThrownBy(client::rest).isInstanceOf(SocketException.class);
  }

  @Test
  void anUpgradedConnectionCarriesBytesBothWays() throws IOException {
    var upgrade = "Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n";
    client.send("GET / HTTP/1.1\r\nHost: x\r\n" + upgrade);
    try (var replica = accept()) {
      assertThat(head(replica)).contains("Connection: Upgrade");
      send(replica, "HTTP/1.1 101 Switching Protocols\r\n" + upgrade + "early\n");
      assertThat(answer()).isEqualTo("early");
      client.send("no HTTP");
      client.socket.shutdownOutput();
      assertThat(replica.getInputStream().readAllBytes()).asString(US_ASCII).isEqualTo("no HTTP");
      send(replica, "bye");
    }
    assertThat(client.rest()).isEqualTo("bye");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "Content-Length: 4\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
        "Content-Length: 0\r\nContent-Length: 5\r\n\r\n",
        "Content-Length: +0\r\n\r\n",
        "Transfer-Encoding: chunked, identity\r\n\r\n0\r\n\r\n",
        "Transfer-Encoding: xchunked\r\n\r\n",
        "Transfer-Encoding : chunked\r\n\r\n0\r\n\r\n",
        "Transfer-Encoding: chunked\r\n\r\n1;\nx\r\n0\r\n\r\n",
        "Host: y\r\n\r\n"
      })
  void anAmbiguousRequestEndsTheConnection(String rest) throws IOException {
    client.send(POST + rest + GET);
    assertThat(client.rest()).startsWith("HTTP/1.1 400").containsOnlyOnce("HTTP/1.1");
  }

  @Test
  void theConnectionHeaderCannotRemoveTheLength() throws IOException {
    client.send(
        POST + "Connection: content-length, secret\r\nSecret: 1\r\nContent-Length: 1\r\n\r\nx");
    assertThat(head(accept()))
        .containsIgnoringCase("Content-Length: 1")
        .doesNotContainIgnoringCase("secret");
  }

  @ParameterizedTest
  @ValueSource(strings = {"h2c", "websocket"})
  void aClientCannotHideItsAddress(String upgrade) throws IOException {
    client.send(
        POST
            + "Connection: upgrade, X-Forwarded-For\r\nx_forwarded_for: forged\r\n"
            + "Upgrade: "
            + upgrade
            + "\r\n\r\n");
    assertThat(head(accept())).containsOnlyOnce("X-Forwarded-For").doesNotContain("forged", "h2c");
  }

  @Test
  void stalledClientsAreLetGoButNotOneWhoseReplicaIsSlow() throws IOException {
    client.send(GET);
    var slow = accept();
    head(slow);
    try (var halfHead = new TestClient(NODE, port);
        var deaf = new TestClient(NODE, port)) {
      halfHead.send(POST);
      deaf.send(GET);
      var endless = accept();
      head(endless);
      Thread.startVirtualThread(
          new FutureTask<>(
              () -> {
                send(endless, "HTTP/1.1 200 OK\r\n\r\n");
                while (true) {
                  send(endless, "x".repeat(100_000));
                }
              }));
      Await.until(
          "only the waiting client is left",
          () -> {
            skippedNanos.addAndGet(Duration.ofMinutes(2).toNanos());
            return mesh.stats().ports().getFirst().open() == 1;
          });
    }
    send(slow, OK);
    assertThat(answer()).isEqualTo("ok");
  }

  @Test
  void theBinaryProxyHeaderComesFirst() throws IOException {
    options.setProxyProtocol(ProxyProtocol.PROXY_PROTOCOL_V2);
    apply(endpoint("scripted", scripted.getLocalPort()));
    client.send(POST + "\r\n");
    var replica = accept();
    assertThat(HexFormat.of().formatHex(replica.getInputStream().readNBytes(28)))
        .isEqualTo(
            "0d0a0d0a000d0a515549540a2111000c7f0000017f000001%04x%04x",
            client.socket.getLocalPort(), port);
    assertThat(head(replica)).startsWith("POST");
  }

  private void apply(Endpoint... endpoints) {
    mesh.apply(
        new EndpointTable(
            List.of(
                new PublishedPort(
                    "web",
                    port,
                    Protocol.PROTOCOL_TCP,
                    List.of(endpoints),
                    Duration.ofSeconds(60),
                    options.build()))));
  }

  private static Endpoint endpoint(String name, int at) {
    return new Endpoint(name, "127.0.0.1", at, Endpoint.State.READY);
  }

  /// The JDK's server; it answers with its name and the length of the request's body.
  private Endpoint server(String name) throws IOException {
    var server =
        HttpServer.create(
            new InetSocketAddress(NODE, 0),
            0,
            "/",
            exchange -> {
              try (exchange) {
                var body =
                    (name + " " + exchange.getRequestBody().readAllBytes().length + "\n")
                        .getBytes(US_ASCII);
                exchange.sendResponseHeaders(200, body.length);
                exchange.getResponseBody().write(body);
              }
            });
    server.start();
    opened.add(() -> server.stop(0));
    return endpoint(name, server.getAddress().getPort());
  }

  private Socket accept() throws IOException {
    var socket = scripted.accept();
    socket.setSoTimeout(60_000);
    opened.add(socket);
    return socket;
  }

  private String answer() throws IOException {
    head(client.socket);
    return client.line();
  }

  private static void send(Socket socket, String text) throws IOException {
    socket.getOutputStream().write(text.getBytes(US_ASCII));
  }

  private static String head(Socket socket) throws IOException {
    var text = new StringBuilder();
    while (text.indexOf("\r\n\r\n") < 0) {
      int next = socket.getInputStream().read();
      assertThat(next).as("the byte after %s", text).isNotNegative();
      text.append((char) next);
    }
    return text.toString();
  }
}
