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
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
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
/// table removes them.
///
/// Thread-safe. Probes, sweeps and repairs each have a thread and read the kernel outside the lock,
/// so they delay neither each other nor a change.
public final class KernelMesh implements IngressMesh {
  private static final Logger log = LoggerFactory.getLogger(KernelMesh.class);

  /// How often drains and probes are looked at.
  private static final Duration TICK = Duration.ofMillis(100);

  /// How often counters are read and damage is repaired.
  private static final Duration ROUND = Duration.ofSeconds(2);

  /// Large tables take long to read. The pause is then this many times as long, up to a maximum.
  private static final int PAUSE_PER_WORK = 10;

  private static final Duration PAUSE_MAX = Duration.ofSeconds(5);

  private static final int CHORES = 3;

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
  private final NftTable nft;
  private final TunnelProbes probes = new TunnelProbes();
  private final ScheduledThreadPoolExecutor chores =
      new ScheduledThreadPoolExecutor(
          CHORES, Thread.ofPlatform().name("skein-mesh-kernel-", 1).daemon().factory());

  /// Draining tasks that the proxy has let go and the kernel may still use.
  private final Set<String> draining = ConcurrentHashMap.newKeySet();

  private volatile Consumer<String> drained = task -> {};
  private volatile boolean wanted;
  private volatile String failure = "";

  // All guarded by this.
  private Map<PortKey, Planned> planned = Map.of();
  private @Nullable EndpointTable table;
  private @Nullable Tunnel tunnel;
  private boolean watching;
  private boolean sweepDue;
  private boolean clean;
  private boolean closed;

  /// The tasks that have been draining since the current sweep began.
  private final Set<String> swept = new HashSet<>();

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
    chores.setExecuteExistingDelayedTasksAfterShutdownPolicy(false);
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
      swept.retainAll(draining);
    }
    var status = proxy.apply(next);
    sweepDue = true;
    attempt(() -> follow(status));
    if (wanted && !watching) {
      watching = true;
      repeat(this::probe, TICK, TICK, 0);
      repeat(this::sweep, TICK, PAUSE_MAX, 0);
      repeat(this::repair, ROUND, PAUSE_MAX, 0);
    }
    return status;
  }

  private static Stream<Endpoint> endpoints(EndpointTable of) {
    return of.ports().stream().flatMap(port -> port.endpoints().stream());
  }

  /// Makes the kernel's rules match the table. A port that another program has bound gets none.
  private void follow(MeshStatus status) throws IOException {
    if (closed || table == null) {
      return;
    }
    if (!wanted) {
      remove();
    } else if (tunnel != null) {
      var plans = HashMap.<PortKey, Planned>newHashMap(table.ports().size());
      var rules = HashMap.<PortKey, String>newHashMap(table.ports().size());
      for (var port : table.ports()) {
        var plan = planned.get(port.key());
        if (plan == null || !plan.port().equals(port)) {
          plan = new Planned(port, Ruleset.rule(port, config.address(), probes::reach));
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
      conntrack.deleteAll();
    }
    clean = true;
  }

  /// Runs a chore again and again until the mesh closes.
  private synchronized void repeat(
      Step chore, Duration pauseMin, Duration pauseMax, long delayNanos) {
    Runnable once =
        () -> {
          long start = nanoTime.getAsLong();
          try {
            attempt(chore);
          } catch (RuntimeException bug) {
            log.error("the kernel's mesh failed", bug);
          }
          long pause = (nanoTime.getAsLong() - start) * PAUSE_PER_WORK;
          repeat(
              chore, pauseMin, pauseMax, Math.clamp(pause, pauseMin.toNanos(), pauseMax.toNanos()));
        };
    if (!closed) {
      var _ = chores.schedule(once, delayNanos, TimeUnit.NANOSECONDS);
    }
  }

  private void repair() throws IOException {
    synchronized (this) {
      sweepDue = true;
      follow(status());
    }
    nft.repair();
    var written = nft.tunnel();
    if (written != null) {
      TunnelProbes.announce(written);
    }
  }

  private void probe() throws IOException {
    var written = nft.tunnel();
    if (written == null) {
      probes.clear();
      return;
    }
    probes.send(written, nanoTime.getAsLong());
    var nodes = probes.collect(nanoTime.getAsLong());
    if (!nodes.isEmpty()) {
      synchronized (this) {
        planned = Map.of();
        follow(status());
      }
    }
    for (var node : nodes) {
      if (probes.reach(node) != Reach.REACHED) {
        conntrack.deleteUnanswered(node);
      }
    }
  }

  private void sweep() throws IOException {
    boolean drains;
    synchronized (this) {
      swept.addAll(draining);
      drains = !swept.isEmpty();
      if (!drains && !sweepDue) {
        return;
      }
      sweepDue = false;
    }
    settle(nft.isWritten() ? conntrack.open(drains) : Map.of());
  }

  /// Counts the open connections, ends those of removed replicas, and reports finished drains.
  private synchronized void settle(Map<Conntrack.Route, Conntrack.Flows> open) throws IOException {
    var finished = new HashSet<>(swept);
    swept.clear();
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
  public void close() {
    synchronized (this) {
      closed = true;
    }
    chores.close();
    attempt(probes::clear);
    nft.close();
    proxy.close();
  }

  @Override
  public void leave() {
    synchronized (this) {
      apply(EndpointTable.EMPTY);
      closed = true;
    }
    close();
  }
}
