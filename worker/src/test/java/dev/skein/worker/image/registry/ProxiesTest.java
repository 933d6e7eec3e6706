package dev.skein.worker.image.registry;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.common.net.OutboundProxies;
import dev.skein.model.image.ImageName;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ProxiesTest {

  private static final int TLS_HANDSHAKE = 22;

  @Test
  void aRegistryIsAskedThroughTheProxy() throws Exception {
    try (var proxy = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      var heard = new CompletableFuture<String>();
      Thread.ofPlatform().daemon().start(() -> tunnel(proxy, heard));
      var proxies =
          new OutboundProxies(Map.of("HTTPS_PROXY", "http://127.0.0.1:" + proxy.getLocalPort()));
      var registry =
          new RegistryConfig(Path.of("/nonexistent"), proxies.environment())
              .open(ImageName.parse("registry.test/image"), List::of, Duration.ZERO);

      assertThatThrownBy(registry::currentDigest).isInstanceOf(IOException.class);
      assertThat(heard.get(60, TimeUnit.SECONDS)).startsWith("CONNECT registry.test:443 HTTP/1.1");
    }
  }

  /// Lets one client through, and hangs up when it speaks TLS to the other side.
  private static void tunnel(ServerSocket proxy, CompletableFuture<String> heard) {
    try (var client = proxy.accept()) {
      var request = new StringBuilder();
      while (request.indexOf("\r\n\r\n") < 0) {
        request.append((char) client.getInputStream().read());
      }
      client.getOutputStream().write("HTTP/1.1 200 OK\r\n\r\n".getBytes(ISO_8859_1));
      assertThat(client.getInputStream().read()).isEqualTo(TLS_HANDSHAKE);
      heard.complete(request.toString());
    } catch (IOException | AssertionError e) {
      heard.completeExceptionally(e);
    }
  }

  @ParameterizedTest
  @CsvSource({
    "https://ghcr.io/v2/, secure:3128",
    "http://ghcr.io/v2/, plain:80",
    "https://127.0.0.1:5000/, ''",
    "http://localhost/, ''",
    "https://[::1]/, ''",
    "https://corp.test/, ''",
    "https://a.corp.test/, ''",
    "https://notcorp.test/, secure:3128",
    "https://inner.test/, secure:3128",
    "https://a.inner.test/, ''",
    "https://10.1.2.3/, ''",
    "https://11.1.2.3/, secure:3128",
    "https://ported.test:5000/, ''",
    "https://ported.test/, secure:3128",
  })
  void theVariablesMeanWhatTheyMeanToDocker(String address, String proxy) throws Exception {
    var proxies =
        new OutboundProxies(
            Map.of(
                "HTTPS_PROXY", "http://secure:3128",
                "http_proxy", "plain",
                "NO_PROXY", "corp.test, *.inner.test,10.0.0.0/8,ported.test:5000"));
    var uri = URI.create(address);
    var found = proxies.to(uri.getScheme(), uri.getHost(), uri.getPort());
    assertThat(found == null ? "" : found.getHostString() + ":" + found.getPort()).isEqualTo(proxy);
  }
}
