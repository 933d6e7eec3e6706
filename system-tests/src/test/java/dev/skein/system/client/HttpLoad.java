package dev.skein.system.client;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.chaos.workload.ClientGroup;
import dev.skein.host.net.Namespace;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.HttpConnection;
import dev.skein.testcluster.HttpsHost;
import dev.skein.testcluster.TestNode;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/// Clients of a published service that send one request after another. They record every request
/// without status 200 and a whole body. Unlike the JDK's client, they never retry.
///
/// Some clients use a new connection and the next node for every request. Others stay at one node
/// and keep their connection until an answer says that it was the last one there. Only those notice
/// if a replica closes a connection while a request is on its way.
public final class HttpLoad implements AutoCloseable {
  private static final int TIMEOUT_MS = 30_000;

  /// A connection that meets a silent node may need several retransmissions, each twice as late.
  private static final int SLOW_TIMEOUT_MS = 60_000;

  /// Between a client's requests. It leaves processor time to the daemons and to other stories. A
  /// release's tests make no pause, so that a request is under way at almost every moment.
  private static final Duration PAUSE =
      Duration.ofMillis(Boolean.getBoolean("skein.release") ? 0 : 10);

  /// Maximum recorded failures; more tell nothing new.
  private static final int FAILURES_MAX = 100;

  private final AtomicLong answered = new AtomicLong();
  private final ConcurrentLinkedQueue<String> failures = new ConcurrentLinkedQueue<>();
  private final ClientGroup clients = new ClientGroup(Duration.ofMillis(4 * TIMEOUT_MS));

  private record Target(String name, Namespace.Action<HttpConnection> connector) {}

  private HttpLoad(int count, List<Target> targets, String path, boolean keep, Duration pause) {
    for (var i = 0; i < count; i++) {
      var turn = new AtomicInteger(i);
      clients.start(
          "http-load-" + i,
          pause,
          () -> ask(targets.get(turn.getAndAdd(keep ? 0 : 1) % targets.size()), path, keep, pause));
    }
  }

  /// Starts clients that keep their connections.
  ///
  /// @param connections number at each node
  public static HttpLoad keeping(int connections, List<TestNode> nodes, int port) throws Exception {
    return new HttpLoad(
        connections * nodes.size(), awaitNodes(nodes, port, "/", null), "/", true, PAUSE);
  }

  /// Starts clients that use a new connection for each request.
  public static HttpLoad start(int clients, List<TestNode> nodes, int port) throws Exception {
    return start(clients, nodes, port, "/");
  }

  /// Starts clients that request a path, with its query, over a new connection each time.
  public static HttpLoad start(int clients, List<TestNode> nodes, int port, String path)
      throws Exception {
    return new HttpLoad(clients, awaitNodes(nodes, port, path, null), path, false, PAUSE);
  }

  /// Starts a route's clients, as many as there are nodes.
  ///
  /// @param keep whether they keep their connections
  public static HttpLoad https(HttpsHost route, List<TestNode> nodes, int port, boolean keep)
      throws Exception {
    return new HttpLoad(nodes.size(), awaitNodes(nodes, port, "/", route), "/", keep, PAUSE);
  }

  /// Starts four clients in a network namespace, which send slow requests without a pause. Even
  /// their first failures count.
  public static HttpLoad slow(Namespace from, String host, int port) {
    var target =
        new Target(
            host + ":" + port,
            () -> from.call(() -> new HttpConnection(host, port, SLOW_TIMEOUT_MS)));
    return new HttpLoad(4, List.of(target), "/slow?ms=50", false, Duration.ZERO);
  }

  /// A node opens a port some time after the service has converged, so each node must answer once
  /// before failures count.
  private static List<Target> awaitNodes(
      List<TestNode> nodes, int port, String path, @Nullable HttpsHost route) throws Exception {
    var targets = new ArrayList<Target>();
    for (var node : nodes) {
      var target =
          new Target(
              node.name(), () -> new HttpConnection(node.address(), port, TIMEOUT_MS, route));
      Await.soon(
          node.name() + " answers at port " + port,
          () -> {
            try (var connection = target.connector().run()) {
              connection.get(path, false);
            }
          });
      targets.add(target);
    }
    return targets;
  }

  private void ask(Target target, String path, boolean keep, Duration pause)
      throws InterruptedException {
    try (var connection = target.connector().run()) {
      boolean more;
      do {
        more = connection.get(path, keep);
        answered.incrementAndGet();
      } while (more && clients.pause(pause));
    } catch (IOException e) {
      if (failures.size() < FAILURES_MAX) {
        failures.add(Instant.now() + " at " + target.name() + ": " + e);
      }
    }
  }

  /// Waits until `more` further requests are answered.
  public void awaitMore(long more, Duration within) throws Exception {
    var goal = answered.get() + more;
    Await.until(
        more + " more requests are answered",
        within,
        () -> assertThat(answered.get()).as("failed: %s", failures).isGreaterThanOrEqualTo(goal));
  }

  /// The failed requests, each with its time, node and error.
  public List<String> failures() {
    return List.copyOf(failures);
  }

  @Override
  public void close() {
    clients.close();
  }
}
