package dev.skein.ingress.http;

import static dev.skein.ingress.http.Replicas.LOOPBACK;
import static dev.skein.ingress.http.Replicas.OK;
import static dev.skein.ingress.http.Replicas.head;
import static dev.skein.ingress.http.Replicas.rest;
import static dev.skein.ingress.http.Replicas.send;
import static dev.skein.ingress.http.TestProxy.HOST;
import static dev.skein.ingress.http.TestProxy.draining;
import static dev.skein.ingress.http.TestProxy.endpoint;
import static dev.skein.ingress.http.TestProxy.route;
import static dev.skein.ingress.http.TestProxy.service;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.ingress.Await;
import dev.skein.ingress.TestClient;
import dev.skein.model.route.RouteText;
import dev.skein.proto.v1.LostNodes;
import dev.skein.proto.v1.MeshEndpoint;
import dev.skein.proto.v1.ProxyUpdate;
import dev.skein.proto.v1.RouteMaintenance;
import dev.skein.proto.v1.RouteTls;
import java.io.ByteArrayInputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.net.http.WebSocket;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import javax.net.ssl.SSLException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("slow")
class RouteProxyTest {
  private static final String GET = "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n";
  private static final String POST = "POST / HTTP/1.1\r\nHost: localhost\r\n";

  private final TestProxy front = new TestProxy();
  private final Replicas replicas = new Replicas();

  RouteProxyTest() throws Exception {
    front.certify(HOST);
    front.serve(route(), replicas.scripted);
  }

  @AfterEach
  void nothingIsLeft() throws Exception {
    replicas.close();
    front.close();
  }

  @ParameterizedTest
  @ValueSource(strings = {"HTTP_1_1", "HTTP_2"})
  void largeBodiesArriveUnchangedOverTls(HttpClient.Version version) throws Exception {
    front.serve(
        route().setAccessLog(true),
        replicas.server(
            "echo",
            exchange -> {
              try (exchange) {
                var body = exchange.getRequestBody().readAllBytes();
                exchange.sendResponseHeaders(200, 0);
                exchange.getResponseBody().write(body);
              }
            }));
    var body = new byte[5_000_000];
    new Random(1).nextBytes(body);
    var client = client(version);

    for (var publisher :
        List.of(
            BodyPublishers.ofByteArray(body),
            BodyPublishers.ofInputStream(() -> new ByteArrayInputStream(body)))) {
      var answer =
          client.send(
              request().expectContinue(true).POST(publisher).build(), BodyHandlers.ofByteArray());
      assertThat(answer.version()).isEqualTo(version);
      assertThat(Arrays.equals(answer.body(), body)).isTrue();
    }
    assertThat(front.counters().getBytesFromClients()).isEqualTo(2L * body.length);
    assertThat(front.counters().getAnswersList()).containsExactly(0L, 2L, 0L, 0L, 0L);
    assertThat(front.log).hasSize(2).allMatch(line -> line.contains("\"task\":\"echo\""));
  }

  @ParameterizedTest
  @ValueSource(strings = {"HTTP_1_1", "HTTP_2"})
  void updatesUnderLoadLoseNoRequest(HttpClient.Version version) throws Exception {
    var old = replicas.server("task0");
    front.serve(route(), old);
    var client = client(version);
    var post = request().POST(BodyPublishers.ofString("x")).build();
    for (int i = 1; i <= 5; i++) {
      var answers =
          IntStream.range(0, 20)
              .mapToObj(_ -> client.sendAsync(post, BodyHandlers.ofString()))
              .toList();
      var next = replicas.server("task" + i);
      front.serve(route().setMaxBodyBytes(i), draining(old), next);
      var task = old.getTaskId();
      Await.until("it is drained", () -> front.drained.contains(task));
      front.serve(route(), next);
      assertThat(answers).allMatch(each -> each.join().body().matches("task\\d 1\n"));
      old = next;
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"HTTP_1_1", "HTTP_2"})
  void eventsArriveAtOnceAndALeavingClientCancels(HttpClient.Version version) throws Exception {
    var answer = client(version).sendAsync(request().build(), BodyHandlers.ofInputStream());
    var replica = replicas.accept();
    assertThat(head(replica)).containsIgnoringCase("X-Forwarded-Proto: https");
    send(replica, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\n");

    try (var events = answer.get().body()) {
      assertThat(events.read()).isEqualTo('x');
    }
    assertThat(rest(replica)).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"HTTP_1_1", "HTTP_2"})
  void aClientThatReadsNothingStopsItsReplicaAndIsLetGo(HttpClient.Version version)
      throws Exception {
    var answer = client(version).sendAsync(request().build(), BodyHandlers.ofInputStream());
    var replica = replicas.accept();
    head(replica);
    send(replica, "HTTP/1.1 200 OK\r\n\r\n");
    var sent = new AtomicLong();
    var sender =
        new FutureTask<>(() -> {
          while (sent.addAndGet(100_000) < 200_000_000) {
            send(replica, "x".repeat(100_000));
          }
          return sent;
        });
    Thread.startVirtualThread(sender);
    assertThat(answer.get().statusCode()).isEqualTo(200);

    front.hurryUntil("the request is cancelled", Duration.ofMinutes(1), sender::isDone);
    assertThatThrownBy(sender::get).hasCauseInstanceOf(SocketException.class);
  }

  @Test
  void aWebSocketOutlivesItsRouteAndItsCertificate() throws Exception {
    var received = new CompletableFuture<String>();
    var listener =
        new WebSocket.Listener() {
          @Override
          public CompletionStage<?> onText(WebSocket socket, CharSequence text, boolean last) {
            received.complete(text.toString());
            return received;
          }
        };
    var opening =
        client(HttpClient.Version.HTTP_1_1)
            .newWebSocketBuilder()
            .buildAsync(URI.create("wss://localhost:" + front.https), listener);
    var replica = replicas.accept();
    var key =
        head(replica).replaceAll("(?s).*Sec-WebSocket-Key: (\\S+).*", "$1")
            + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
    var proof =
        Base64.getEncoder()
            .encodeToString(MessageDigest.getInstance("SHA-1").digest(key.getBytes(US_ASCII)));
    send(
        replica,
        "HTTP/1.1 101 Switching Protocols\r\n"
            + "Connection: Upgrade\r\n"
            + "Upgrade: websocket\r\n"
            + "Sec-WebSocket-Accept: "
            + proof
            + "\r\n\r\n");
    var socket = opening.get();

    front.certify(HOST);
    front.serve(route().setHost("other.test"), draining(replicas.scripted));
    socket.sendText("ping", true).get();
    assertThat(replica.getInputStream().readNBytes(10)).startsWith(0x81, 0x84);
    replica.getOutputStream().write(new byte[] {(byte) 0x81, 2, 'o', 'k'});
    assertThat(received.get()).isEqualTo("ok");
    assertThat(front.drained).isEmpty();
    socket.abort();
    replica.close();
    Await.until("it is drained", () -> front.drained.contains("scripted"));
  }

  @Test
  void theHelloChoosesTheCertificateAndOtherHostsAreMisdirected() throws Exception {
    var other = front.certify("other.test");
    front.apply(
        service(replicas.server("a"))
            .addRoutes(route())
            .addRoutes(route().setHost("other.test"))
            .addRoutes(route().setHost("plain.test").setTls(RouteTls.ROUTE_TLS_OFF)));
    var context = front.tls();

    for (var version : List.of("TLSv1.2", "TLSv1.3")) {
      try (var socket = front.connect(context, "other.test")) {
        socket.setEnabledProtocols(new String[] {version});
        send(socket, GET + "GET / HTTP/1.1\r\nHost: other.test\r\nConnection: close\r\n\r\n");
        assertThat(rest(socket)).startsWith("HTTP/1.1 421").endsWith("a 0\n");
        assertThat(socket.getSession().getPeerCertificates()).containsExactly(other);
      }
    }
    for (var name : List.of("plain.test", "unknown.test")) {
      try (var socket = front.connect(front.tls(), name)) {
        assertThatThrownBy(socket::startHandshake)
            .isInstanceOf(SSLException.class)
            .hasMessageContaining("unrecognized_name");
      }
    }
    var plain = replicas.closing(new TestClient(LOOPBACK, front.https));
    plain.send(GET);
    assertThat(plain.rest()).startsWith("HTTP/1.1 400").contains("https://");
  }

  @Test
  void tlsIsPassedThroughAndCountsForDrains() throws Exception {
    var passed = route().setTls(RouteTls.ROUTE_TLS_PASSTHROUGH);
    front.serve(passed, replicas.scripted);
    var client = replicas.closing(front.connect(front.tls(), HOST));
    var handshake = new FutureTask<>(() -> client.getInputStream().read());
    Thread.startVirtualThread(handshake);
    var replica = replicas.accept();
    var record = replica.getInputStream().readNBytes(5);
    assertThat(replica.getInputStream().readNBytes(ByteBuffer.wrap(record).getShort(3)))
        .asString(US_ASCII)
        .contains(HOST);

    front.serve(passed, draining(replicas.scripted));
    assertThat(front.drained).isEmpty();
    assertThat(front.counters().getOpenConnections()).isEqualTo(1);
    replica.getOutputStream().write(new byte[] {21, 3, 3, 0, 2, 2, 49});
    assertThatThrownBy(handshake::get).hasMessageContaining("access_denied");
    replica.close();
    client.close();
    Await.until("it is drained", () -> front.drained.contains("scripted"));
  }

  @Test
  void aRequestWakesItsServiceAndWaits() throws Exception {
    front.serve(route(), MeshEndpoint.newBuilder().setTaskId("portless").setDraining(true).build());
    assertThat(front.drained).containsExactly("portless");
    var client = plain();
    send(client, POST + "Content-Length: 2\r\nConnection: close\r\n\r\nxy");

    Await.until("it waits", () -> front.waiting.contains("web"));
    front.serve(route(), replicas.server("a"));
    assertThat(rest(client)).endsWith("a 2\n");
  }

  @Test
  void aStickyClientStaysAndOthersTakeTurns() throws Exception {
    front.serve(route().setStickyCookie("replica"), replicas.server("a"), replicas.server("b"));
    var client = client(HttpClient.Version.HTTP_2);
    var first = client.send(request().build(), BodyHandlers.ofString());
    var cookie = first.headers().firstValue("Set-Cookie").orElseThrow().replaceAll(";.*", "");

    assertThat(client.send(request().build(), BodyHandlers.ofString()).body())
        .isNotEqualTo(first.body());
    for (int i = 0; i < 3; i++) {
      assertThat(
              client
                  .send(request().header("Cookie", cookie).build(), BodyHandlers.ofString())
                  .body())
          .isEqualTo(first.body());
    }
  }

  @Test
  void aRequestOnALostNodeGoesElsewhere() throws Exception {
    var client = plain();
    send(client, GET);
    head(replicas.accept());
    var server = replicas.closing(new ServerSocket(0, 1, InetAddress.ofLiteral("127.0.0.2")));
    front.serve(
        route(),
        replicas.scripted,
        endpoint("far", server.getLocalPort()).toBuilder().setAddr("127.0.0.2").build());

    front.proxy.apply(
        ProxyUpdate.newBuilder().setLost(LostNodes.newBuilder().addAddrs("127.0.0.1")).build());
    try (var replica = server.accept()) {
      head(replica);
      send(replica, OK);
      assertThat(head(client)).startsWith("HTTP/1.1 200");
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "Content-Length: 1\r\n\r\nx",
        "Authorization: NTLM abc\r\n\r\n",
        "X-Stray: 1\r\n\r\n"
      })
  void aDoubtfulLinkServesNoOtherClient(String rest) throws Exception {
    var first = plain();
    send(first, "GET / HTTP/1.1\r\nHost: localhost\r\n" + rest);
    var replica = replicas.accept();
    head(replica);
    send(replica, OK + (rest.contains("Stray") ? "HTTP/1.1 200 OK\r\n" : ""));
    head(first);

    send(plain(), POST + "\r\n");
    assertThat(head(replicas.accept())).startsWith("POST");
  }

  @Test
  void clientsShareTheLinksToAReplica() throws Exception {
    var links = ConcurrentHashMap.newKeySet();
    front.serve(
        route(),
        replicas.server(
            "a",
            exchange -> {
              links.add(exchange.getRemoteAddress());
              exchange.sendResponseHeaders(204, -1);
            }));
    for (int i = 0; i < 20; i++) {
      var client = plain();
      send(client, GET);
      assertThat(head(client)).startsWith("HTTP/1.1 204");
    }
    assertThat(links).hasSizeLessThan(20);
  }

  @Test
  void manyPipelinedRequestsAndTinyChunksAreAllServed() throws Exception {
    front.serve(route(), replicas.server("a"));
    var client = plain();
    send(
        client,
        GET.replace(HOST, "unknown.test").repeat(300)
            + POST
            + "Transfer-Encoding: chunked\r\nConnection: close\r\n\r\n"
            + "1\r\nx\r\n".repeat(5_000)
            + "0\r\n\r\n");

    var answers = rest(client);
    assertThat(answers.split("HTTP/1.1 404", -1)).hasSize(301);
    assertThat(answers).endsWith("a 5000\n");
  }

  @Test
  void anEarlyAnswerReachesAClientThatStillSends() throws Exception {
    var client = plain();
    send(client, POST + "Content-Length: 100000000\r\n\r\n");
    Thread.startVirtualThread(
        new FutureTask<>(() -> {
          send(client, "x".repeat(20_000_000));
          return client;
        }));
    try (var replica = replicas.accept()) {
      head(replica);
      send(replica, "HTTP/1.1 403 Forbidden\r\nContent-Length: 0\r\n\r\n");
    }
    assertThat(head(client)).startsWith("HTTP/1.1 403").contains("Connection: close");
  }

  @Test
  void oversizedRequestsAreRefused() throws Exception {
    front.serve(route().setMaxBodyBytes(3), replicas.scripted);
    var statuses =
        Map.of(
            "GET /" + "x".repeat(20_000) + " HTTP/1.1\r\n", 414,
            POST + "X: " + "x".repeat(70_000), 431,
            POST + "Transfer-Encoding: chunked\r\n\r\n2\r\nxx\r\n2\r\nxx\r\n0\r\n\r\n", 413);
    for (var each : statuses.entrySet()) {
      var client = plain();
      send(client, each.getKey());
      assertThat(rest(client)).startsWith("HTTP/1.1 " + each.getValue());
    }
  }

  @Test
  void slowPeersMeetTheirTimeLimits() throws Exception {
    var head = plain();
    send(head, GET.replace(HOST, "unknown.test") + POST);
    assertThat(head(head)).startsWith("HTTP/1.1 404");
    var body = plain();
    send(body, POST + "Content-Length: 9\r\n\r\nx");
    head(replicas.accept());
    var patient = plain();
    send(patient, POST + "\r\n");
    head(replicas.accept());
    var hello = replicas.closing(new TestClient(LOOPBACK, front.https));
    hello.send("\u0016\u0003\u0001");

    front.hurryUntil("all have left", () -> front.proxy.stats().getOpenConnections() == 0);
    assertThat(rest(head)).contains("HTTP/1.1 408");
    assertThat(rest(body)).startsWith("HTTP/1.1 408");
    assertThat(rest(patient)).startsWith("HTTP/1.1 504");
    assertThat(hello.rest()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"HTTP_1_1", "HTTP_2"})
  void theProxysOwnAnswersHaveTheRoutesHeaders(HttpClient.Version version) throws Exception {
    var options = ":80,hsts,cors,response-header=Cache-Control:max-age=600,access-log";
    var route =
        route().mergeFrom(RouteText.parse(HOST + options).toBuilder().clearTargetPort().build());
    var replica = replicas.server("a");
    var client = client(version);
    var preflight =
        request()
            .method("OPTIONS", BodyPublishers.noBody())
            .headers("Origin", "https://app.test", "Access-Control-Request-Method", "PUT");
    var answers = new ArrayList<HttpResponse<String>>();

    front.serve(route, replica);
    answers.add(client.send(request().build(), BodyHandlers.ofString()));
    front.serve(route.setBasicAuthSecret("staff"), replica);
    answers.add(client.send(preflight.build(), BodyHandlers.ofString()));
    answers.add(client.send(request().build(), BodyHandlers.ofString()));
    front.serve(route.setMaintenance(RouteMaintenance.newBuilder().setOn(true)), replica);
    answers.add(client.send(request().build(), BodyHandlers.ofString()));

    assertThat(answers)
        .allMatch(each -> each.headers().firstValue("Strict-Transport-Security").isPresent())
        .allMatch(
            each -> each.headers().allValues("Access-Control-Allow-Origin").equals(List.of("*")))
        .map(each -> each.statusCode() + " " + each.headers().allValues("Cache-Control"))
        .containsExactly("200 [max-age=600]", "204 [max-age=600]", "401 []", "503 [no-store]");
    assertThat(front.counters().getAnswersList()).containsExactly(0L, 2L, 0L, 1L, 0L);
    assertThat(front.counters().getFailuresList()).isEmpty();
    assertThat(front.log).anyMatch(line -> line.contains("\"cause\":\"maintenance\""));
  }

  @Test
  void aRetiredProxyAnswersOnceMoreAndThenEnds() throws Exception {
    front.serve(route(), replicas.server("a"));
    var client = plain();
    send(client, GET);
    assertThat(head(client)).doesNotContain("close");

    var retired = front.proxy.retire();
    send(client, GET);
    assertThat(rest(client)).contains("Connection: close").endsWith("a 0\n");
    assertThat(retired).isNotDone();
    client.close();
    retired.get();
  }

  @Test
  void oneAddressGetsItsShareAndLeavesRoomForOthers() throws Exception {
    var quota = new ClientQuota(100_000);
    var shares = new ArrayList<ClientQuota.Share>();
    for (var share = quota.admit(InetAddress.ofLiteral("2001:db8::1"), false);
        share != null;
        share = quota.admit(InetAddress.ofLiteral("2001:db8::2"), false)) {
      shares.add(share);
    }

    assertThat(shares).hasSize(2_048);
    assertThat(quota.admit(InetAddress.ofLiteral("2001:db8:0:1::1"), false)).isNotNull();
    shares.removeLast().close();
    assertThat(quota.admit(InetAddress.ofLiteral("2001:db8::3"), false)).isNotNull();
    assertThat(quota.admit(InetAddress.ofLiteral("2001:db8::3"), true)).isNotNull();
  }

  @Test
  void idleConnectionsTakeOneDescriptorEachAndGiveAllBack() {
    var quota = new ClientQuota(100);
    for (int round = 0; round < 2; round++) {
      var shares = new ArrayList<ClientQuota.Share>();
      for (int i = 0; i < 75; i++) {
        shares.add(requireNonNull(quota.admit(LOOPBACK, false), "connection " + i));
        shares.getLast().lend();
        shares.getLast().lend();
      }

      assertThat(shares.stream().filter(ClientQuota.Share::tryReclaim)).hasSize(24);
      shares.forEach(ClientQuota.Share::close);
    }
  }

  private HttpRequest.Builder request() {
    return HttpRequest.newBuilder(front.uri("/"));
  }

  private HttpClient client(HttpClient.Version version) throws Exception {
    var client = front.client(version);
    replicas.closing(client::shutdownNow);
    return client;
  }

  private Socket plain() {
    return replicas.closing(new TestClient(LOOPBACK, front.http)).socket;
  }
}
