package dev.skein.api;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.api.http.ApiConfig;
import dev.skein.api.http.ApiLimits;
import dev.skein.api.http.EndpointMatcher;
import dev.skein.api.http.HttpServer;
import dev.skein.api.http.PathPattern;
import dev.skein.api.http.Response;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLSocket;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// The TLS listener lets in who has a certificate of its CA, and nobody else.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
class TlsTest {
  @TempDir Path directory;
  private final TestAuthority ours = new TestAuthority();
  private final TestAuthority theirs = new TestAuthority();
  private ApiFixture api;
  private ApiConfig.Tls tls;
  private InetSocketAddress address;

  @BeforeEach
  void start() throws Exception {
    ours.issue("localhost").write(directory, "server");
    tls =
        new ApiConfig.Tls(
            new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
            Files.writeString(directory.resolve("ca.pem"), ours.pem()),
            directory.resolve("server.pem"),
            directory.resolve("server.key"));
    api = ApiFixture.withTls(tls);
    address = requireNonNull(api.api.tlsAddress(), "not listening over TLS");
  }

  @AfterEach
  void stop() throws Exception {
    api.close();
  }

  private HttpClientSocket connect(TestAuthority.@Nullable Identity identity, String protocol)
      throws Exception {
    var socket =
        (SSLSocket)
            ours.clientContext(identity)
                .getSocketFactory()
                .createSocket(address.getAddress(), address.getPort());
    socket.setEnabledProtocols(new String[] {protocol});
    socket.startHandshake();
    return HttpClientSocket.of(socket);
  }

  @Test
  void anUpgradedConnectionAnswersAfterItsInputHasEnded() throws Exception {
    Response.Dialogue count =
        (source, sink) -> {
          var total = 0;
          for (var bytes = source.read(); !bytes.isEmpty(); bytes = source.read()) {
            total += bytes.size();
          }
          sink.write((total + " bytes\n").getBytes(UTF_8));
        };
    var router =
        new EndpointMatcher(
            List.of(
                PathPattern.of("POST", "/count", _ -> new Response.Upgraded("text/plain", count))));
    try (var server = new HttpServer(ApiLimits.DEFAULT, router, Map.of());
        var socket = ours.clientContext(ours.issue("client")).getSocketFactory().createSocket()) {
      socket.connect(server.listenTls(tls));
      socket
          .getOutputStream()
          .write("POST /count HTTP/1.1\r\nUpgrade: tcp\r\n\r\n".getBytes(UTF_8));
      var answer = new BufferedReader(new InputStreamReader(socket.getInputStream(), UTF_8));
      assertThat(answer.readLine()).startsWith("HTTP/1.1 101");
      socket.getOutputStream().write(new byte[1_000_000]);
      socket.shutdownOutput();
      assertThat(answer.lines()).endsWith("", "1000000 bytes");
    }
  }

  @Test
  void aClientThatSendsNoMoreIsAnswered() throws Exception {
    try (var socket = ours.clientContext(ours.issue("client")).getSocketFactory().createSocket()) {
      socket.connect(address);
      var client = HttpClientSocket.of(socket);
      client.sendRequest("GET", "/nodes", "");
      socket.shutdownOutput();
      assertThat(client.read().body()).contains(FakeNode.ID);
    }
  }

  @Test
  void aClientOfTheRightAuthorityIsAnswered() throws Exception {
    assertThat(nodes(ours.issue("client")).json().getAsJsonArray()).hasSize(1);
  }

  @Test
  void theAuditLogNamesAClientByItsCertificateWhateverItClaims() throws Exception {
    try (var client = connect(ours.issue("alice"), "TLSv1.3")) {
      client.send(
          "DELETE /services/web HTTP/1.1\r\nX-Forwarded-For: 10.1.1.1\r\nFrom: bob\r\n\r\n");
      assertThat(client.read().status()).isEqualTo(404);
    }
    assertThat(api.monitor.records)
        .map(each ->
            String.join(
                " ",
                each.getUser(),
                each.getFrom(),
                each.getAction(),
                each.getTarget(),
                each.getReason()))
        .containsExactly(
            "tls=CN=alice,OU=swarm-worker,O=cluster 127.0.0.1 service.remove web not found");
  }

  @Test
  void aClientWithoutACertificateIsRefused() {
    // In TLS 1.3 the client learns it with its first read.
    assertThatThrownBy(() -> nodes(null)).isInstanceOf(IOException.class);
  }

  @Test
  void aClientOfAnotherAuthorityIsRefused() {
    assertThatThrownBy(() -> nodes(theirs.issue("client"))).isInstanceOf(IOException.class);
  }

  @Test
  void olderTlsIsRefused() {
    assertThatThrownBy(() -> connect(ours.issue("client"), "TLSv1.2"))
        .isInstanceOf(SSLException.class);
  }

  @Test
  void plainHttpIsNotAnswered() throws Exception {
    try (var client = HttpClientSocket.of(new Socket(address.getAddress(), address.getPort()))) {
      client.send("GET /nodes HTTP/1.1\r\nHost: a\r\n\r\n");
      assertThatThrownBy(client::read).isInstanceOfAny(IOException.class, RuntimeException.class);
    }
    assertThat(api.connect().get("/_ping").status()).isEqualTo(200);
  }

  @Test
  @Tag("programs")
  void dockersCliConnectsWithItsCertificate() throws Exception {
    ours.issue("client").write(directory, "client");
    var docker = new DockerCli(api.socket);
    var tls =
        new String[] {
          "--host",
          "tcp://localhost:" + address.getPort(),
          "--tlsverify",
          "--tlscacert",
          directory.resolve("ca.pem").toString(),
          "--tlscert",
          directory.resolve("client.pem").toString(),
          "--tlskey",
          directory.resolve("client.key").toString(),
          "node",
          "ls"
        };
    assertThat(docker.ok(tls)).contains("m1", "Leader");
  }

  @Test
  void filesWithoutCertificatesAreRefusedByName() throws Exception {
    var empty = Files.writeString(directory.resolve("empty.pem"), "");
    assertThatThrownBy(() ->
            ApiFixture.withTls(
                new ApiConfig.Tls(
                    new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
                    empty,
                    empty,
                    empty)))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("empty.pem");
  }

  private HttpClientSocket.Answer nodes(TestAuthority.@Nullable Identity identity)
      throws Exception {
    try (var client = connect(identity, "TLSv1.3")) {
      return client.get("/nodes");
    }
  }
}
