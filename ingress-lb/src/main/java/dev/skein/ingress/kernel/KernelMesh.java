package dev.skein.ingress.kernel;

import dev.skein.ingress.Endpoint;
import dev.skein.ingress.EndpointTable;
import dev.skein.ingress.IngressMesh;
import dev.skein.ingress.MeshConfig;
import dev.skein.ingress.MeshStats;
import dev.skein.ingress.MeshStatus;
import dev.skein.ingress.PortKey;
import dev.skein.ingress.PublishedPort;
import dev.skein.overlay.kernel.Namespace;
import java.io.IOException;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The mesh in the kernel: an nftables table that takes new connections before the proxy sees them,
/// and keeps the clients' addresses.
///
/// The proxy behind it reserves every port and serves all that the kernel leaves; [Ruleset#rule]
/// decides. The kernel is touched only while some endpoint has a network namespace of its own.
/// Closing leaves the rules in place, so clients are served while the daemon restarts; an empty
/// table removes them. Thread-safe.
public final class KernelMesh implements IngressMesh {
  private static final Logger log = LoggerFactory.getLogger(KernelMesh.class);

  /// How often drains and probes are looked at.
  private static final Duration TICK = Duration.ofMillis(100);

  /// How often counters are read and damage is repaired.
  private static final Duration ROUND = Duration.ofSeconds(2);

  /// Large tables take long to read. The pause is then this many times as long, up to a maximum.
  private static final int PAUSE_PER_WORK = 10;

  private static final Duration PAUSE_MAX = Duration.ofSeconds(5);

  private record Planned(PublishedPort port, Optional<String> rule) {}

  private interface Step {
    void run() throws IOException;
  }

  private final IngressMesh proxy;
  private final MeshConfig config;
  private final Namespace host;
  private final LongSupplier nanoTime;
  private final Conntrack conntrack;
  private final Traffic traffic = new Traffic();

  /// Draining tasks that the proxy has let go and the kernel may still use.
  private final Set<String> draining = ConcurrentHashMap.newKeySet();

  private volatile Consumer<String> drained = task -> {};
  private volatile boolean wanted;

  // All guarded by this.
  private final NftTable nft;
  private final TunnelProbes probes = new TunnelProbes();
  private Map<PortKey, Planned> planned = Map.of();
  private @Nullable EndpointTable table;
  private @Nullable Tunnel tunnel;
  private boolean watching;
  private boolean changed;
  private boolean clean;
  private boolean closed;
  private long roundNanos;
  private String failure = "";

  /// Makes a mesh that uses only the proxy until it knows the [#members].
  ///
  /// @param proxy listens in `host`; this mesh closes it
  /// @param config see [#suits]
  public KernelMesh(IngressMesh proxy, MeshConfig config, Namespace host, LongSupplier nanoTime) {
    this.proxy = proxy;
    this.config = config;
    this.host = host;
    this.nanoTime = nanoTime;
    conntrack = new Conntrack(host);
    nft = new NftTable(host, traffic);
    proxy.onDrained(this::proxyDrained);
  }

  /// Whether the node has its machine's network to itself, and an IPv4 address in it.
  public static boolean suits(MeshConfig config) {
    return config.everyAddress()
        && config.address() instanceof Inet4Address
        && !config.address().isLoopbackAddress();
  }

  /// Sets the nodes that may use the tunnel. Blocks while the kernel follows.
  ///
  /// @param members the data path address of each node, by its address
  /// @param port the UDP port of VXLAN
  public synchronized void members(Map<InetAddress, InetAddress> members, int port) {
    var next = new Tunnel(host, Peer.of(config.address(), members), port);
    if (!closed && !next.equals(tunnel)) {
      tunnel = next;
      roundNanos = nanoTime.getAsLong();
      attempt(() -> follow(status()));
    }
  }

  @Override
  public synchronized MeshStatus apply(EndpointTable next) {
    if (closed) {
      return status();
    }
    table = next;
    wanted = endpoints(next).anyMatch(Ruleset::hasNamespace);
    if (!draining.isEmpty()) {
      endpoints(next).filter(Endpoint::ready).forEach(each -> draining.remove(each.taskId()));
    }
    var status = proxy.apply(next);
    changed = true;
    attempt(() -> follow(status));
    if (wanted && !watching) {
      watching = true;
      roundNanos = nanoTime.getAsLong();
      Thread.ofPlatform().name("skein-mesh-kernel").daemon().start(this::watch);
    }
    return status;
  }

  private static Stream<Endpoint> endpoints(EndpointTable of) {
    return of.ports().stream().flatMap(port -> port.endpoints().stream());
  }

  /// Makes the kernel's rules match the table. A port that another program has bound gets none.
  private void follow(MeshStatus status) throws IOException {
    if (table != null && !wanted) {
      remove();
    } else if (table != null && tunnel != null) {
      var plans = new HashMap<PortKey, Planned>();
      var rules = new HashMap<PortKey, String>();
      for (var port : table.ports()) {
        var plan = planned.get(port.key());
        if (plan == null || !plan.port().equals(port)) {
          plan = new Planned(port, Ruleset.rule(port, config.address(), probes::reaches));
        }
        plans.put(port.key(), plan);
        if (!status.failed().containsKey(port.key())) {
          plan.rule().ifPresent(rule -> rules.put(port.key(), rule));
        }
      }
      planned = plans;
      clean = false;
      nft.write(tunnel, rules);
    }
  }

  /// Removes what this daemon or an earlier one has put into the kernel.
  private void remove() throws IOException {
    if (!clean && (nft.isWritten() || Tunnel.exists(host))) {
      planned = Map.of();
      traffic.setOpen(Map.of());
      probes.clear();
      nft.delete();
      Tunnel.remove(host);
      conntrack.deleteAll();
    }
    clean = true;
  }

  private void watch() {
    long pauseNanos = 0;
    while (true) {
      LockSupport.parkNanos(Math.clamp(pauseNanos, TICK.toNanos(), PAUSE_MAX.toNanos()));
      synchronized (this) {
        if (closed || (!wanted && draining.isEmpty())) {
          watching = false;
          return;
        }
        long start = nanoTime.getAsLong();
        boolean round = start - roundNanos >= 0;
        if (round || changed || !draining.isEmpty()) {
          attempt(this::sweep);
        }
        pauseNanos = (nanoTime.getAsLong() - start) * PAUSE_PER_WORK;
        if (round) {
          attempt(this::repair);
          scheduleRound(start);
        }
        attempt(this::followProbes);
      }
    }
  }

  private void scheduleRound(long startNanos) {
    long now = nanoTime.getAsLong();
    roundNanos =
        now + Math.clamp((now - startNanos) * PAUSE_PER_WORK, ROUND.toNanos(), PAUSE_MAX.toNanos());
  }

  private void repair() throws IOException {
    nft.check();
    follow(status());
    if (tunnel != null && nft.isWritten()) {
      tunnel.ensure();
      probes.send(tunnel, nanoTime.getAsLong());
    }
  }

  private void followProbes() throws IOException {
    var nodes = probes.collect(nanoTime.getAsLong());
    if (!nodes.isEmpty()) {
      planned = Map.of();
      follow(status());
    }
    for (var node : nodes) {
      if (!probes.reaches(node)) {
        conntrack.deleteUnanswered(node);
      }
    }
  }

  /// Counts the open connections, ends those of removed replicas, and reports finished drains.
  private void sweep() throws IOException {
    changed = false;
    var finished = new HashSet<>(draining);
    Map<Conntrack.Route, Conntrack.Flows> open =
        nft.isWritten() ? conntrack.open(!finished.isEmpty()) : Map.of();
    traffic.setOpen(open);
    var known =
        routes(open.keySet().stream().map(Conntrack.Route::port).collect(Collectors.toSet()));
    for (var flows : open.entrySet()) {
      var endpoint = known.get(flows.getKey());
      var idle = Duration.ofSeconds(flows.getValue().idleSeconds());
      if (endpoint == null
          || (!endpoint.ready() && idle.compareTo(config.udp().drainIdleTimeout()) >= 0)) {
        conntrack.delete(flows.getKey());
      } else {
        finished.remove(endpoint.taskId());
      }
    }
    draining.removeAll(finished);
    finished.forEach(drained);
  }

  private Map<Conntrack.Route, Endpoint> routes(Set<PortKey> ports) {
    var routes = new HashMap<Conntrack.Route, Endpoint>();
    for (var port : Objects.requireNonNull(table).ports()) {
      if (ports.contains(port.key())) {
        port.endpoints()
            .forEach(
                each ->
                    routes.put(
                        new Conntrack.Route(port.key(), Ruleset.target(each, config.address())),
                        each));
      }
    }
    return routes;
  }

  private void proxyDrained(String taskId) {
    if (wanted) {
      draining.add(taskId);
    } else {
      drained.accept(taskId);
    }
  }

  /// Logs a failure unless it repeats the last one; the next round tries again.
  private void attempt(Step step) {
    try {
      step.run();
    } catch (IOException e) {
      var message = String.valueOf(e.getMessage());
      if (!message.equals(failure)) {
        log.warn("the kernel's mesh failed, and tasks may not see clients' addresses: {}", message);
      }
      failure = message;
    }
  }

  @Override
  public void onDrained(Consumer<String> listener) {
    drained = listener;
  }

  @Override
  public void onWaiting(Consumer<String> listener) {
    proxy.onWaiting(listener);
  }

  @Override
  public MeshStatus status() {
    return proxy.status();
  }

  @Override
  public MeshStats stats() {
    return traffic.addTo(proxy.stats());
  }

  @Override
  public synchronized void close() {
    closed = true;
    attempt(probes::clear);
    nft.close();
    proxy.close();
  }

  @Override
  public synchronized void leave() {
    apply(EndpointTable.EMPTY);
    close();
  }
}
