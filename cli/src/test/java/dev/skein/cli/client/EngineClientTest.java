package dev.skein.cli.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import com.google.gson.JsonArray;
import dev.skein.cli.train.FakeDaemon;
import dev.skein.cli.train.FakeDaemon.Answer;
import dev.skein.model.access.ApiToken;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.util.ArrayDeque;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLServerSocket;
import javax.net.ssl.TrustManagerFactory;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(180)
class EngineClientTest {
  @TempDir Path directory;

  @Test
  void aConnectionIsUsedAgainAfterAChunkedAnswer() throws IOException {
    Path socket = directory.resolve("s");
    try (FakeDaemon daemon =
            new FakeDaemon(
                socket,
                request ->
                    Answer.stream(
                        "application/json",
                        "[1,2,3,\"a longer one\"]".getBytes(StandardCharsets.UTF_8)));
        EngineClient client = new EngineClient(DaemonAddress.unix(socket), null)) {
      assertThat(client.list("/a")).hasSize(4);
      assertThat(client.list("/b")).hasSize(4);
      assertThat(daemon.requests()).hasSize(2);
    }
  }

  @Test
  void aTokenComesFromAVariableOrAFileAndIsNeverShown() throws IOException {
    var credential = "skein_" + "k".repeat(25) + "_" + "5e".repeat(32);
    var text = new ApiToken(credential, "0f".repeat(32), List.of("[::1]:7443", "m2:7443")).text();
    var file = Files.writeString(directory.resolve("t"), text + "\r\n", StandardCharsets.UTF_16);

    assertThat(ApiLogin.of(Map.of("SKEIN_TOKEN_FILE", file.toString()), true).endpoints())
        .containsExactly(new DaemonAddress.Tcp("::1", 7443), new DaemonAddress.Tcp("m2", 7443));
    assertThat(ApiLogin.of(Map.of("SKEIN_TOKEN", text), false).endpoint()).isNull();
    assertThatThrownBy(() -> ApiLogin.of(Map.of("SKEIN_TOKEN", ""), true))
        .hasMessage("SKEIN_TOKEN is empty: give it a value, or unset it");
    assertThatThrownBy(() -> ApiLogin.of(Map.of("SKEIN_TOKEN_FILE", text), true))
        .hasMessage("SKEIN_TOKEN_FILE: it holds a token and not a file's name: use SKEIN_TOKEN");
    assertThatThrownBy(
            () -> ApiLogin.of(Map.of("SKEIN_TOKEN", text, "SKEIN_TOKEN_FILE", "t"), true))
        .hasMessage("set either SKEIN_TOKEN or SKEIN_TOKEN_FILE");
  }

  @Test
  void aListIsReadElementByElement() throws IOException {
    Path socket = directory.resolve("s");
    var answers = new ArrayDeque<>(List.of("[{\"a\":1},2]", "null", "", "{}", "[1,", "[1] 2"));
    try (FakeDaemon daemon =
            new FakeDaemon(socket, request -> Answer.json(200, answers.removeFirst()));
        EngineClient client = new EngineClient(DaemonAddress.unix(socket), null)) {
      assertThat(client.list("/two")).hasSize(2);
      assertThat(client.list("/null")).isEmpty();
      assertThat(client.list("/empty")).isEmpty();
      assertThatThrownBy(() -> client.list("/object"))
          .hasMessageContaining("is not what a Skein daemon sends");
      assertThatThrownBy(() -> client.list("/torn")).isInstanceOf(UnreachableException.class);
      assertThatThrownBy(() -> client.list("/more")).hasMessageContaining("is not JSON");
      assertThat(daemon.requests()).hasSize(6);
    }
  }

  @Test
  void withoutADaemonOfTheMachineTheLocalClusterIsMeant() throws IOException {
    Files.createDirectories(directory.resolve("m1"));
    Files.createDirectories(directory.resolve("m2"));
    Files.createDirectories(directory.resolve("run/skein"));
    Map<String, String> environment =
        Map.of(
            "HOME", directory.toString(),
            "SKEIN_DEV_ROOT", directory.toString(),
            "XDG_RUNTIME_DIR", directory.resolve("run").toString());
    Path own = directory.resolve("run/skein/skein.sock");
    Path second = directory.resolve("m2/skein.sock");
    assertThat(DaemonAddress.of(null, environment, false)).isEqualTo(DaemonAddress.unix(own));
    // A daemon that was killed leaves its socket's file.
    try (var killed = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
      killed.bind(UnixDomainSocketAddress.of(directory.resolve("m1/skein.sock")));
    }
    try (var m2 = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
      m2.bind(UnixDomainSocketAddress.of(second));
      assertThat(DaemonAddress.of(null, environment, false)).isEqualTo(DaemonAddress.unix(second));
      assertThat(DaemonAddress.of("unix:///x", environment, false))
          .isEqualTo(new DaemonAddress.Unix("/x"));
      try (var daemon = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
        daemon.bind(UnixDomainSocketAddress.of(own));
        assertThat(DaemonAddress.of(null, environment, false)).isEqualTo(DaemonAddress.unix(own));
      }
      Files.delete(own);
      assertThat(DaemonAddress.of(null, environment, false)).isEqualTo(DaemonAddress.unix(second));
      // A daemon that is started does not take the local cluster's socket.
      assertThat(DaemonAddress.ofDaemon(null, environment, false))
          .isEqualTo(DaemonAddress.unix(own));
      // The user's own node only restarts.
      Files.createFile(
          Files.createDirectories(directory.resolve(".local/share/skein/node"))
              .resolve("node.txt"));
      assertThat(DaemonAddress.of(null, environment, false)).isEqualTo(DaemonAddress.unix(own));
    }
  }

  @Test
  void aDaemonThatDoesNotAnswerIsGivenUpInTime() throws IOException {
    try (ServerSocket silent = new ServerSocket(0, 5, InetAddress.getLoopbackAddress());
        EngineClient client =
            new EngineClient(new DaemonAddress.Tcp("127.0.0.1", silent.getLocalPort()), null, 1)) {
      assertThatThrownBy(() -> client.object("/info"))
          .isInstanceOf(UnreachableException.class)
          .hasMessageContaining("did not answer within 1 s");
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "SSH-2.0-x\r\n",
        "HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\n{}",
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\n{}",
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nxyz\r\n",
        "HTTP/1.1 200 OK\r\nContent-Length: -3\r\n\r\n",
        "HTTP/1.1 200 OK\r\nno colon\r\n\r\n",
        ""
      })
  void aBrokenAnswerIsReportedAsSuch(String answer) throws Exception {
    try (ServerSocket server = new ServerSocket(0, 5, InetAddress.getLoopbackAddress());
        EngineClient client =
            new EngineClient(new DaemonAddress.Tcp("127.0.0.1", server.getLocalPort()), null)) {
      Thread peer = Thread.ofPlatform().start(() -> answerOnce(server, answer));
      assertThatThrownBy(() -> client.object("/info"))
          .isInstanceOf(UnreachableException.class)
          .hasMessageContaining("The connection to the daemon at tcp://127.0.0.1:")
          .hasMessageContaining("set SKEIN_CERT_PATH");
      peer.join();
    }
  }

  private static void answerOnce(ServerSocket server, String answer) {
    try (Socket socket = server.accept()) {
      // The request is read first: closing with unread bytes would reset the answer away.
      while (socket.getInputStream().read() != '\n' || socket.getInputStream().read() != '\r') {
        assertThat(socket.isClosed()).isFalse();
      }
      socket.getOutputStream().write(answer.getBytes(StandardCharsets.ISO_8859_1));
    } catch (IOException e) {
      throw new java.io.UncheckedIOException(e);
    }
  }

  @ParameterizedTest
  @CsvSource({
    "unix:///a/b,unix:///a/b",
    "/a/b,unix:///a/b",
    "tcp://h,tcp://h:2376",
    "tcp://h:1,tcp://h:1",
    "tcp://[::1]:5,tcp://[::1]:5",
    "tcp://[::1],tcp://[::1]:2376"
  })
  void endpointsHaveSeveralForms(String text, String expected) {
    assertThat(DaemonAddress.parse(text)).hasToString(expected);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"unix://", "h:1", "tcp://", "tcp://h:0", "tcp://h:70000", "tcp://h:x", "http://h"})
  void aBadEndpointIsNamed(String text) {
    assertThatThrownBy(() -> DaemonAddress.parse(text)).hasMessageContaining("\"" + text + "\"");
  }

  @Test
  void theDefaultEndpointIsTheUsersOwn() {
    assertThat(DaemonAddress.of(null, Map.of(), true)).hasToString("unix:///run/skein/skein.sock");
    assertThat(DaemonAddress.of(null, Map.of("XDG_RUNTIME_DIR", "/run/user/7"), false))
        .hasToString("unix:///run/user/7/skein/skein.sock");
    assertThat(DaemonAddress.of("tcp://a:1", Map.of("SKEIN_HOST", "tcp://b:1"), true))
        .hasToString("tcp://a:1");
    assertThatThrownBy(() -> DaemonAddress.of(null, Map.of(), false))
        .hasMessageContaining("SKEIN_HOST");
  }

  @Test
  void queriesAreEncoded() {
    assertThat(
            RequestTarget.of("/services", "a/b c")
                .with("x", "é&")
                .filters(Map.of("k", List.of("v"))))
        .hasToString("/services/a%2Fb%20c?x=%C3%A9%26&filters=%7B%22k%22%3A%5B%22v%22%5D%7D");
  }

  @Test
  void aTcpEndpointIsSpokenToWithCertificatesOfBothSides() throws Exception {
    keytool(
        """
        -genkeypair -alias x -keyalg EC -dname CN=localhost -ext san=ip:127.0.0.1
        -validity 2
        """
            .split("\\s"));
    KeyStore store =
        KeyStore.getInstance(directory.resolve("k.p12").toFile(), "secret".toCharArray());
    pem("cert.pem", "CERTIFICATE", store.getCertificate("x").getEncoded());
    pem("ca.pem", "CERTIFICATE", store.getCertificate("x").getEncoded());
    pem("key.pem", "PRIVATE KEY", store.getKey("x", "secret".toCharArray()).getEncoded());
    try (SSLServerSocket server = tlsServer(store)) {
      Thread peer =
          Thread.ofPlatform()
              .start(() -> answerOnce(server, "HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\n[7]"));
      TlsFiles files =
          TlsFiles.of(null, null, null, Map.of("SKEIN_CERT_PATH", directory.toString()));
      try (EngineClient client =
          new EngineClient(new DaemonAddress.Tcp("127.0.0.1", server.getLocalPort()), files)) {
        JsonArray expected = new JsonArray();
        expected.add(7L);
        assertThat(client.list("/x")).isEqualTo(expected);
      }
      peer.join();
    }
    aPortWithoutTlsIsAFailedHandshake();
    assertThatThrownBy(() -> TlsFiles.of("ca", null, null, Map.of()))
        .hasMessageContaining("--tlscert");
  }

  private void aPortWithoutTlsIsAFailedHandshake() throws Exception {
    TlsFiles files = TlsFiles.of(null, null, null, Map.of("SKEIN_CERT_PATH", directory.toString()));
    try (ServerSocket server = new ServerSocket(0, 5, InetAddress.getLoopbackAddress());
        EngineClient client =
            new EngineClient(new DaemonAddress.Tcp("127.0.0.1", server.getLocalPort()), files)) {
      var failure =
          CompletableFuture.supplyAsync(() -> catchThrowable(() -> client.object("/info")));
      try (var accepted = server.accept()) {
        accepted
            .getOutputStream()
            .write("HTTP/1.1 400 Bad Request\r\n\r\n".getBytes(StandardCharsets.US_ASCII));
        assertThat(failure.get())
            .hasMessageContainingAll("The TLS handshake failed", "--api-listen");
      }
    }
  }

  @Test
  void aMissingTlsFileIsNamed() throws IOException {
    TlsFiles files = TlsFiles.of(null, null, null, Map.of("SKEIN_CERT_PATH", directory.toString()));
    try (EngineClient client = new EngineClient(new DaemonAddress.Tcp("127.0.0.1", 1), files)) {
      assertThatThrownBy(() -> client.object("/info"))
          .hasMessageEndingWith(directory.resolve("key.pem") + " does not exist.");
    }
  }

  private static SSLServerSocket tlsServer(KeyStore store) throws Exception {
    KeyManagerFactory keys = KeyManagerFactory.getInstance("PKIX");
    keys.init(store, "secret".toCharArray());
    KeyStore trusted = KeyStore.getInstance("PKCS12");
    trusted.load(null, null);
    trusted.setCertificateEntry("x", store.getCertificate("x"));
    TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
    trust.init(trusted);
    SSLContext context = SSLContext.getInstance("TLSv1.3");
    context.init(keys.getKeyManagers(), trust.getTrustManagers(), null);
    SSLServerSocket server =
        (SSLServerSocket)
            context
                .getServerSocketFactory()
                .createServerSocket(0, 5, InetAddress.getLoopbackAddress());
    server.setNeedClientAuth(true);
    return server;
  }

  private void keytool(String... options) throws Exception {
    List<String> command = new java.util.ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "keytool").toString());
    command.addAll(List.of(options));
    command.addAll(
        List.of(
            "-keystore",
            directory.resolve("k.p12").toString(),
            "-storetype",
            "PKCS12",
            "-storepass",
            "secret"));
    Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
    assertThat(process.waitFor(60, TimeUnit.SECONDS)).isTrue();
    assertThat(process.exitValue()).isZero();
  }

  private void pem(String name, String kind, byte[] der) throws IOException {
    Files.writeString(
        directory.resolve(name),
        "-----BEGIN %s-----\n%s\n-----END %s-----\n"
            .formatted(kind, Base64.getMimeEncoder().encodeToString(der), kind));
  }
}
