package dev.skein.chaos.lab;

import dev.skein.common.time.Wait;
import dev.skein.host.net.HttpProbe;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.function.LongSupplier;

/// Calls a published port through every node's mesh, each time on a new connection, and keeps the
/// latest calls. Each node has its own caller with one call at a time, so that a node that does not
/// answer delays no other. Nodes whose daemon is down are skipped: clients would not call a dead
/// machine twice.
///
/// Thread-safe.
public final class MeshProbe implements AutoCloseable {

  private static final int REMEMBERED_MAX = 20_000;

  /// A machine with two cores sometimes stalls, but not this long.
  public static final int TIMEOUT_MS = 5_000;

  private static final int ANSWER_BYTES_MAX = 4_096;

  /// Time to connect and for the response, with some reserve.
  private static final Duration CALL_MAX = Duration.ofMillis(4 * TIMEOUT_MS);

  private static final String REQUEST = HttpProbe.request("GET", "/", "Host: probe");
  private static final Duration LOOK = Duration.ofMillis(10);

  private final ChaosCluster cluster;
  private final int port;
  private final Duration pause;
  private final LongSupplier nanoTime;
  private final ArrayDeque<Call> calls = new ArrayDeque<>();
  private final Map<Thread, Long> underWay = new ConcurrentHashMap<>();
  private volatile boolean stopped;

  /// One call.
  ///
  /// @param nanos when it began
  /// @param tookNanos time until the answer or failure
  /// @param kept whether the connection is kept from call to call
  public record Call(String node, long nanos, long tookNanos, boolean answered, boolean kept) {}

  /// A probe without callers; the parameters are those of [#start].
  public MeshProbe(ChaosCluster cluster, int port, Duration pause, LongSupplier nanoTime) {
    this.cluster = cluster;
    this.port = port;
    this.pause = pause.multipliedBy(cluster.nodes().size());
    this.nanoTime = nanoTime;
  }

  /// Starts to call.
  ///
  /// @param pause between two calls to any node; for each node, multiplied by the number of nodes
  /// @param nanoTime monotonic clock in nanoseconds
  public static MeshProbe start(
      ChaosCluster cluster, int port, Duration pause, LongSupplier nanoTime) {
    var probe = new MeshProbe(cluster, port, pause, nanoTime);
    return probe.call(false, address -> () -> probe.answers(address));
  }

  /// Starts a further caller for each node.
  ///
  /// @param keep whether these callers keep their connections
  /// @param callers makes the caller for a node's address
  public MeshProbe call(boolean keep, Function<String, Caller> callers) {
    for (var node : cluster.nodes()) {
      var name = "mesh-%s-%d-%s".formatted(keep ? "keeper" : "probe", port, node.name());
      var caller = callers.apply(node.address());
      Thread.ofPlatform().daemon().name(name).start(() -> run(node, caller, keep));
    }
    return this;
  }

  private void run(ChaosNode node, Caller caller, boolean keep) {
    try {
      cluster.outside().call(() -> callUntilStopped(node, caller, keep));
    } catch (IOException e) {
      cluster.note("the mesh can't be probed: " + e.getMessage());
    }
  }

  private MeshProbe callUntilStopped(ChaosNode node, Caller caller, boolean keep) {
    while (!stopped) {
      if (!caller.needsDaemon() || runs(node)) {
        var begin = nanoTime.getAsLong();
        underWay.put(Thread.currentThread(), begin);
        var answered = caller.answers();
        remember(new Call(node.name(), begin, nanoTime.getAsLong() - begin, answered, keep));
        underWay.remove(Thread.currentThread());
      } else {
        caller.disconnect();
      }
      Wait.pauseUninterruptibly(pause);
    }
    caller.disconnect();
    return this;
  }

  /// A client of one node.
  public interface Caller {

    /// Makes a call, and tells whether it was answered.
    boolean answers();

    /// Closes a connection that was kept; the next call opens a new one.
    default void disconnect() {}

    /// Whether it pauses while the node's daemon is down.
    default boolean needsDaemon() {
      return true;
    }
  }

  private static boolean runs(ChaosNode node) {
    try {
      return node.isRunning();
    } catch (IOException e) {
      return false;
    }
  }

  private boolean answers(String address) {
    try (var socket = new Socket()) {
      socket.connect(new InetSocketAddress(address, port), TIMEOUT_MS);
      var probe = new HttpProbe(nanoTime, ANSWER_BYTES_MAX, _ -> false);
      var response = probe.send(socket, REQUEST, Duration.ofMillis(TIMEOUT_MS));
      return response.failure() == null && response.status() == 200;
    } catch (IOException e) {
      return false;
    }
  }

  private synchronized void remember(Call call) {
    calls.addLast(call);
    if (calls.size() > REMEMBERED_MAX) {
      calls.removeFirst();
    }
  }

  /// The calls that began at a time or later, oldest first.
  public synchronized List<Call> since(long nanos) {
    return calls.stream().filter(call -> call.nanos() - nanos >= 0).toList();
  }

  /// The calls that began within a period, oldest first. Waits for those that are under way.
  ///
  /// @param fromNanos start of the period
  /// @param untilNanos end of the period
  public List<Call> between(long fromNanos, long untilNanos) {
    Wait.upTo(CALL_MAX)
        .every(LOOK)
        .on(nanoTime)
        .until(() -> underWay.values().stream().noneMatch(begin -> begin - untilNanos <= 0));
    return since(fromNanos).stream().filter(call -> call.nanos() - untilNanos <= 0).toList();
  }

  /// Stops the calls.
  @Override
  public void close() {
    stopped = true;
  }
}
