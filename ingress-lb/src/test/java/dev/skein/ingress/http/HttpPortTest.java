package dev.skein.ingress.http;

import static dev.skein.ingress.http.Replicas.LOOPBACK;
import static dev.skein.ingress.http.Replicas.OK;
import static dev.skein.ingress.http.Replicas.head;
import static dev.skein.ingress.http.Replicas.send;
import static dev.skein.ingress.http.TestProxy.draining;
import static dev.skein.ingress.http.TestProxy.endpoint;
import static dev.skein.ingress.http.TestProxy.service;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.ingress.Await;
import dev.skein.ingress.TestClient;
import dev.skein.proto.v1.AppProtocol;
import dev.skein.proto.v1.MeshEndpoint;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.PortOptions;
import dev.skein.proto.v1.ProxyProtocol;
import dev.skein.proto.v1.SessionAffinity;
import dev.skein.proto.v1.TrafficPolicy;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketException;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("slow")
class HttpPortTest {
  private static final String GET = "GET / HTTP/1.1\r\nHost: x\r\n\r\n";
  private static final String POST = "POST / HTTP/1.1\r\nHost: x\r\n";

  private final TestProxy front = new TestProxy();
  private final Replicas replicas = new Replicas();
  private final int port = front.port;
  private final PortOptions.Builder options =
      PortOptions.newBuilder().setApp(AppProtocol.APP_PROTOCOL_HTTP);
  private final TestClient client;

  HttpPortTest() throws Exception {
    apply(replicas.scripted);
    client = replicas.closing(new TestClient(LOOPBACK, port));
  }

  @AfterEach
  void nothingIsLeft() throws Exception {
    replicas.close();
    front.close();
  }

  @Test
  void oneConnectionsRequestsTakeTurnsAndLeaveADrainingReplica() throws IOException {
    var a = replicas.server("a");
    var b = replicas.server("b");
    apply(a, b);
    client.send(GET.repeat(4));
    assertThat(List.of(answer(), answer(), answer(), answer()))
        .containsExactlyInAnyOrder("a 0", "b 0", "a 0", "b 0");
    apply(draining(a), b, endpoint("dead", deadPort()));
    Await.until("the idle client holds no replica", () -> front.drained.contains("a"));
    client.send(GET.repeat(2));
    assertThat(List.of(answer(), answer())).containsOnly("b 0");
  }

  @Test
  void aLargeChunkedBodyFollowsTheInterimAnswer() throws IOException {
    apply(replicas.server("a"));
    client.send(POST + "Expect: 100-continue\r\nTransfer-Encoding: chunked\r\n\r\n");
    assertThat(head(client.socket)).startsWith("HTTP/1.1 100");
    client.send(("10000\r\n" + "x".repeat(0x10000) + "\r\n").repeat(200) + "0\r\n\r\n");
    client.socket.shutdownOutput();
    assertThat(client.rest()).endsWith("a " + 200 * 0x10000 + "\n");
  }

  @Test
  void anAnswerThatEndsByClosingKeepsTheClientsConnection() throws IOException {
    client.send(GET);
    try (var replica = replicas.accept()) {
      assertThat(head(replica)).contains("X-Forwarded-For: 127.0.0.1");
      send(replica, "HTTP/1.0 200 OK\r\nConnection: close\r\n\r\nx");
    }
    assertThat(head(client.socket)).contains("chunked").doesNotContain("close");
    assertThat(head(client.socket)).isEqualTo("1\r\nx\r\n0\r\n\r\n");
    client.send("HEAD / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
    var replica = replicas.accept();
    head(replica);
    send(replica, "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n");
    assertThat(client.rest()).contains("Content-Length: 9").endsWith("\r\n\r\n");
  }

  @Test
  void aLargeAnswerArrivesAfterBothSidesHaveClosed() throws IOException {
    client.send(GET);
    client.socket.shutdownOutput();
    var body = "x".repeat(20_000_000);
    var replica = replicas.accept();
    assertThat(replica.getInputStream().readAllBytes()).isNotEmpty();
    Thread.startVirtualThread(
        new FutureTask<>(() -> {
          try (replica) {
            send(replica, "HTTP/1.1 200 OK\r\nContent-Length: 20000000\r\n\r\n" + body);
            return replica;
          }
        }));
    Await.until("the answer piles up", () -> front.counters().getBytesToClients() > 64_000);
    head(client.socket);
    assertThat(client.rest().length()).isEqualTo(body.length());
  }

  @Test
  void anIdleClientIsLetGoWhenItsPortCloses() throws IOException {
    Await.until("it is accepted", () -> front.counters().getOpenConnections() == 1);
    front.apply();
    assertThat(client.rest()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"GET", "DELETE"})
  void aLostIdempotentRequestIsRepeatedButNoPost(String method) throws IOException {
    client.send(GET.replace("GET", method));
    try (var replica = replicas.accept()) {
      head(replica);
    }
    try (var replica = replicas.accept()) {
      head(replica);
      send(replica, OK.replace("OK", "OK\r\nConnection: close"));
    }
    assertThat(answer()).isEqualTo("ok");
    client.send(POST + "\r\n");
    try (var replica = replicas.accept()) {
      head(replica);
    }
    assertThat(client.rest()).startsWith("HTTP/1.1 502");
  }

  @ParameterizedTest
  @ValueSource(strings = {"0", "99", "1000"})
  void aStatusWithoutThreeDigitsIsABadGateway(String status) throws IOException {
    client.send(POST + "\r\n");
    var replica = replicas.accept();
    head(replica);
    send(replica, OK.replace("200", status));
    assertThat(client.rest()).startsWith("HTTP/1.1 502");
  }

  @Test
  void anAnswerThatBreaksOffIsNotCompleted() throws IOException {
    client.send(GET);
    try (var replica = replicas.accept()) {
      head(replica);
      send(replica, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\n");
    }
    assertThatThrownBy(client::rest).isInstanceOf(SocketException.class);
  }

  @Test
  void anUpgradedConnectionCarriesBytesBothWays() throws IOException {
    var upgrade = "Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n";
    client.send("GET / HTTP/1.1\r\nHost: x\r\n" + upgrade);
    try (var replica = replicas.accept()) {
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
    assertThat(head(replicas.accept()))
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
    assertThat(head(replicas.accept()))
        .containsOnlyOnce("X-Forwarded-For")
        .doesNotContain("forged", "h2c");
  }

  @Test
  void aClientCannotAppendAnAddressWithDotsOrInATrailer() throws IOException {
    client.send(POST + "X.Forwarded_For: forged\r\nTransfer-Encoding: chunked\r\n\r\n");
    client.send("0\r\nX-Forwarded-For: forged\r\nDigest: 1\r\n\r\n");
    var replica = replicas.accept();
    assertThat(head(replica) + head(replica)).contains("Digest: 1").doesNotContain("forged");
  }

  @Test
  void stalledClientsAreLetGoButNotOneWhoseReplicaIsSlow() throws IOException {
    client.send(GET);
    var slow = replicas.accept();
    head(slow);
    try (var halfHead = new TestClient(LOOPBACK, port);
        var deaf = new TestClient(LOOPBACK, port)) {
      halfHead.send(POST);
      deaf.send(GET);
      var endless = replicas.accept();
      head(endless);
      Thread.startVirtualThread(
          new FutureTask<>(() -> {
            send(endless, "HTTP/1.1 200 OK\r\n\r\n");
            while (true) {
              send(endless, "x".repeat(100_000));
            }
          }));
      Await.until(
          "only the waiting client is left",
          () -> {
            front.skip(Duration.ofMinutes(2));
            return front.counters().getOpenConnections() == 1;
          });
    }
    send(slow, OK);
    assertThat(answer()).isEqualTo("ok");
  }

  @Test
  void theBinaryProxyHeaderComesFirst() throws IOException {
    options.setProxyProtocol(ProxyProtocol.PROXY_PROTOCOL_V2);
    apply(replicas.scripted);
    client.send(POST + "\r\n");
    var replica = replicas.accept();
    assertThat(HexFormat.of().formatHex(replica.getInputStream().readNBytes(28)))
        .isEqualTo(
            "0d0a0d0a000d0a515549540a2111000c7f0000017f000001%04x%04x",
            client.socket.getLocalPort(), port);
    assertThat(head(replica)).startsWith("POST");
  }

  @Test
  void aClientOutsideTheAllowListIsDeniedAndNotCountedAsRefused() throws IOException {
    Await.until("it is accepted", () -> front.counters().getOpenConnections() == 1);
    options.addAllow("192.0.2.0/24");
    apply(replicas.scripted);

    assertThatThrownBy(() -> replicas.closing(new TestClient(LOOPBACK, port)).rest())
        .hasMessageContaining("reset");
    assertThat(front.counters().getDenied()).isOne();
    assertThat(front.counters().getRefused()).isZero();
  }

  @Test
  void aPortAtItsLimitResetsFurtherClients() throws IOException {
    Await.until("it is accepted", () -> front.counters().getOpenConnections() == 1);
    options.setMaxConnections(1);
    apply(replicas.scripted);

    assertThatThrownBy(() -> replicas.closing(new TestClient(LOOPBACK, port)).rest())
        .hasMessageContaining("reset");
    assertThat(front.counters().getRefused()).isEqualTo(1);
  }

  @Test
  void affinityKeepsAClientWithOneReplica() throws IOException {
    options.setAffinity(SessionAffinity.SESSION_AFFINITY_CLIENT);
    apply(replicas.server("a"), replicas.server("b"));

    client.send(GET.repeat(3));
    var first = answer();
    assertThat(List.of(answer(), answer())).containsOnly(first);
  }

  @Test
  void theLocalPolicyUsesNoOtherNode() throws IOException {
    options.setPolicy(TrafficPolicy.TRAFFIC_POLICY_LOCAL);
    apply(replicas.scripted.toBuilder().setAddr("127.0.0.2").build());

    client.send(GET);
    Await.until("it waits", () -> front.waiting.contains("web"));
    front.skip(Duration.ofHours(2));
    assertThat(client.rest()).startsWith("HTTP/1.1 503");
    assertThat(front.counters().getRetries()).isZero();
  }

  @Test
  void aRequestOnARemovedReplicaFails() throws IOException {
    client.send(POST + "\r\n");
    head(replicas.accept());

    apply();
    assertThat(client.rest()).startsWith("HTTP/1.1 502");
  }

  private void apply(MeshEndpoint... endpoints) {
    front.apply(
        service(endpoints)
            .addPorts(
                PortConfig.newBuilder()
                    .setPublishedPort(port)
                    .setTargetPort(80)
                    .setOptions(options)));
  }

  /// A port that refuses connections, and that nobody else can take.
  private int deadPort() throws IOException {
    var socket = replicas.closing(new Socket());
    socket.bind(new InetSocketAddress(LOOPBACK, 0));
    return socket.getLocalPort();
  }

  private String answer() throws IOException {
    head(client.socket);
    return client.line();
  }
}
