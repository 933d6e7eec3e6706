package dev.skein.ingress.http;

import dev.skein.ingress.balance.AllowedClients;
import dev.skein.ingress.balance.EndpointPool;
import dev.skein.ingress.balance.RateLimit;
import dev.skein.metrics.LatencyHistogram;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.HttpCounters;
import dev.skein.proto.v1.PortOptions;
import dev.skein.proto.v1.Route;
import java.net.InetAddress;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.atomic.LongAdder;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// A route or a port with `app=http`: its replicas, settings and counters. The object stays the
/// same while its service has the route or port. Thread-safe.
final class BackendService {
  /// @param route the default instance for a port
  /// @param options the default instance for a route
  /// @param responseNanos like `idleNanos`, [Long#MAX_VALUE] for no limit
  /// @param commits by task ID, for the tasks whose commit is known
  record Settings(
      EndpointPool pool,
      Route route,
      PortOptions options,
      long holdNanos,
      long responseNanos,
      long idleNanos,
      Map<String, String> commits) {
    /// How long a client may leave an answer unread.
    long pauseNanos() {
      if (idleNanos != Long.MAX_VALUE) {
        return idleNanos;
      }
      return route.hasIdleTimeout() ? UNLIMITED_PAUSE_NANOS : Routes.IDLE_TIMEOUT.toNanos();
    }
  }

  /// Even with `idle-timeout=0s`, a client that reads nothing must not keep its buffers for ever.
  private static final long UNLIMITED_PAUSE_NANOS = TimeUnit.DAYS.toNanos(1);

  private static final int STATUS_CLASSES = 5;

  final String serviceId;

  /// The port's number, or 0 for a route.
  final int port;

  final AtomicInteger open = new AtomicInteger();
  final AtomicInteger held = new AtomicInteger();
  final LongAdder connections = new LongAdder();
  final LongAdder active = new LongAdder();
  final LongAdder requests = new LongAdder();
  final LongAdder bytesFromClients = new LongAdder();
  final LongAdder bytesToClients = new LongAdder();
  final LongAdder retries = new LongAdder();
  final LongAdder refused = new LongAdder();
  private final LongAdder denied = new LongAdder();
  final LatencyHistogram latency = new LatencyHistogram();
  final RecentFailures failures = new RecentFailures();
  volatile Settings settings;

  /// Whether the table has dropped this backend. Requests under way still get their responses.
  volatile boolean removed;

  private final AtomicLongArray answers = new AtomicLongArray(STATUS_CLASSES);
  private final RateLimit rate = new RateLimit();
  private final int connectionsMax;

  private volatile AllowedClients allowed = AllowedClients.of(PortOptions.getDefaultInstance());

  BackendService(String serviceId, int port, Settings settings, int connectionsMax) {
    this.serviceId = serviceId;
    this.port = port;
    this.settings = settings;
    this.connectionsMax = connectionsMax;
  }

  /// Whether a port's address list has the client. Counts another client as denied. Runs on the
  /// loop that accepts.
  boolean allows(InetAddress client) {
    var options = settings.options();
    if (!allowed.list().equals(options.getAllowList())) {
      allowed = AllowedClients.of(options);
    }
    var isAllowed = allowed.admits(client);
    denied.add(isAllowed ? 0 : 1);
    return isAllowed;
  }

  /// Checks the options of a port, on the loop that accepts.
  boolean allowsConnection(long nowNanos) {
    var options = settings.options();
    int max = options.getMaxConnections() > 0 ? options.getMaxConnections() : connectionsMax;
    return (options.getMaxRate() == 0 || rate.tryTake(options.getMaxRate(), nowNanos))
        && open.get() < max;
  }

  void answered(int status) {
    answers.incrementAndGet(Math.min(status / 100, STATUS_CLASSES) - 1);
  }

  /// Returns the counters, or null for a route that was never used.
  @Nullable HttpCounters counters(long nowNanos) {
    var counts = IntStream.range(0, STATUS_CLASSES).mapToObj(answers::get).toList();
    if (port == 0
        && requests.sum() + connections.sum() + refused.sum() == 0
        && counts.stream().allMatch(each -> each == 0)) {
      return null;
    }
    return HttpCounters.newBuilder()
        .setServiceId(serviceId)
        .setHost(settings.route().getHost())
        .setPath(settings.route().getPath())
        .setPort(port)
        .setOpenConnections(open.get())
        .setConnections(connections.sum())
        // The sum of an adder is not an atomic snapshot.
        .setActive(Math.max(0, active.sum()))
        .setHeld(held.get())
        .setRequests(requests.sum())
        .addAllAnswers(counts)
        .setBytesFromClients(bytesFromClients.sum())
        .setBytesToClients(bytesToClients.sum())
        .setRetries(retries.sum())
        .setRefused(refused.sum())
        .setDenied(denied.sum())
        .addAllLatencyBuckets(Arrays.stream(latency.counts()).boxed().toList())
        .setLatencyNanos((long) (latency.sumSeconds() * 1e9))
        .addAllFailures(failures.list(nowNanos))
        .addAllEjectedTaskIds(settings.pool().ejectedTasks(HttpProxy.EJECTED_MAX, nowNanos))
        .build();
  }
}
