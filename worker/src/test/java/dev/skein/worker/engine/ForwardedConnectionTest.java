package dev.skein.worker.engine;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.proto.v1.TaskStatus;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/// This process is the task.
final class ForwardedConnectionTest {
  @Test
  void cancelledLongPollsEndButOpenAndRecentlyHalfClosedConnectionsGetTheirResponses()
      throws Exception {
    var task = TaskStatus.newBuilder();
    task.getContainerStatusBuilder().setPid((int) ProcessHandle.current().pid());
    var halfClosed = new HalfClosedConnections();
    var cancelled = 40;
    var abandoned = new CountDownLatch(cancelled - HalfClosedConnections.PATIENT_MAX);
    var responses = new CopyOnWriteArrayList<String>();
    var accepted = new ArrayList<Socket>();
    try (var threads = Executors.newVirtualThreadPerTaskExecutor();
        var server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      try {
        for (var i = 0; i <= cancelled; i++) {
          var connection =
              ForwardedConnection.open(task.build(), server.getLocalPort(), halfClosed);
          var session = new CommandSession(connection, false, InstantSource.system());
          accepted.add(server.accept());
          var _ =
              threads.submit(() -> {
                try (session) {
                  return session.carry(out -> responses.add(out.getStdout().toStringUtf8()));
                } finally {
                  abandoned.countDown();
                }
              });
          if (i > 0) {
            session.endInput();
          }
        }
        assertThat(abandoned.await(1, TimeUnit.MINUTES)).isTrue();

        for (var socket : accepted) {
          socket
              .getOutputStream()
              .write((socket.equals(accepted.getFirst()) ? "o" : "h").getBytes(UTF_8));
        }
      } finally {
        for (var socket : accepted) {
          socket.close();
        }
      }
    }
    assertThat(responses).containsOnlyOnce("o").hasSize(1 + HalfClosedConnections.PATIENT_MAX);
  }

  @Test
  void aSingleHalfClosedConnectionMayBeSilentForLong() {
    var halfClosed = new HalfClosedConnections();
    halfClosed.add(this);

    var limit = HalfClosedConnections.SILENCE_MAX;
    assertThat(halfClosed.isAbandoned(this, limit.minusSeconds(1))).isFalse();
    assertThat(halfClosed.isAbandoned(this, limit)).isTrue();
  }
}
