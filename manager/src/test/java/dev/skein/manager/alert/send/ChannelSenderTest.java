package dev.skein.manager.alert.send;

import static dev.skein.manager.alert.send.Samples.MARKUP;
import static dev.skein.manager.alert.send.Samples.channel;
import static dev.skein.manager.alert.send.Samples.message;
import static dev.skein.manager.alert.send.Samples.nodeDown;
import static dev.skein.manager.alert.send.Samples.service;
import static dev.skein.proto.v1.AlertFormat.ALERT_FORMAT_DISCORD;
import static dev.skein.proto.v1.AlertFormat.ALERT_FORMAT_HEARTBEAT;
import static dev.skein.proto.v1.AlertFormat.ALERT_FORMAT_JSON;
import static dev.skein.proto.v1.AlertFormat.ALERT_FORMAT_MAIL;
import static dev.skein.proto.v1.AlertFormat.ALERT_FORMAT_SLACK;
import static dev.skein.proto.v1.AlertFormat.ALERT_FORMAT_TELEGRAM;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import dev.skein.common.time.Wait;
import dev.skein.manager.outbound.ServerAddresses;
import dev.skein.proto.v1.AlertChannelSpec;
import dev.skein.proto.v1.AlertFormat;
import dev.skein.proto.v1.AlertMessage;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Slack, Discord and Telegram can't run here, so their requests are only compared with their
/// documented formats. [RealReceiversTest] has mail and ntfy.
@Timeout(60)
class ChannelSenderTest {
  private static final String PATH = "/bot1:hunter2/sendMessage?chat_id=-42";
  private static final AlertMessage HOSTILE = message().addProblems(service("web", MARKUP)).build();

  private record Received(HttpExchange exchange, String body) {}

  private final ChannelSender sender = new ChannelSender(Map.of());
  private final List<Received> received = new CopyOnWriteArrayList<>();
  private HttpServer server;
  private volatile int status = 200;

  @BeforeEach
  void serve() throws IOException {
    server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext(
        "/",
        exchange -> {
          try (exchange) {
            var body = new String(exchange.getRequestBody().readAllBytes(), UTF_8);
            received.add(new Received(exchange, body));
            exchange.getResponseHeaders().add("Location", "/elsewhere");
            exchange.sendResponseHeaders(status, 0);
            exchange.getResponseBody().write(exchange.getRequestURI().toString().getBytes(UTF_8));
          }
        });
    server.start();
  }

  @AfterEach
  void stop() {
    server.stop(0);
  }

  private String address() {
    return "127.0.0.1:" + server.getAddress().getPort();
  }

  private JsonObject sent(AlertFormat format, AlertMessage message) throws Exception {
    sender.send(channel("http://" + address() + PATH, format), message);
    return JsonParser.parseString(received.getLast().body).getAsJsonObject();
  }

  private static JsonElement json(String text) {
    return JsonParser.parseString(text);
  }

  private static String section(JsonObject slack, int index) {
    var block = slack.getAsJsonArray("blocks").get(index).getAsJsonObject();
    var text = block.getAsJsonObject("text");
    assertThat(text.get("type").getAsString()).isEqualTo("plain_text");
    assertThat(text.get("emoji").getAsBoolean()).isFalse();
    return text.get("text").getAsString();
  }

  @Test
  void jsonHasTheNamesOfTheApi() throws Exception {
    assertThat(sent(ALERT_FORMAT_JSON, message().addProblems(nodeDown()).build()))
        .isEqualTo(
            json(
                """
                {"ID": "m1", "Cluster": "prod", "Time": "2030-05-06T07:08:09Z", "Recovered": [],
                 "Omitted": 0, "Test": false, "Problems": [{
                   "ID": "node-down/w1", "Type": "node-down", "Kind": "node", "Name": "w1",
                   "Condition": "failing", "Since": "2030-05-06T06:55:35Z", "CausedBy": "", "Service": "",
                   "Cause": "Node w1 is down.", "Repair": "Start it, or run \\"skein node rm w1\\".",
                   "Text": "Node w1 is down. Start it, or run \\"skein node rm w1\\"."}]}
                """));
  }

  @Test
  void slackGetsPlainTextWithItsThreeEscapes() throws Exception {
    var slack = sent(ALERT_FORMAT_SLACK, HOSTILE.toBuilder().setCluster("<!here>").build());

    assertThat(slack.get("mrkdwn").getAsBoolean()).isFalse();
    assertThat(slack.get("text").getAsString())
        .isEqualTo(section(slack, 0))
        .isEqualTo("Skein &lt;!here&gt;: replicas-failing/web");
    assertThat(section(slack, 1))
        .contains("&lt;!channel&gt; &lt;@U1&gt; @everyone *a*", "&amp; Grüße 日本語 🚒");
  }

  @Test
  void discordGetsNoMarkdownAndNoMention() throws Exception {
    var list = service("db", "1. one").setRepair("- two");
    var discord = sent(ALERT_FORMAT_DISCORD, HOSTILE.toBuilder().addProblems(list).build());

    assertThat(received.getLast().exchange.getRequestURI().getQuery()).endsWith("&wait=true");
    assertThat(discord.get("allowed_mentions")).isEqualTo(json("{\"parse\": []}"));
    assertThat(discord.get("content").getAsString())
        .startsWith("**Skein prod: replicas-failing/web and 1 more**\n")
        .contains(
            "\\<!channel\\> \\<\\@U1\\> \\@everyone \\*a\\* \\_b\\_ \\`c\\`"
                + " \\[d\\](https\\://example.com) \\:tada: \\|\\|e\\|\\| & Grüße 日本語 🚒",
            "\n1\\. one\n\\- two");
  }

  @Test
  void telegramGetsOnePreformattedTextWithoutAParseMode() throws Exception {
    var telegram = sent(ALERT_FORMAT_TELEGRAM, HOSTILE);

    var text = telegram.get("text").getAsString();
    assertThat(text).contains(MARKUP);
    assertThat(telegram.has("parse_mode")).isFalse();
    assertThat(telegram.get("chat_id").getAsString()).isEqualTo("-42");
    assertThat(telegram.get("entities"))
        .isEqualTo(json("[{'type': 'pre', 'offset': 0, 'length': %d}]".formatted(text.length())));
  }

  @ParameterizedTest
  @ValueSource(strings = {"x", "<", "🚒"})
  void everyFormatKeepsItsLimitAfterEscaping(String text) throws Exception {
    var large = Samples.large(text);

    assertThat(section(sent(ALERT_FORMAT_SLACK, large), 1))
        .hasSizeBetween(1_000, 3_000)
        .contains("leaves out");
    assertThat(sent(ALERT_FORMAT_DISCORD, large).get("content").getAsString())
        .hasSizeBetween(1_000, 2_000)
        .contains("leaves out");
    assertThat(sent(ALERT_FORMAT_TELEGRAM, large).get("text").getAsString())
        .hasSizeBetween(2_000, 4_096)
        .contains("leaves out");
  }

  @Test
  void aHeartbeatIsAGetAndALoginIsBasicAuthentication() throws Exception {
    sender.send(channel("http://ann:p%2Fw@" + address() + "/up", ALERT_FORMAT_HEARTBEAT), HOSTILE);

    var exchange = received.getLast().exchange;
    assertThat(exchange.getRequestMethod() + exchange.getRequestURI()).isEqualTo("GET/up");
    assertThat(exchange.getRequestHeaders().getFirst("Authorization"))
        .isEqualTo("Basic YW5uOnAvdw==");
    assertThat(received.getLast().body).isEmpty();
  }

  @Test
  void theDaemonsProxyIsUsed() throws Exception {
    new ChannelSender(Map.of("HTTP_PROXY", address()))
        .send(channel("http://hooks.invalid/a", ALERT_FORMAT_JSON), HOSTILE);

    assertThat(received.getLast().exchange.getRequestURI()).hasToString("http://hooks.invalid/a");
  }

  @ParameterizedTest
  @ValueSource(ints = {307, 400, 401, 404, 407, 429, 503})
  void aRefusalIsNeitherFollowedNorQuoted(int refusal) {
    status = refusal;

    assertThatIOException()
        .isThrownBy(() -> sent(ALERT_FORMAT_JSON, HOSTILE))
        .withMessageContaining("HTTP " + refusal)
        .withMessageNotContaining("hunter2")
        .withNoCause();
    assertThat(received).hasSize(1);
  }

  /// Sends a start to its one client, and then repeats a text until the client has gone.
  private static final class EndlessServer implements AutoCloseable {
    final ServerSocket socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
    final CompletableFuture<Boolean> reached = new CompletableFuture<>();
    final CompletableFuture<Boolean> left = new CompletableFuture<>();

    EndlessServer(String start, String repeated, Duration pause) throws IOException {
      Thread.startVirtualThread(() -> {
        try (var client = socket.accept()) {
          reached.complete(true);
          client.getOutputStream().write(start.getBytes(UTF_8));
          while (!socket.isClosed()) {
            client.getOutputStream().write(repeated.getBytes(UTF_8));
            Wait.pauseUninterruptibly(pause);
          }
        } catch (IOException gone) {
          left.complete(true);
        }
      });
    }

    void send(ChannelSender sender, String scheme) throws IOException, InterruptedException {
      sender.send(at(scheme, socket.getLocalPort()), HOSTILE);
    }

    @Override
    public void close() throws IOException {
      socket.close();
    }
  }

  private static EndlessServer trickling(String scheme) throws IOException {
    var start = scheme.equals("http") ? "HTTP/1.1 200 OK\r\nA: " : "220-";
    return new EndlessServer(start, "a", Duration.ofMillis(20));
  }

  @ParameterizedTest
  @ValueSource(strings = {"http", "smtp"})
  @Tag("slow")
  void aReceiverThatTricklesIsLeftInTime(String scheme) throws Exception {
    try (var slow = trickling(scheme)) {
      assertThatIOException()
          .isThrownBy(() ->
              slow.send(
                  new ChannelSender(Map.of(), Duration.ofSeconds(2), InetAddress::getAllByName),
                  scheme))
          .withMessage("no answer within 2 seconds");
      // On a busy machine the time may end before the connection begins.
      assertThat(!slow.reached.isDone() || slow.left.get()).isTrue();
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"http", "smtp"})
  void anInterruptClosesTheConnection(String scheme) throws Exception {
    try (var slow = trickling(scheme)) {
      var sending =
          new FutureTask<>(() -> {
            slow.send(sender, scheme);
            return true;
          });
      var thread = Thread.startVirtualThread(sending);
      slow.reached.get();

      thread.interrupt();

      thread.join();
      assertThat(sending.exceptionNow()).isInstanceOf(InterruptedException.class);
      assertThat(slow.left.get()).isTrue();
    }
  }

  @Test
  void anEndlessBodyIsNotRead() throws Exception {
    try (var flood =
        new EndlessServer("HTTP/1.1 200 OK\r\n\r\n", "a".repeat(9_999), Duration.ZERO)) {
      flood.send(sender, "http");

      assertThat(flood.left.get()).isTrue();
    }
  }

  @Test
  void anEndlessGreetingIsCutOff() throws Exception {
    try (var flood = new EndlessServer("220-", "a".repeat(9_999), Duration.ZERO)) {
      assertThatIOException()
          .isThrownBy(() -> flood.send(sender, "smtp"))
          .withMessage("the mail server's answers are too long");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"http", "https", "smtp", "smtps"})
  void anotherProtocolIsNotQuoted(String scheme) throws Exception {
    try (var echo = new EndlessServer("", "hunter2\r\n", Duration.ofMillis(20))) {
      assertThatIOException()
          .isThrownBy(() -> echo.send(sender, scheme))
          .withMessageContaining("the port speaks")
          .withMessageNotContaining("hunter2")
          .withNoCause();
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"http", "smtp"})
  void aClosedPortIsNamed(String scheme) throws Exception {
    // The socket keeps its port from other tests, and does not listen.
    try (var closed = new Socket()) {
      closed.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));

      assertThatIOException()
          .isThrownBy(() -> sender.send(at(scheme, closed.getLocalPort()), HOSTILE))
          .withMessageStartingWith("cannot connect");
    }
  }

  private static AlertChannelSpec at(String scheme, int port) {
    var url = "%s://ann:hunter2@127.0.0.1:%d?from=a@b&to=c@d".formatted(scheme, port);
    return channel(url, scheme.startsWith("smtp") ? ALERT_FORMAT_MAIL : ALERT_FORMAT_JSON);
  }

  private void refuse(int code, String retryAfter, String body) {
    server.createContext(
        "/bot1:hunter2",
        exchange -> {
          try (exchange) {
            var asked = new String(exchange.getRequestBody().readAllBytes(), UTF_8);
            received.add(new Received(exchange, asked));
            if (!retryAfter.isEmpty()) {
              exchange.getResponseHeaders().add("Retry-After", retryAfter);
            }
            exchange.sendResponseHeaders(asked.contains("-1001234567890") ? 200 : code, 0);
            exchange.getResponseBody().write(body.getBytes(UTF_8));
          }
        });
  }

  @Test
  void aTelegramGroupIsFollowedToItsNewId() throws Exception {
    refuse(400, "", "{\"ok\":false,\"parameters\":{\"migrate_to_chat_id\":-1001234567890}}");

    var sent = sent(AlertFormat.ALERT_FORMAT_TELEGRAM, HOSTILE);

    assertThat(sent.get("chat_id").getAsString()).isEqualTo("-1001234567890");
    assertThat(received).hasSize(2);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          120                           | ''                                | 120
          ''                            | {"parameters":{"retry_after":35}} | 35
          0.4                           | ''                                | 1
          999999999999                  | ''                                | 3600
          Fri, 31 Dec 2100 23:59:59 GMT | ''                                | 3600
          Thu, 01 Jan 1970 00:00:00 GMT | ''                                | 0
          hunter2                       | {"parameters":[                   | 0
          """)
  void aRefusalCarriesThePauseThatItAsksFor(String retryAfter, String body, int seconds) {
    refuse(429, retryAfter, body);

    assertThatIOException()
        .isThrownBy(() -> sent(AlertFormat.ALERT_FORMAT_TELEGRAM, HOSTILE))
        .isInstanceOfSatisfying(
            SendFailure.class, it -> assertThat(it.pause()).hasSeconds(seconds));
  }

  @ParameterizedTest
  @ValueSource(strings = {"http", "smtp"})
  void everyAddressOfTheReceiverIsTried(String scheme) throws Exception {
    // The receiver listens only at the last of these.
    ServerAddresses.Lookup lookup =
        _ ->
            new InetAddress[] {
              InetAddress.ofLiteral("127.0.0.2"), InetAddress.getLoopbackAddress()
            };
    var patient = new ChannelSender(Map.of(), Duration.ofSeconds(20), lookup);
    var start = scheme.equals("http") ? "HTTP/1.1 401 No\r\n\r\n" : "554 no\r\n";
    try (var receiver = new EndlessServer(start, "", Duration.ofMillis(20))) {
      var spec = at(scheme, receiver.socket.getLocalPort());
      var named = spec.toBuilder().setAddress(spec.getAddress().replace("127.0.0.1", "a.test"));

      assertThatIOException()
          .isThrownBy(() -> patient.send(named.build(), HOSTILE))
          .withMessageContaining(scheme.equals("http") ? "HTTP 401" : "(554)");
    }
  }
}
