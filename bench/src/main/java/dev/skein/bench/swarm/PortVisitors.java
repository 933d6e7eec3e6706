package dev.skein.bench.swarm;

import dev.skein.bench.cluster.LocalCluster;
import dev.skein.cli.dev.DevNode;
import dev.skein.common.time.RealTime;
import dev.skein.common.time.Wait;
import dev.skein.host.net.Namespace;
import dev.skein.host.process.Threads;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ConcurrentSkipListSet;

/// Visitors who ask every node's port ten times a second, as a perfect balancer before them would.
@RealTime
final class PortVisitors implements AutoCloseable {
  private static final Duration INTERVAL = Duration.ofMillis(100);
  private static final Duration GAP_MIN = Duration.ofMillis(500);
  private static final int TIMEOUT_MS = 900;
  private static final int STEADY_ANSWERS = 20;

  private final ConcurrentSkipListSet<Long> answers = new ConcurrentSkipListSet<>();
  private final Thread arrivals;
  private volatile boolean closed;

  PortVisitors(Namespace outside, List<DevNode> nodes, int port) {
    arrivals =
        Thread.startVirtualThread(() -> {
          while (!closed) {
            for (var node : nodes) {
              Thread.startVirtualThread(
                  () -> visit(outside, new InetSocketAddress(node.address(), port)));
            }
            Wait.pauseUninterruptibly(INTERVAL);
          }
        });
  }

  private void visit(Namespace outside, InetSocketAddress address) {
    try (var socket = outside.call(SocketChannel::open).socket()) {
      socket.connect(address, TIMEOUT_MS);
      socket.setSoTimeout(TIMEOUT_MS);
      socket.getOutputStream().write("GET / HTTP/1.0\r\n\r\n".getBytes(StandardCharsets.US_ASCII));
      if (new String(socket.getInputStream().readAllBytes(), StandardCharsets.US_ASCII)
          .endsWith("ok\n")) {
        answers.add(System.nanoTime());
      }
    } catch (IOException e) {
      // Most nodes have no replica.
    }
  }

  /// Waits for two seconds of further answers.
  void awaitAnswers() throws IOException {
    var from = System.nanoTime();
    LocalCluster.await(
        "the service does not answer", () -> answers.tailSet(from).size() >= STEADY_ANSWERS);
  }

  /// The sum of the gaps between answers, from the last answer before a time.
  double millisWithoutAnswer(long sinceNanos) {
    var sum = 0L;
    long last = Objects.requireNonNull(answers.floor(sinceNanos));
    for (long answer : answers.tailSet(sinceNanos)) {
      sum += answer - last > GAP_MIN.toNanos() ? answer - last : 0;
      last = answer;
    }
    return sum / 1e6;
  }

  @Override
  public void close() {
    closed = true;
    Threads.join(arrivals);
  }
}
