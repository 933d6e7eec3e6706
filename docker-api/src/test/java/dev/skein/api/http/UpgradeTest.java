package dev.skein.api.http;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Connections that exec and attach take over.
@Timeout(120)
class UpgradeTest {
  @TempDir private Path directory;

  @Test
  void outputNeverArrivesTogetherWithTheHead() throws Exception {
    var speaking = new CountDownLatch(1);
    var spoken = new CountDownLatch(1);
    Response.Dialogue hello =
        (_, sink) -> {
          speaking.countDown();
          sink.write("hello".getBytes(UTF_8));
          spoken.countDown();
        };
    try (var _ = serve(hello);
        var client = request()) {
      speaking.await();
      assertThat(spoken.await(200, TimeUnit.MILLISECONDS)).as("written to a slow reader").isFalse();

      var buffer = ByteBuffer.allocate(8192);
      client.read(buffer);
      assertThat(UTF_8.decode(buffer.flip()).toString()).contains(" 101 ").endsWith("\r\n\r\n");
      assertThat(Channels.newInputStream(client).readAllBytes()).asString().isEqualTo("hello");
    }
  }

  @Test
  void inputThatEndsBeforeTheUpgradeEndsForTheCommandToo() throws Exception {
    Response.Dialogue counting =
        (source, sink) -> sink.write((source.read().size() + " bytes").getBytes(UTF_8));
    try (var _ = serve(counting);
        var client = request()) {
      client.shutdownOutput();
      assertThat(Channels.newInputStream(client).readAllBytes()).asString().endsWith("\n0 bytes");
    }
  }

  private HttpServer serve(Response.Dialogue dialogue) throws Exception {
    var route =
        PathPattern.of("POST", "/start", _ -> new Response.Upgraded("text/plain", dialogue));
    var server = new HttpServer(ApiLimits.DEFAULT, new EndpointMatcher(List.of(route)), Map.of());
    server.listenUnix(directory.resolve("s"));
    return server;
  }

  private SocketChannel request() throws Exception {
    var client = SocketChannel.open(UnixDomainSocketAddress.of(directory.resolve("s")));
    client.write(UTF_8.encode("POST /start HTTP/1.1\r\nUpgrade: tcp\r\n\r\n"));
    return client;
  }
}
