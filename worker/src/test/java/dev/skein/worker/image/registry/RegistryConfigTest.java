package dev.skein.worker.image.registry;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.skein.model.image.ImageName;
import dev.skein.proto.v1.RegistryAuth;
import dev.skein.worker.sandbox.PrivateRegistry;
import dev.skein.worker.sandbox.Sandbox;
import dev.skein.worker.sandbox.Server;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// `certs.d` leads to real registries.
@Tag("root")
class RegistryConfigTest {
  private static final RegistryAuth LOGIN =
      RegistryAuth.newBuilder().setUsername("skein").setPassword(PrivateRegistry.PASSWORD).build();

  /// Nothing listens there.
  private static final String DEAD = "127.0.0.1:1";

  @TempDir static Path servers;
  private static PrivateRegistry open;
  private static PrivateRegistry locked;
  @TempDir Path certs;

  @BeforeAll
  static void start() throws IOException {
    assumeTrue(Sandbox.isAvailable(), "needs root and docker-registry");
    open = new PrivateRegistry(servers.resolve("open"), false);
    locked = new PrivateRegistry(servers.resolve("locked"), true);
    open.push("app", "1", Map.of(), List.of());
    locked.push("app", "1", Map.of(), List.of());
  }

  @AfterAll
  static void stop() throws IOException {
    Sandbox.remove(servers);
  }

  private void configure(String directory, String toml) throws IOException {
    Files.writeString(
        Files.createDirectories(certs.resolve(directory)).resolve("hosts.toml"), toml);
  }

  private String digest(String host, RegistryAuth... logins) throws IOException {
    try (var registry =
        new RegistryConfig(
                certs.resolve("none.json"),
                Map.of(
                    RegistryConfig.DIRECTORIES_VARIABLE,
                    certs.toString(),
                    "SSL_CERT_FILE",
                    certs.resolve("node.crt").toString()))
            .open(ImageName.parse(host + "/app:1"), () -> List.of(logins), Duration.ZERO)) {
      return registry.currentDigest();
    }
  }

  @Test
  void mirrorsAreTriedInTurnAndAHostsOwnFileBeatsTheDefault() throws IOException {
    configure("_default", "[host.'http://127.0.0.1:2']\n[host.'http://%s']".formatted(open.host()));
    assertThat(digest(DEAD)).startsWith("sha256:");
    configure(DEAD, "[host.'http://%s']\ncapabilities = ['pull']".formatted(open.host()));
    assertThatThrownBy(() -> digest(DEAD)).hasMessageContaining(DEAD + " can't be reached");
  }

  @Test
  void theServerGetsTheLoginAndAMirrorOnlyItsOwnHeaders() throws IOException {
    configure(DEAD, "server = 'http://%s'".formatted(locked.host()));
    assertThat(digest(DEAD, LOGIN.toBuilder().setPassword("wrong").build(), LOGIN))
        .startsWith("sha256:");
    configure(DEAD, "[host.'http://%s']".formatted(locked.host()));
    assertThatThrownBy(() -> digest(DEAD, LOGIN))
        .hasMessageContaining("does not let this node pull");
    configure(
        DEAD,
        "[host.'http://%s'.header]\nauthorization = 'Basic %s'"
            .formatted(locked.host(), PrivateRegistry.login()));
    assertThat(digest(DEAD)).startsWith("sha256:");
  }

  @Test
  void aRegistryWithoutFilesIsVerifiedByTheNodesAuthorities() throws IOException {
    var bundle = Path.of("/etc/ssl/certs/ca-certificates.crt");
    var hub = CertsDirectory.hosts(List.of(certs), bundle, ImageName.parse("nginx")).getFirst();
    assertThat(hub.api()).hasToString("https://registry-1.docker.io/v2");
    assertThat(hub.tls()).isNotNull();
    assertThat(hub.verified()).isTrue();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "server =",
        "server = 1",
        "server = 'ftp://a'",
        "ca = 'none.crt'",
        "capabilities = ['all']"
      })
  void aWrongFileIsNamed(String toml) throws IOException {
    configure(open.host(), toml);
    assertThatThrownBy(() -> digest(open.host()))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("hosts.toml can't be used");
  }

  @Test
  void aPrivateAuthorityAndAClientCertificateOpenASecuredRegistry() throws Exception {
    var host = startSecured();
    var server = "server = 'https://%s'\n".formatted(host);
    var client = "client = [['../own.crt', '../own.key']]\n";
    configure(host, server + client);
    assertThatThrownBy(() -> digest(host)).hasMessageContaining("not trusted");
    configure(host, server + "ca = '../own.crt'");
    assertThatThrownBy(() -> digest(host)).hasMessageContaining("can't be reached");
    configure(host, server + client + "ca = '../own.crt'");
    assertThat(digest(host)).startsWith("sha256:");
    var misnamed = server.replace("127.0.0.1", "localhost");
    configure(host, misnamed + client + "ca = '../own.crt'");
    assertThatThrownBy(() -> digest(host)).hasMessageContaining("bears another name");

    configure(host, misnamed + client + "skip_verify = true");
    assertThat(digest(host)).startsWith("sha256:");

    // Docker's way to say the same.
    Files.delete(certs.resolve(host + "/hosts.toml"));
    Files.copy(certs.resolve("own.crt"), certs.resolve(host + "/ca.crt"));
    Files.copy(certs.resolve("own.crt"), certs.resolve(host + "/client.cert"));
    Files.copy(certs.resolve("own.key"), certs.resolve(host + "/client.key"));
    assertThat(digest(host)).startsWith("sha256:");

    // The node's own authorities count too.
    Files.move(certs.resolve(host + "/ca.crt"), certs.resolve("node.crt"));
    assertThat(digest(host)).startsWith("sha256:");
  }

  /// Serves the open registry's images over mutual TLS, with one certificate for both sides.
  private String startSecured() throws Exception {
    var openssl =
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=own -addext"
            + " subjectAltName=IP:127.0.0.1 -keyout own.key -out own.crt";
    assertThat(new ProcessBuilder(openssl.split(" ")).directory(certs.toFile()).start().waitFor())
        .isZero();
    // The traditional form, as Docker's manual makes keys.
    var convert = new ProcessBuilder("openssl", "ec", "-in", "own.key", "-out", "own.key");
    assertThat(convert.directory(certs.toFile()).start().waitFor()).isZero();
    var config =
        """
        version: 0.1
        storage: {filesystem: {rootdirectory: %1$s/open/data}}
        http:
          addr: 127.0.0.1:0
          tls: {certificate: %2$s/own.crt, key: %2$s/own.key, clientcas: [%2$s/own.crt]}
        """
            .formatted(servers, certs);
    var server =
        Server.create(
            servers.resolve("secured"),
            config,
            "listening on",
            List.of(),
            "docker-registry",
            "serve");
    return server.log().replaceFirst("(?s).*listening on ([0-9.:]+).*", "$1");
  }
}
