package dev.skein.api;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.api.http.ApiLimits;
import dev.skein.common.time.Wait;
import dev.skein.model.cluster.FeatureLevels;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// What no well-behaved client sends, and what happens to it.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
@Tag("slow")
class HttpServerTest {
  @AutoClose private ApiFixture api;

  @BeforeEach
  void start() throws Exception {
    api = ApiFixture.manager();
  }

  @Test
  void aHeadPingHasTheHeadersAndNoBody() throws Exception {
    try (var client = api.connect()) {
      var answer = client.request("HEAD", "/_ping", "");
      assertThat(answer.status()).isEqualTo(200);
      assertThat(answer.headers())
          .containsEntry("api-version", "1.47")
          .containsEntry("ostype", "linux")
          .containsEntry("swarm", "active/manager")
          .containsEntry("server", "Skein/0.1.0 (linux)");
      assertThat(client.get("/_ping").body()).isEqualTo("OK");
    }
  }

  @Test
  void onlyAClientThatStatesALevelBeforeThePreviousReleaseIsRefused() throws Exception {
    var request = "%s HTTP/1.1\r\nHost: skein\r\nX-Skein-Level: %s\r\nContent-Length: 0\r\n\r\n";
    var old = FeatureLevels.OLDEST_PEER - 1;
    try (var client = api.connect()) {
      client.send(request.formatted("DELETE /services/web", old));
      var refusal = client.read();
      assertThat(refusal.status()).isEqualTo(400);
      assertThat(refusal.message()).contains("use a client of the daemon's release");
      assertThat(refusal.headers())
          .containsEntry("x-skein-level", Integer.toString(FeatureLevels.PROGRAM));

      client.send(request.formatted("GET /version", old));
      assertThat(client.read().status()).isEqualTo(200);
      for (var level : List.of(FeatureLevels.OLDEST_PEER, FeatureLevels.PROGRAM + 1, "x")) {
        client.send(request.formatted("GET /services", level));
        assertThat(client.read().status()).isEqualTo(200);
      }
      // The client of 0.9.0 states no level, and needs this header to use a token.
      var unstated = client.get("/services");
      assertThat(unstated.status()).isEqualTo(200);
      assertThat(unstated.headers()).containsKey("x-skein-tokens");
    }
  }

  @Test
  void theRestOfARefusedUploadIsDroppedAndTheConnectionGoesOn() throws Exception {
    var size = 2 * ApiLimits.DEFAULT.maxBodyBytes();
    try (var client = api.connect()) {
      client.send(
          "GET /_ping HTTP/1.1\r\n\r\nPUT /containers/c/archive HTTP/1.1\r\nContent-Length: "
              + size
              + "\r\n\r\n"
              + "x".repeat(size));
      assertThat(client.read().status()).isEqualTo(200);
      assertThat(client.read().message()).startsWith("path is missing");
      assertThat(client.get("/_ping").status()).isEqualTo(200);
    }
  }

  @Test
  void pipelinedRequestsAreAnsweredInOrder() throws Exception {
    try (var client = api.connect()) {
      var requests = new StringBuilder();
      for (var i = 0; i < 200; i++) {
        requests.append("GET /nodes/n").append(i).append(" HTTP/1.1\r\nHost: a\r\n\r\n");
      }
      client.send(requests.toString());
      for (var i = 0; i < 200; i++) {
        assertThat(client.read().message()).isEqualTo("node n" + i + " not found");
      }
      assertThat(client.get("/_ping").status()).isEqualTo(200);
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "nonsense\r\n\r\n",
        "GET\r\n\r\n",
        "GET / HTTP/1.1\r\nno colon\r\n\r\n",
        "POST / HTTP/1.1\r\nContent-Length: 1x\r\n\r\n",
        "POST / HTTP/1.1\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\n",
        "POST / HTTP/1.1\r\nContent-Length: 0\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
        "POST / HTTP/1.1\r\nContent-Length : 0\r\n\r\n",
        "POST / HTTP/1.1\r\nContent-Length: +0\r\n\r\n",
        "GET / HTTP/1.1\nHost: a\n\n",
        "GET / HTTP/1.1\r\nHost: a\rA: b\r\n\r\n",
        "POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n1;a\n1\r\n0\r\n\r\n",
        "POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n",
        "\u0016\u0003\u0001\u0000\u00a5\r\n\r\n",
      })
  void aMalformedRequestIsRefusedAndItsConnectionClosed(String bytes) throws Exception {
    try (var client = api.connect()) {
      client.send(bytes);
      var answer = client.read();
      assertThat(answer.status()).isEqualTo(400);
      assertThat(answer.headers()).containsEntry("content-type", "application/json");
      assertThat(answer.message()).isEqualTo("malformed HTTP request");
      assertThat(client.isClosed()).isTrue();
    }
  }

  /// A proxy that knows the encoding takes the second request for the first one's body.
  @ParameterizedTest
  @ValueSource(
      strings = {
        "Transfer-Encoding: xchunked",
        "Transfer-Encoding: gzip",
        "Transfer-Encoding: gzip, chunked",
        "Transfer-Encoding: chunked\r\nTransfer-Encoding: chunked",
        "Transfer-Encoding: identity\r\nContent-Length: 0",
      })
  void noRequestHidesInTheBodyOfAnother(String headers) throws Exception {
    try (var client = api.connect()) {
      client.send("POST /x HTTP/1.1\r\n" + headers + "\r\n\r\nGET /_ping HTTP/1.1\r\n\r\n");
      var answer = client.read();
      assertThat(answer.status()).isEqualTo(501);
      assertThat(answer.message()).startsWith("unsupported transfer encoding, use chunked: ");
      assertThat(client.isClosed()).as("nothing else is answered").isTrue();
    }
  }

  @Test
  void whatIsAmbiguousOrOfAnotherVersionIsRefused() throws Exception {
    try (var client = api.connect()) {
      client.send("GET /_ping HTTP/2.0\r\n\r\n");
      assertThat(client.read().status()).isEqualTo(505);
    }
    try (var client = api.connect()) {
      client.send("GET /_ping HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n");
      assertThat(client.read().message()).isEqualTo("more than one Host header");
    }
  }

  @Test
  void aRequestLineOrHeaderThatIsTooLongIsRefused() throws Exception {
    try (var client = api.connect()) {
      client.send("GET /" + "a".repeat(ApiLimits.MAX_REQUEST_LINE_BYTES) + " HTTP/1.1\r\n\r\n");
      assertThat(client.read().status()).isEqualTo(414);
    }
    try (var client = api.connect()) {
      client.send("GET / HTTP/1.1\r\nA: " + "a".repeat(ApiLimits.MAX_HEADER_BYTES) + "\r\n\r\n");
      assertThat(client.read().status()).isEqualTo(431);
    }
  }

  @Test
  void aBodyAtTheLimitIsReadAndOneBeyondIsRefused() throws Exception {
    var limit = ApiFixture.LIMITS.maxBodyBytes();
    try (var client = api.connect()) {
      var atLimit = client.request("POST", "/services/create", " ".repeat(limit - 2) + "{}");
      assertThat(atLimit.status()).isNotEqualTo(413);
      var beyond = client.request("POST", "/services/create", " ".repeat(limit - 1) + "{}");
      assertThat(beyond.status()).isEqualTo(413);
      assertThat(beyond.message())
          .isEqualTo("the request's body is larger than " + limit + " bytes");
      assertThat(client.isClosed()).isTrue();
    }
    try (var client = api.connect()) {
      client.send("POST /services/create HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n");
      var chunk = Integer.toHexString(limit) + "\r\n" + " ".repeat(limit) + "\r\n";
      client.send(chunk + "1\r\n \r\n");
      assertThat(client.read().status()).isEqualTo(413);
    }
  }

  @Test
  void allBodiesTogetherAreBounded() throws Exception {
    var clients = new ArrayList<HttpClientSocket>();
    var answers = new ArrayList<CompletableFuture<Integer>>();
    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      var half = ApiFixture.LIMITS.maxBodyBytes() / 2 + 1;
      for (var i = 0; i < 4; i++) {
        var client = api.connect();
        clients.add(client);
        client.send(
            "POST /services/create HTTP/1.1\r\nContent-Length: "
                + (half + 1)
                + "\r\n\r\n"
                + " ".repeat(half));
        // The byte that is missing keeps the body waiting.
        answers.add(CompletableFuture.supplyAsync(() -> statusOf(client), threads));
      }
      var first = CompletableFuture.anyOf(answers.toArray(CompletableFuture[]::new));
      assertThat(first.get(60, TimeUnit.SECONDS)).as("the one that found no room").isEqualTo(503);
      var statuses = new ArrayList<Integer>();
      for (var i = 0; i < clients.size(); i++) {
        if (!answers.get(i).isDone()) {
          clients.get(i).send(" ");
          statuses.add(answers.get(i).get(60, TimeUnit.SECONDS));
        }
      }
      assertThat(statuses).as("the others").containsExactly(400, 400, 400);
    } finally {
      for (var client : clients) {
        client.close();
      }
    }
  }

  private static int statusOf(HttpClientSocket client) {
    try {
      return client.read().status();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Test
  void aClientThatExpectsToBeToldIsToldToContinue() throws Exception {
    try (var client = api.connect()) {
      client.send(
          """
          POST /swarm/leave?force=1 HTTP/1.1\r
          Content-Length: 2\r
          Expect: 100-continue\r
          \r
          """);
      assertThat(client.read().status()).isEqualTo(100);
      client.send("{}");
      assertThat(client.read().status()).isEqualTo(200);
      client.send("POST / HTTP/1.1\r\nContent-Length: 2\r\nExpect: a-miracle\r\n\r\n");
      assertThat(client.read().status()).isEqualTo(417);
    }
    try (var client = api.connect()) {
      client.send("GET /_ping HTTP/1.0\r\nExpect: 100-continue\r\n\r\n");
      assertThat(client.read().status()).as("HTTP/1.0 knows no expectations").isEqualTo(200);
    }
  }

  @Test
  void aRequestThatTricklesInIsCutOffHoweverSteady() throws Exception {
    var hasty = ApiFixture.limits(ApiFixture.LONG, Duration.ofSeconds(1), ApiFixture.LONG);
    try (var server = ApiFixture.inactive(hasty);
        var client = server.connect()) {
      var answered = new CountDownLatch(1);
      var trickle =
          Thread.ofVirtual()
              .start(() -> {
                try {
                  client.send("GET /_ping HTTP/1.1\r\n");
                  while (!answered.await(50, TimeUnit.MILLISECONDS)) {
                    client.send("A: b\r\n");
                  }
                } catch (IOException e) {
                  // It is cut off: what the test waits for.
                } catch (InterruptedException e) {
                  Thread.currentThread().interrupt();
                }
              });
      var answer = client.read();
      assertThat(answer.status()).isEqualTo(408);
      assertThat(answer.message()).isEqualTo("the request did not arrive within PT1S");
      assertThat(client.isClosed()).isTrue();
      answered.countDown();
      trickle.join();
    }
  }

  @Test
  void anIdleConnectionIsClosed() throws Exception {
    // Enough to ask on a machine that is busy otherwise.
    var impatient = ApiFixture.limits(ApiFixture.LONG, ApiFixture.LONG, Duration.ofSeconds(10));
    try (var server = ApiFixture.inactive(impatient);
        var client = server.connect()) {
      assertThat(client.get("/_ping").status()).isEqualTo(200);
      assertThat(client.isClosed()).isTrue();
    }
  }

  @Test
  void oneConnectionTooManyIsToldSo() throws Exception {
    var clients = new ArrayList<HttpClientSocket>();
    try {
      for (var i = 0; i < ApiFixture.LIMITS.maxConnections(); i++) {
        var client = api.connect();
        clients.add(client);
        assertThat(client.get("/_ping").status()).isEqualTo(200);
      }
      try (var client = api.connect()) {
        // More than the socket holds: the client is still sending when it is refused.
        client.sendRequest("POST", "/services/create", "x".repeat(1 << 20));
        var answer = client.read();
        assertThat(answer.status()).isEqualTo(503);
        assertThat(answer.message())
            .contains("too many connections: the limit is " + ApiFixture.LIMITS.maxConnections());
      }
    } finally {
      for (var client : clients) {
        client.close();
      }
    }
  }

  @Test
  void connectionsAreKeptOrClosedAsTheClientAsks() throws Exception {
    try (var client = api.connect()) {
      client.send("GET /_ping HTTP/1.1\r\nConnection: close\r\n\r\n");
      assertThat(client.read().headers()).containsEntry("connection", "close");
      assertThat(client.isClosed()).isTrue();
    }
    try (var client = api.connect()) {
      client.send("GET /_ping HTTP/1.0\r\n\r\n");
      assertThat(client.read().status()).isEqualTo(200);
      assertThat(client.isClosed()).isTrue();
    }
  }

  @Test
  void aHalfSentRequestOfAClientThatLeftHoldsNothing() throws Exception {
    for (var i = 0; i < 3 * ApiFixture.LIMITS.maxConnections(); i++) {
      try (var client = api.connect()) {
        client.send("POST /services/create HTTP/1.1\r\nContent-Length: 1000\r\n\r\n{");
      }
      awaitAnswer();
    }
  }

  private void awaitAnswer() throws Exception {
    // The close of the one before is seen in its own time, but it is seen.
    while (true) {
      try (var client = api.connect()) {
        if (client.get("/_ping").status() == 200) {
          return;
        }
      } catch (IOException e) {
        Thread.onSpinWait();
      }
    }
  }

  @Test
  void aClientThatSendsNoMoreGetsAllItsAnswers() throws Exception {
    try (var client = api.connect()) {
      client.send("GET /nodes/a HTTP/1.1\r\n\r\nGET /nodes HTTP/1.1\r\n\r\n");
      client.endInput();
      assertThat(client.read().message()).isEqualTo("node a not found");
      assertThat(client.read().body()).contains(FakeNode.ID);
      assertThat(client.isClosed()).isTrue();
    }
  }

  @Test
  void aClientThatSendsNoMoreAndLeavesLaterCancelsItsCall() throws Exception {
    api.control.silent = true;
    try (var client = api.connect()) {
      client.sendRequest("GET", "/nodes/x", "");
      client.endInput();
      assertThat(api.control.getArrived.get(60, TimeUnit.SECONDS)).isTrue();
    }
    assertThat(api.control.getCancelled.get(30, TimeUnit.SECONDS)).isTrue();
  }

  @ParameterizedTest
  @CsvSource({
    "POST, /v1.47/session, 501, BuildKit is not supported",
    "POST, /containers/a/checkpoints, 501, checkpointing a container is not supported",
    "POST, /plugins/vieux/sshfs/enable, 501, using plugins is not supported",
    "GET, /plugins/a/json, 404, plugin a not found",
    "GET, /nonsense, 404, page not found",
  })
  void aRouteOfDockersThatIsMissingSaysSo(String method, String uri, int status, String message)
      throws Exception {
    try (var client = api.connect()) {
      var answer = client.request(method, uri, "");
      assertThat(answer.status()).isEqualTo(status);
      assertThat(answer.message()).startsWith(message);
    }
  }

  @Test
  void aClientThatLeavesCancelsItsCall() throws Exception {
    api.control.silent = true;
    try (var client = api.connect()) {
      client.sendRequest("GET", "/nodes/x", "");
      assertThat(api.control.getArrived.get(60, TimeUnit.SECONDS)).isTrue();
    }
    assertThat(api.control.getCancelled.get(60, TimeUnit.SECONDS)).isTrue();
  }

  @Test
  void aStreamWaitsForItsReaderAndEndsWithIt() throws Exception {
    api.control.endlessLogs = true;
    api.control.serviceNameCollisions = 0;
    try (var client = api.connect()) {
      client.request(
          "POST",
          "/services/create",
          "{\"Name\":\"web\",\"TaskTemplate\":{\"ContainerSpec\":{\"Image\":\"skein/process\"}}}");
      client.sendRequest("GET", "/services/web/logs?stdout=1&follow=1", "");
      assertThat(client.readHead().status()).isEqualTo(200);
      var sent = settled();
      // Nothing is read: only what the buffers between hold was taken from the manager.
      assertThat(sent).isBetween(1L, 500L);
      for (var i = 0; i < 1_000; i++) {
        assertThat(client.readChunk()).isNotNull();
      }
      assertThat(api.control.logsSent.get()).isGreaterThan(sent);
    }
    assertThat(api.control.logsCancelled.get(60, TimeUnit.SECONDS)).isTrue();
  }

  /// How much was sent once no more is.
  private long settled() {
    var last = -1L;
    var since = System.nanoTime();
    while (last < 1 || System.nanoTime() - since < 500_000_000) {
      var now = api.control.logsSent.get();
      if (now != last) {
        last = now;
        since = System.nanoTime();
      }
      Wait.pauseUninterruptibly(Duration.ofMillis(1));
    }
    return last;
  }
}
