package dev.skein.cli.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.io.OutputStream;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// The ends of an upload that a healthy daemon does not show. Each writer plays the daemon too.
@Timeout(120)
class TransmitTest {
  private ServerSocketChannel server;
  private SocketChannel daemon;
  private EngineClient client;

  @BeforeEach
  void connect(@TempDir Path directory) throws Exception {
    var socket = directory.resolve("s");
    server = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
    server.bind(UnixDomainSocketAddress.of(socket));
    client = new EngineClient(new DaemonAddress.Unix(socket.toString()), null, 1);
    // An earlier response spares the upload the check of the daemon's release.
    var accepting =
        new FutureTask<SocketChannel>(() -> {
          var accepted = server.accept();
          accepted.write(UTF_8.encode("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}"));
          return accepted;
        });
    Thread.ofVirtual().start(accepting);
    client.patiently(100, () -> client.object("/version"));
    daemon = accepting.get();
  }

  @AfterEach
  void close() throws IOException {
    client.close();
    daemon.close();
    server.close();
  }

  private static void endless(OutputStream out) throws IOException {
    while (true) {
      out.write(new byte[8192]);
    }
  }

  @Test
  void aRefusalAfterTheFirstBytesIsShown() {
    EngineClient.Content refused =
        out -> {
          try (var _ = daemon) {
            daemon.write(UTF_8.encode("HTTP/1.1 507 Full\r\nContent-Length: 7\r\n\r\nno room"));
          }
          endless(out);
        };
    assertThatThrownBy(() -> client.patiently(100, () -> client.transmit("PUT", "/blob", refused)))
        .isInstanceOf(ApiException.class)
        .hasMessage("no room");
  }

  @Test
  void aDaemonThatStopsReadingIsGivenUp() {
    assertThatThrownBy(() -> client.transmit("PUT", "/blob", TransmitTest::endless))
        .hasMessageStartingWith("the transfer broke off");
  }

  @Test
  void aFailedSourceDoesNotEndTheBody() throws IOException {
    EngineClient.Content failing =
        out -> {
          out.write("part".getBytes(UTF_8));
          throw new IOException("unreadable");
        };
    assertThatThrownBy(() -> client.patiently(100, () -> client.transmit("PUT", "/blob", failing)))
        .hasMessage("the transfer broke off: unreadable");
    try (var received = Channels.newInputStream(daemon)) {
      assertThat(new String(received.readAllBytes(), UTF_8)).endsWith("\r\n\r\n4\r\npart\r\n");
    }
  }
}
