package dev.skein.manager.alert.send;

import static dev.skein.manager.alert.send.Samples.MARKUP;
import static dev.skein.manager.alert.send.Samples.channel;
import static dev.skein.manager.alert.send.Samples.message;
import static dev.skein.manager.alert.send.Samples.nodeDown;
import static dev.skein.manager.alert.send.Samples.service;
import static dev.skein.proto.v1.AlertFormat.ALERT_FORMAT_MAIL;
import static dev.skein.proto.v1.AlertFormat.ALERT_FORMAT_NTFY;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.skein.host.process.Programs;
import dev.skein.manager.outbound.ServerAddresses;
import dev.skein.proto.v1.AlertMessage;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLContext;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Sends to Mailpit and ntfy on loopback. Neither checks for updates or has an upstream server.
@Timeout(90)
@Tag("programs")
class RealReceiversTest {
  private static final String CLUSTER = "Büro 🚒\r\nBcc: x@example.com";
  private static final String TITLE =
      "Skein Büro 🚒\\r\\nBcc: x@example.com: node-down/w1 and 1 more";
  private static final AlertMessage MESSAGE =
      message()
          .setCluster(CLUSTER)
          .addProblems(nodeDown())
          .addProblems(service("web", MARKUP))
          .build();
  private static final String LOGIN = "ann@example.com:p%2F%C3%BC+hunter2";
  private static final String TOKEN = "tk_hunter2hunter2hunter2hunter2a";

  @TempDir private static Path directory;
  private final int port = freePort();
  private final int apiPort = freePort();
  private final ChannelSender sender =
      new ChannelSender(Map.of("SSL_CERT_FILE", directory.resolve("cert.pem").toString()));
  private Optional<Process> server = Optional.empty();

  @BeforeAll
  static void makeACertificate() throws IOException {
    var command =
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=receiver"
            + " -addext subjectAltName=DNS:localhost -out DIR/cert.pem -keyout DIR/key.pem";
    Programs.output(command.replace("DIR", directory.toString()).split(" ", -1));
    Files.writeString(directory.resolve("logins"), "ann@example.com:p/ü+hunter2\n");
    Files.writeString(directory.resolve("empty.yml"), "");
  }

  private static int freePort() {
    try (var socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      return socket.getLocalPort();
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  /// Starts a program from where `tools/install-packages` has put it, or else from the `PATH`.
  private void start(String command) throws Exception {
    var words = command.split(" ", -1);
    var program =
        Optional.of(Path.of("/var/cache/skein-tests/receivers/bin", words[0]))
            .filter(Files::isExecutable)
            .or(() -> Programs.find(words[0]));
    assumeTrue(program.isPresent(), "no " + words[0] + ": run tools/install-packages full");
    words[0] = program.orElseThrow().toString();
    var log = directory.resolve("log");
    var builder = new ProcessBuilder(words).directory(directory.toFile()).redirectErrorStream(true);
    builder.environment().clear();
    var process = builder.redirectOutput(log.toFile()).start();
    server = Optional.of(process);
    while (!isOpen(port) || !isOpen(apiPort)) {
      assertThat(process.waitFor(20, TimeUnit.MILLISECONDS)).as(Files.readString(log)).isFalse();
    }
  }

  private static boolean isOpen(int port) throws IOException {
    try (var _ = new Socket(InetAddress.getLoopbackAddress(), port)) {
      return true;
    } catch (ConnectException closed) {
      return false;
    }
  }

  @AfterEach
  void stop() {
    server.ifPresent(process -> process.destroyForcibly().onExit().join());
  }

  private void startMailpit(String options) throws Exception {
    start(
        ("mailpit --disable-version-check --smtp-disable-rdns --database %1$d.db --smtp"
                + " 127.0.0.1:%1$d --listen 127.0.0.1:%2$d --smtp-allowed-recipients @example.com$"
                + " %3$s")
            .formatted(port, apiPort, options));
  }

  private String get(String path) throws Exception {
    var request = HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + apiPort + path)).build();
    try (var client = HttpClient.newHttpClient()) {
      return client.send(request, BodyHandlers.ofString()).body();
    }
  }

  private static JsonObject json(String text) {
    return JsonParser.parseString(text).getAsJsonObject();
  }

  private void mail(ChannelSender by, String start, String to) throws Exception {
    var url = "%s:%d?from=skein@example.com&to=%s".formatted(start, port, to);
    by.send(channel(url, ALERT_FORMAT_MAIL), MESSAGE);
  }

  @ParameterizedTest
  @ValueSource(strings = {"smtp", "smtps"})
  void mailNeedsTheRightCertificateAndLogin(String scheme) throws Exception {
    startMailpit(
        "--smtp-auth-file logins --smtp-tls-cert cert.pem --smtp-tls-key key.pem --smtp-require-"
            + (scheme.equals("smtp") ? "starttls" : "tls"));
    var right = scheme + "://" + LOGIN + "@localhost";

    assertThatIOException()
        .isThrownBy(() -> mail(new ChannelSender(Map.of()), right, "a@example.com"))
        .withMessageContaining("certificate");
    assertThatIOException()
        .isThrownBy(() -> mail(sender, right.replace("localhost", "127.0.0.1"), "a@example.com"))
        .withMessageContaining("certificate");
    assertThatIOException()
        .isThrownBy(() -> mail(sender, right.replace("hunter2", "wrong"), "a@example.com"))
        .withMessage("the mail server refuses the login (535 5.7.8)");
    assertThatIOException()
        .isThrownBy(() -> mail(sender, scheme + "://localhost", "a@example.com"))
        .withMessageStartingWith("the mail server refuses mail without a login or without TLS");
    assertThatIOException()
        .isThrownBy(() -> mail(sender, right, "b@example.org"))
        .withMessageStartingWith("the mail server refuses a recipient");
    mail(sender, right, "a@example.com,b@example.com");

    assertThat(json(get("/api/v1/messages")).get("total").getAsInt()).isEqualTo(1);
    var mail = json(get("/api/v1/message/latest"));
    assertThat(mail.get("Subject").getAsString()).isEqualTo(TITLE);
    assertThat(mail.get("MessageID").getAsString()).isEqualTo("skein.m1@example.com");
    assertThat(mail.get("Date").getAsString()).isEqualTo("2030-05-06T07:08:09Z");
    assertThat(mail.get("Text").getAsString()).contains("skein node rm w1", MARKUP);
    assertThat(mail.get("HTML").getAsString()).isEmpty();
    assertThat(mail.getAsJsonArray("To")).hasSize(2);
    assertThat(mail.getAsJsonArray("Bcc")).isEmpty();
  }

  @Test
  void aRefusedRecipientFailsATestButSilencesNoOther() throws Exception {
    startMailpit("");
    var url = "smtp://127.0.0.1:%d?from=a@b&to=gone@example.org,a@example.com".formatted(port);
    var channel = channel(url, ALERT_FORMAT_MAIL);

    assertThatIOException()
        .isThrownBy(() -> sender.send(channel, message().setTest(true).build()))
        .withMessageStartingWith("the mail server refuses a recipient");
    sender.send(channel, MESSAGE);

    assertThat(json(get("/api/v1/messages")).get("total").getAsInt()).isEqualTo(1);
    assertThat(json(get("/api/v1/message/latest")).get("Subject").getAsString()).isEqualTo(TITLE);
  }

  @Test
  void aServerWithoutStartTlsGetsAPasswordOnlyOnLoopback() throws Exception {
    startMailpit("--smtp-auth-file logins --smtp-auth-allow-insecure");
    // The settings that the URL of any other host gives.
    var remote =
        new MailSettings(
            "127.0.0.1", port, MailSettings.Tls.STARTTLS, "ann:a", "a@b", List.of("c@d"));

    var addresses = ServerAddresses.of(remote.host(), InetAddress::getAllByName);
    try (var socket = MailSocket.connect(remote.host(), port, addresses, Duration.ofSeconds(20))) {
      assertThatIOException()
          .isThrownBy(() -> MailSender.send(socket, remote, MESSAGE, SSLContext.getDefault()))
          .withMessageContaining("offers no STARTTLS");
    }
    mail(sender, "smtp://" + LOGIN + "@127.0.0.1", "a@example.com");

    assertThat(json(get("/api/v1/messages")).get("total").getAsInt()).isEqualTo(1);
  }

  @Test
  void ntfyGetsTextOverTlsWithAToken() throws Exception {
    start(
        ("ntfy serve --config empty.yml --listen-https 127.0.0.1:%d --listen-http 127.0.0.1:%d"
             + " --cert-file cert.pem --key-file key.pem --auth-file auth.db --auth-default-access"
             + " read-only --auth-users ann:$2a$10$%s:admin --auth-tokens ann:%s")
            .formatted(port, apiPort, ".".repeat(53), TOKEN));
    var url = "https://:%s@localhost:%d/ops".formatted(TOKEN, port);

    for (var untrusted :
        Map.of(sender, url.replace("localhost", "127.0.0.1"), new ChannelSender(Map.of()), url)
            .entrySet()) {
      assertThatIOException()
          .isThrownBy(() ->
              untrusted.getKey().send(channel(untrusted.getValue(), ALERT_FORMAT_NTFY), MESSAGE))
          .withMessageContaining("certificate");
    }
    assertThatIOException()
        .isThrownBy(() -> sender.send(channel(url.replace("2a", "2b"), ALERT_FORMAT_NTFY), MESSAGE))
        .withMessageContaining("HTTP 401");
    sender.send(channel(url, ALERT_FORMAT_NTFY), MESSAGE);
    sender.send(channel(url + "?priority=min", ALERT_FORMAT_NTFY), Samples.large("🚒"));

    var got = get("/ops/json?poll=1").lines().map(RealReceiversTest::json).toList();
    assertThat(got)
        .hasSize(2)
        .noneMatch(each -> each.has("attachment") || each.has("content_type"));
    assertThat(got.getFirst().get("title").getAsString()).isEqualTo(TITLE);
    assertThat(got.getFirst().get("message").getAsString()).contains("skein node rm w1", MARKUP);
    assertThat(got).map(each -> each.get("priority").getAsInt()).containsExactly(4, 1);
    assertThat(got.getLast().get("message").getAsString()).contains("leaves out 36 more");
  }
}
