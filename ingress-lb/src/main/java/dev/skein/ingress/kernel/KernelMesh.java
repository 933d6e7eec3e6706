package dev.skein.ingress.kernel;

import dev.skein.host.net.DamageWatch;
import dev.skein.host.net.Namespace;
import dev.skein.ingress.Endpoint;
import dev.skein.ingress.EndpointTable;
import dev.skein.ingress.IngressMesh;
import dev.skein.ingress.MeshConfig;
import dev.skein.ingress.MeshStats;
import dev.skein.ingress.MeshStatus;
import dev.skein.ingress.PortKey;
import dev.skein.ingress.PublishedPort;
import dev.skein.ingress.proxy.ProxyMesh;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.NodePort;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.ProxyOutage;
import dev.skein.proto.v1.ProxyStats;
import dev.skein.proto.v1.RoutingUpdate;
import java.io.IOException;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The mesh in the kernel: an nftables table that takes new connections before the proxy sees them,
/// and keeps the clients' addresses.
///
/// The proxy behind it reserves every port and serves all that the kernel leaves; [PortChain#of]
/// decides. The kernel is touched only while some endpoint has a network namespace of its own.
/// Closing leaves the rules in place, so clients are served while the daemon restarts; an empty
/// table removes them.
///
/// Thread-safe. Changes of the rules take turns, because each returns only when the kernel has it.
/// Nothing else holds or needs that lock: probes, sweeps and listings have their own threads.
public final class KernelMesh implements IngressMesh {

  /// How often drains are looked at, while there are any.
  private static final Duration TICK = Duration.ofMillis(100);

  /// How often counters are read and damage is repaired.
  private static final Duration ROUND = Duration.ofSeconds(2);

  private static final Duration PAUSE_MAX = Duration.ofSeconds(5);

  /// No repair follows [#leave], so it repeats a removal that another program has disturbed.
  private static final int LEAVE_ATTEMPTS = 5;

  private static final String WRITE = "write the rules that keep clients' addresses";
  private static final String REPAIR = "repair its table and tunnel";

  private record Planned(PublishedPort port, Optional<PortChain> chain) {}

  private final ProxyMesh proxy;
  private final MeshConfig config;
  private final Namespace host;
  private final LongSupplier nanoTime;
  private final Conntrack conntrack;
  private final KernelCounters traffic = new KernelCounters();
  private final NftTable nft;
  private final TunnelProber probes = new TunnelProber();
  private final KernelJobs jobs;
  private final DamageWatch damage;

  /// The timer and the kernel's notices take turns at repairing.
  private final Object repairing = new Object();

  private final ConntrackSweeper sweeper;
  private final Runnable wakeProbes;
  private final Runnable wakeSweeps;
  private final AtomicBoolean hasNewAvoidance = new AtomicBoolean();

  private volatile Consumer<String> drained = task -> {};
  private volatile Set<InetAddress> shunned = Set.of();
  private volatile boolean wanted;
  private volatile @Nullable MeshTunnel tunnel;

  // All guarded by this.
  private Map<PortKey, Planned> planned = Map.of();
  private @Nullable EndpointTable table;

  /// The nodes to which the previous daemon's rules sent clients, until this daemon's first probe
  /// of them ends. Meanwhile they count as reached: the proxy would hide clients' addresses, and a
  /// host firewall may block it. Null before the first write.
  private @Nullable Set<InetAddress> inherited;

  private boolean watching;
  private @Nullable MeshStatus followed;

  private boolean clean;

  /// Whether a removal has begun and not ended. Its later steps leave no trace to look for.
  private boolean removing;

  private boolean closed;

  /// Makes a mesh that uses only the proxy until it knows the [#members].
  ///
  /// @param proxy listens in `host`; this mesh closes it
  /// @param config see [#suits]
  public KernelMesh(ProxyMesh proxy, MeshConfig config, Namespace host, LongSupplier nanoTime) {
    this.proxy = proxy;
    this.config = config;
    this.host = host;
    this.nanoTime = nanoTime;
    conntrack = new Conntrack(host);
    nft = new NftTable(host, traffic);
    jobs = new KernelJobs(nanoTime);
    damage = new DamageWatch(host, () -> jobs.attempt(REPAIR, this::repair));
    sweeper = new ConntrackSweeper(conntrack, traffic, config, task -> drained.accept(task));
    wakeProbes = jobs.loop("probe other nodes", this::probe, this::probePause);
    wakeSweeps =
        jobs.job(
            "follow its connections",
            () -> sweeper.sweep(nft::isWritten),
            sweeper::isBusy,
            TICK,
            PAUSE_MAX);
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
  /// @param mtu of the path between the nodes, in bytes; 0 for that of this node's interface
  public synchronized void members(Map<InetAddress, InetAddress> members, int port, int mtu) {
    var next = new MeshTunnel(host, TunnelPeer.of(config.address(), members), port, mtu);
    if (!closed && !next.equals(tunnel)) {
      tunnel = next;
      follow(proxy.status());
    }
  }

  /// The conntrack mark of the connections that the node with this address forwards to this one.
  public OptionalInt markOf(InetAddress node) {
    var known = tunnel;
    return known == null ? OptionalInt.empty() : TunnelPeer.markOf(node, known.peers());
  }

  @Override
  public synchronized MeshStatus apply(EndpointTable next) {
    if (closed) {
      return status();
    }
    table = next;
    // Routes need no rules, but the probes that find lost nodes.
    wanted = endpoints(next).anyMatch(PortChain::hasNamespace);
    sweeper.expect(next);
    var status = proxy.apply(next);
    follow(status);
    return withSctp(status);
  }

  private static boolean isSctp(PortKey port) {
    return port.protocol() == Protocol.PROTOCOL_SCTP;
  }

  /// Adds to the proxy's ports those that only the kernel serves.
  private MeshStatus withSctp(MeshStatus status) {
    if (status.complete() || tunnel == null || jobs.failure(WRITE) != null) {
      return status;
    }
    var listening = new HashSet<>(status.listening());
    var failed = new HashMap<>(status.failed());
    failed.keySet().stream().filter(KernelMesh::isSctp).forEach(listening::add);
    failed.keySet().removeIf(KernelMesh::isSctp);
    return new MeshStatus(listening, failed);
  }

  private static Stream<Endpoint> endpoints(EndpointTable of) {
    return Stream.concat(
        of.ports().stream().flatMap(port -> port.endpoints().stream()),
        of.http().stream().flatMap(KernelMesh::behindRoutes));
  }

  private static Stream<Endpoint> behindRoutes(MeshService service) {
    return service.getRoutesList().stream()
        .map(route -> PortConfig.newBuilder().setTargetPort(route.getTargetPort()).build())
        .distinct()
        .flatMap(port -> Endpoint.behind(service, port).stream());
  }

  private void follow(MeshStatus status) {
    followed = status;
    jobs.attempt(WRITE, () -> write(status));
    sweeper.written();
    if (!watching && table != null && (wanted || !clean)) {
      watching = true;
      jobs.job(REPAIR, this::repair, () -> true, ROUND, PAUSE_MAX).run();
      damage.start();
    }
    if (watching) {
      wakeProbes.run();
      wakeSweeps.run();
    }
  }

  /// Makes the kernel's rules match the table. A port that the proxy has not bound gets none.
  private void write(MeshStatus status) throws IOException {
    if (closed || table == null) {
      return;
    }
    if (!wanted) {
      remove();
    } else if (tunnel != null) {
      if (inherited == null) {
        inherited = new HashSet<>(tunnel.others().stream().map(TunnelPeer::address).toList());
        inherited.retainAll(nft.readTargets());
      }
      var plans = HashMap.<PortKey, Planned>newHashMap(table.ports().size());
      var chains = HashMap.<PortKey, PortChain>newHashMap(table.ports().size());
      for (var port : table.ports()) {
        var plan = planned.get(port.key());
        if (plan == null || !plan.port().equals(port)) {
          plan = new Planned(port, PortChain.of(port, config.address(), this::reach));
        }
        plans.put(port.key(), plan);
        if (isSctp(port.key()) || status.listening().contains(port.key())) {
          plan.chain().ifPresent(chain -> chains.put(chain.port(), chain));
        }
      }
      planned = plans;
      clean = false;
      nft.write(tunnel, chains);
    }
  }

  /// Removes what this daemon or an earlier one has put into the kernel.
  private void remove() throws IOException {
    if (!clean && (removing || nft.isWritten() || MeshTunnel.exists(host))) {
      removing = true;
      planned = Map.of();
      traffic.setOpen(Map.of());
      probes.clear();
      nft.delete();
      conntrack.deleteAll();
      removing = false;
    }
    clean = true;
  }

  private void repair() throws IOException {
    synchronized (this) {
      // Ports may have been bound meanwhile.
      var status = proxy.status();
      if (!status.equals(followed) || !nft.isWritten() || jobs.failure(WRITE) != null) {
        follow(status);
      }
    }
    synchronized (repairing) {
      if (nft.repair() || traffic.hasOpen()) {
        wakeSweeps.run();
      }
    }
    var written = nft.tunnel();
    if (written != null && hasPeers()) {
      TunnelProber.announce(written);
    }
  }

  private boolean hasPeers() {
    var written = nft.tunnel();
    return written != null && !written.others().isEmpty();
  }

  private Duration probePause() {
    var isBusy = hasPeers() || !probes.isEmpty();
    return isBusy ? probes.pause(nanoTime.getAsLong()) : ChronoUnit.FOREVER.getDuration();
  }

  private void probe() throws IOException {
    var written = nft.tunnel();
    if (written == null) {
      probes.clear();
      tellProxy();
      return;
    }
    var nodes = probes.collect(nanoTime.getAsLong());
    jobs.attempt("send its probes", () -> probes.send(written, nanoTime));
    tellProxy();
    if (hasNewAvoidance.getAndSet(false) || !nodes.isEmpty()) {
      synchronized (this) {
        if (inherited != null) {
          nodes.forEach(inherited::remove);
        }
        planned = Map.of();
        follow(proxy.status());
      }
    }
    for (var node : nodes) {
      if (probes.reach(node) != Reachability.REACHED) {
        conntrack.deleteUnanswered(node);
      }
    }
  }

  @Override
  public void avoid(Set<InetAddress> nodes) {
    shunned = nodes;
    tellProxy();
    hasNewAvoidance.set(true);
    wakeProbes.run();
  }

  @Override
  public Map<InetAddress, Boolean> takeConnectResults() {
    return proxy.takeConnectResults();
  }

  private void tellProxy() {
    synchronized (probes) {
      var nodes = new HashSet<>(probes.lost());
      nodes.addAll(shunned);
      proxy.avoid(nodes);
    }
  }

  private Reachability reach(InetAddress node) {
    if (shunned.contains(node)) {
      return Reachability.LOST;
    }
    var isInherited = inherited != null && inherited.contains(node);
    return isInherited ? Reachability.REACHED : probes.reach(node);
  }

  private void proxyDrained(String taskId) {
    if (wanted) {
      sweeper.drain(taskId);
      wakeSweeps.run();
    } else {
      drained.accept(taskId);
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
  public void onBindFailure(BiConsumer<PortKey, Set<InetAddress>> listener) {
    proxy.onBindFailure(listener);
  }

  @Override
  public CompletableFuture<Void> route(RoutingUpdate update) {
    return proxy.route(update);
  }

  @Override
  public synchronized void reserve(List<NodePort> ports) {
    proxy.reserve(ports);
    if (!closed && table != null) {
      follow(proxy.status());
    }
  }

  @Override
  public boolean isRoutePort(int port) {
    return proxy.isRoutePort(port);
  }

  @Override
  public ProxyStats httpStats() {
    return proxy.httpStats();
  }

  @Override
  public Optional<ProxyOutage> proxyOutage() {
    return proxy.proxyOutage();
  }

  @Override
  public MeshStatus status() {
    return withSctp(proxy.status());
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
    damage.close();
    jobs.close();
    probes.clear();
    jobs.attempt("close its socket", nft::close);
    proxy.close();
  }

  @Override
  public void leave() {
    synchronized (this) {
      apply(EndpointTable.EMPTY);
      for (var attempt = 1; attempt < LEAVE_ATTEMPTS && !clean; attempt++) {
        follow(proxy.status());
      }
      closed = true;
    }
    proxy.leave();
    close();
  }
}
