package dev.skein.manager.route.acme;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import dev.skein.common.net.OutboundProxies;
import dev.skein.manager.member.ca.InternalRouteCa;
import dev.skein.manager.route.acme.AcmeFailure.Kind;
import dev.skein.manager.route.acme.AcmeServer.Hint;
import dev.skein.proto.v1.AcmeAccount;
import dev.skein.proto.v1.AcmeConfig;
import dev.skein.proto.v1.IssuedCertificate;
import dev.skein.proto.v1.RouteTls;
import dev.skein.state.ClusterState;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.shredzone.acme4j.toolbox.JSON;

/// What Debian's Pebble can't show: hints on renewal, rate limits and broken answers.
class Acme4jServerTest {
  private static final String HOST = "shop.example.com";
  private static final Instant RETRY_AT = Instant.parse("2030-01-01T00:00:00Z");

  private record Answer(int status, String body) {}

  private final List<String> requests = new CopyOnWriteArrayList<>();
  private volatile Function<String, Answer> answers = _ -> new Answer(500, "");
  private HttpServer stub;
  private String base;
  private AcmeServer server;
  private AcmeAccount account;
  private IssuedCertificate issued;

  @BeforeEach
  void start() throws IOException {
    stub = HttpServer.create(new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 0), 0);
    base = "http://127.0.0.1:" + stub.getAddress().getPort();
    stub.createContext("/", this::serve);
    stub.start();
    var config = AcmeConfig.newBuilder().setDirectory(base + "/dir").build();
    var client = new AcmeClient(config, new OutboundProxies(Map.of()));
    server = new Acme4jServer(client);
    var random = new SecureRandom();
    issued =
        new InternalRouteCa(InternalRouteCa.create("c", Simulation.START, random), random)
            .issue(HOST, Simulation.START)
            .issued(RouteTls.ROUTE_TLS_ACME, base);
    account = AcmeAccount.newBuilder().setKey(issued.getKey()).setUrl(base + "/me").build();
  }

  @AfterEach
  void stop() {
    stub.stop(0);
  }

  private void serve(HttpExchange exchange) throws IOException {
    try (exchange) {
      var path = exchange.getRequestURI().getPath();
      var body = new String(exchange.getRequestBody().readAllBytes(), UTF_8);
      var payload = body.isEmpty() ? "" : JSON.parse(body).get("payload").asString();
      var request = path + new String(Base64.getUrlDecoder().decode(payload), UTF_8);
      var directory = "{'newNonce':'@/nonce','newOrder':'@/order','renewalInfo':'@/hint'}";
      var answer =
          switch (path) {
            case "/dir" -> new Answer(200, directory.replace("@", base));
            case "/nonce" -> new Answer(204, "");
            default -> {
              requests.add(request);
              yield answers.apply(request);
            }
          };
      var headers = exchange.getResponseHeaders();
      headers.add("Replay-Nonce", "bm9uY2U");
      headers.add("Location", base + "/order/1");
      headers.add(
          "Content-Type", "application/" + (answer.status < 400 ? "" : "problem+") + "json");
      if (answer.status == 429 || path.startsWith("/hint")) {
        headers.add("Retry-After", "Tue, 01 Jan 2030 00:00:00 GMT");
      }
      exchange.sendResponseHeaders(answer.status, answer.body.isEmpty() ? -1 : 0);
      exchange.getResponseBody().write(answer.body.replace('\'', '"').getBytes(UTF_8));
    }
  }

  private static Answer problem(int status, String type, String detail) {
    return new Answer(
        status, "{'type':'urn:ietf:params:acme:error:%s','detail':'%s'}".formatted(type, detail));
  }

  private AcmeFailure failure(Answer answer) {
    answers = _ -> answer;
    return assertThrows(AcmeFailure.class, () -> server.order(account, HOST, null));
  }

  @Test
  void theHintIsReadAndTheOrderNamesWhatItReplacesUnlessTheCaRefusesThat() throws Exception {
    var start = Instant.parse("2026-03-01T00:00:00Z");
    var end = start.plusSeconds(3600);
    var window = "{'suggestedWindow':{'start':'%s','end':'%s'}}".formatted(start, end);
    answers = _ -> new Answer(200, window);
    assertThat(server.hint(issued.getChain())).contains(new Hint(start, end, RETRY_AT));
    var id = requests.removeFirst().substring("/hint/".length());
    assertThat(id).matches("[\\w-]+\\.[\\w-]+");

    answers = it -> it.contains(id) ? problem(409, "alreadyReplaced", "") : new Answer(201, "{}");
    assertThat(server.order(account, HOST, issued.getChain())).isEqualTo(base + "/order/1");
    assertThat(requests).hasSize(2).first().asString().contains("\"replaces\":\"" + id);
  }

  @Test
  void aRateLimitNamesItsEnd() {
    var failure = failure(problem(429, "rateLimited", "too many"));
    assertThat(failure.kind).isEqualTo(Kind.RATE_LIMITED);
    assertThat(failure.retryAt).isEqualTo(RETRY_AT);
  }

  @Test
  void brokenAnswersMeanThatTheCaIsOutOfOrder() {
    for (var answer :
        List.of(
            problem(503, "serverInternal", "maintenance"),
            problem(400, "badNonce", ""),
            new Answer(502, "<html>"),
            new Answer(201, "{"),
            new Answer(201, "{'a':'" + "a".repeat(100_000) + "'}"))) {
      assertThat(failure(answer).kind).isEqualTo(Kind.UNAVAILABLE);
    }
  }

  @Test
  void theCasWordsBecomeOneShortLine() {
    var failure = failure(problem(400, "rejectedIdentifier", "a\\nb\\u001b" + "c".repeat(5_000)));
    assertThat(AcmeErrorText.words(failure, ClusterState.empty()))
        .startsWith("the CA refused the name (a")
        .doesNotContain("\n", "\u001b")
        .hasSizeLessThan(500);
  }
}
