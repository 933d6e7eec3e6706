package dev.skein.cli.command.task;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import dev.skein.cli.client.EngineClient;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class LocalConnectionTest {
  private static final byte[] FRAME = {1, 0, 0, 0, 0, 0, 0, 1, 'x'};

  private final List<Socket> sockets = new ArrayList<>();
  private final Socket program;
  private final Socket daemon;
  private final LocalConnection connection;

  LocalConnectionTest() throws IOException {
    try (var server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      program = new Socket(server.getInetAddress(), server.getLocalPort());
      var local = server.accept();
      var client = new Socket(server.getInetAddress(), server.getLocalPort());
      daemon = server.accept();
      sockets.addAll(List.of(program, local, client, daemon));
      var streams =
          new EngineClient.Duplex(client.getInputStream(), OutputStream.nullOutputStream());
      connection = new LocalConnection(local, streams, client);
    }
  }

  @AfterEach
  void close() throws IOException {
    for (var socket : sockets) {
      socket.close();
    }
  }

  private void relay() throws IOException {
    connection.relay(OutputStream.nullOutputStream());
  }

  @Test
  void aResetEndsTheSessionWhileTheTaskIsSilent() throws IOException {
    program.setSoLinger(true, 0);
    program.close();

    relay();
    assertThat(daemon.getInputStream().read()).isEqualTo(-1);
  }

  @Test
  void anAbortedDownloadIsNoFailure() throws Exception {
    program.close();
    var download =
        Thread.ofPlatform()
            .start(() -> {
              try {
                while (true) {
                  daemon.getOutputStream().write(FRAME);
                }
              } catch (IOException _) {
                // The test is over.
              }
            });

    relay();
    daemon.close();
    download.join();
  }

  @Test
  void aHalfClosedProgramGetsItsResponseAndABrokenStreamIsAFailure() throws IOException {
    program.shutdownOutput();
    daemon.getOutputStream().write(FRAME);
    daemon.getOutputStream().write(FRAME, 0, 3);
    daemon.close();

    assertThatIOException().isThrownBy(this::relay);
    assertThat(program.getInputStream().read()).isEqualTo('x');
  }
}
