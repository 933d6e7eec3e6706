package dev.skein.api;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.api.http.ApiLimits;
import dev.skein.proto.v1.AuditRecord;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Clients without a valid token or session, on a listener that anybody may reach.
@Timeout(120)
@Tag("slow")
class AnonymousConnectionsTest {

  private static final int LIMIT = ApiLimits.DEFAULT.maxConnections();

  private final List<HttpClientSocket> clients = new ArrayList<>();
  private TwoStacks cluster;
  private String token;
  private URI page;

  @BeforeEach
  void start(@TempDir Path directory) throws Exception {
    cluster = new TwoStacks(directory);
    token = cluster.user("ada", "\"Role\": \"admin\"");
    var link = cluster.ok("POST", "/skein/v1/dashboard/link?user=ada", "");
    page = URI.create(link.json().getAsJsonObject().get("URL").getAsString());
  }

  @AfterEach
  void stop() throws IOException {
    for (var client : clients) {
      client.close();
    }
    cluster.close();
  }

  @Test
  void theBusiestAddressGivesWayAndUsersNever() throws Exception {
    var user = connect("127.0.0.2");
    assertThat(ask(user, token, "GET /nodes", "").status()).isEqualTo(200);
    try (var browser = HttpClient.newHttpClient()) {
      var tab = tab(browser, connect("127.0.0.1"));
      var slow = connect("127.0.0.3");
      var oldest = connect("127.0.0.2");
      assertThat(ask(oldest, "guess", "GET /_ping", "").status()).isEqualTo(200);

      for (var i = 0; i < LIMIT; i++) {
        assertThat(ask(connect("127.0.0.2"), "", "GET /_ping", "").status()).isEqualTo(200);
      }

      assertThat(oldest.isClosed()).isTrue();
      for (var client : List.of(user, slow, connect("127.0.0.2"))) {
        assertThat(ask(client, token, "GET /nodes", "").status()).isEqualTo(200);
      }
      // The tab is the oldest of its address.
      for (var i = 0; i < LIMIT; i++) {
        ask(connect("127.0.0.1"), "", "GET /_ping", "");
      }
      var upload = tab.send("{'ID':1,'Method':'PUT','Path':'/skein/v1/blobs/x'}").next();
      assertThat(upload.toString()).contains("an HTTP request of its own");
      browser.shutdownNow();
    }
  }

  @Test
  void aUserHasAShareOfTheConnectionsBesideItsTabs() throws Exception {
    var greedy = cluster.user("eve", "\"Role\": \"viewer\"");
    var other = cluster.user("bob", "\"Role\": \"viewer\"");
    for (var i = 0; i < 64; i++) {
      assertThat(ask(connect("127.0.0.1"), greedy, "GET /_ping", "").status()).isEqualTo(200);
      assertThat(ask(connect("127.0.0.1"), token, "GET /_ping", "").status()).isEqualTo(200);
    }
    var refusal = ask(connect("127.0.0.2"), greedy, "GET /nodes", "");
    assertThat(refusal.status()).isEqualTo(429);
    assertThat(refusal.message()).contains("64 connections");
    assertThat(ask(clients.getFirst(), greedy, "GET /nodes", "").status()).isEqualTo(200);
    for (var each : List.of(token, other)) {
      assertThat(ask(connect("127.0.0.1"), each, "GET /nodes", "").status()).isEqualTo(200);
    }
    ask(clients.getFirst(), "", "GET /_ping", "");
    assertThat(ask(connect("127.0.0.1"), greedy, "GET /nodes", "").status()).isEqualTo(200);
    token = greedy;
    try (var browser = HttpClient.newHttpClient()) {
      var _ = tab(browser, connect("127.0.0.1"));
      browser.shutdownNow();
    }
  }

  @Test
  void aViewersLinksLoginsAndRefusalsAreRecordedUpToALimit() throws IOException {
    var viewer = cluster.user("eve", "\"Role\": \"viewer\"");
    var client = connect("127.0.0.1");
    for (var line :
        List.of("POST /skein/v1/dashboard/link", "POST /skein/v1/session", "DELETE /nodes/x")) {
      var body = line.endsWith("session") ? "{\"Code\": \"" + viewer + "\"}" : "";
      cluster.api.monitor.records.clear();
      var answered = 0;
      while (ask(client, viewer, line, body).status() != 429) {
        // A new minute may begin meanwhile.
        assertThat(++answered).isLessThan(1_000);
      }
      assertThat(records()).hasSize(answered).hasSizeGreaterThanOrEqualTo(60);
    }
    assertThat(ask(client, viewer, "GET /nodes", "").status()).isEqualTo(200);
  }

  @Test
  void onlyAValidTokenMaySendALargeBody() throws IOException {
    var body = "{\"Name\": \"large\", \"Data\": \"" + "A".repeat(20_000) + "\"}";
    assertThat(ask(connect("127.0.0.1"), "guess", "POST /configs/create", body).message())
        .contains("without one, a body may have 16384 bytes");
    assertThat(ask(connect("127.0.0.1"), token, "POST /configs/create", body).status())
        .isEqualTo(201);
  }

  @Test
  void theSocketIgnoresAProxysTokenButNoDamagedOneOfOurs() throws IOException {
    assertThat(cluster.call("eyJhbGciOi.e30.x", "GET", "/swarm", "").status()).isEqualTo(200);
    for (var damaged : List.of("", "$SKEIN_TOKEN", token.substring(0, 20))) {
      assertThat(cluster.call(damaged, "GET", "/swarm", "").status()).isEqualTo(401);
    }
    assertThat(ask(connect("127.0.0.1"), "eyJhbGciOi.e30.x", "GET /swarm", "").status())
        .isEqualTo(401);
  }

  @Test
  void theAuditLogNamesForWhomALinkWasMade() {
    assertThat(records().getLast().getTarget()).isEqualTo("ada");
  }

  /// Leaves out the results of the fixture's deployments, which are recorded whenever those end.
  private List<AuditRecord> records() {
    return cluster.api.monitor.records.stream()
        .filter(record -> !record.getAction().equals("stack.deploy"))
        .toList();
  }

  private BrowserTab tab(HttpClient browser, HttpClientSocket client) throws Exception {
    var login = ask(client, "", "POST /skein/v1/session", "{\"Code\": \"" + token + "\"}");
    var cookie = login.headers().getOrDefault("set-cookie", "").split(";", 2)[0];
    var tab = new BrowserTab(browser, "http://" + page.getAuthority(), cookie);
    assertThat(tab.send(login.body()).next().has("Principal")).isTrue();
    return tab;
  }

  private HttpClientSocket connect(String from) throws IOException {
    var socket = new Socket(page.getHost(), page.getPort(), InetAddress.ofLiteral(from), 0);
    clients.add(HttpClientSocket.of(socket));
    return clients.getLast();
  }

  private HttpClientSocket.Answer ask(
      HttpClientSocket client, String bearer, String line, String body) throws IOException {
    client.send(
        "%1$s HTTP/1.1\r\nHost: %2$s\r\nOrigin: http://%2$s\r\nAuthorization: Bearer %3$s\r\nContent-Length: %4$d\r\n\r\n%5$s"
            .formatted(line, page.getAuthority(), bearer, body.length(), body));
    return client.read();
  }
}
