package dev.skein.overlay.tunnel;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.skein.common.file.DurableFile;
import dev.skein.host.net.DamageWatch;
import dev.skein.host.net.Firewall;
import dev.skein.host.net.IpForwarding;
import dev.skein.host.net.NetworkChanges;
import dev.skein.model.tunnel.Tunnels;
import dev.skein.overlay.HostTaskNetwork;
import dev.skein.overlay.NodeNetworks;
import dev.skein.overlay.wiring.NetworkErrors;
import dev.skein.overlay.wiring.StaticNftTable;
import dev.skein.overlay.wiring.Underlay;
import dev.skein.overlay.wiring.WireGuardKey;
import dev.skein.proto.v1.NodeTunnel;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.TunnelPhase;
import dev.skein.proto.v1.TunnelUpdate;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// A node's end of the tunnel. Its thread, which starts with the first use, makes the kernel follow
/// the leader's table and repairs it. Closing it leaves the tunnel working, and the next daemon
/// takes it over. Thread-safe; methods don't block unless they say so.
public final class Tunnel implements HostTaskNetwork.Guard, AutoCloseable {

  /// How long probes have for their answers.
  static final Duration TICK = Duration.ofSeconds(1);

  /// How often the link is read while a peer changes its key; its packets are lost until then.
  private static final Duration HURRY = Duration.ofMillis(20);

  /// The managers' RPC ports, which stay beside the tunnel. Raft has the next port.
  ///
  /// @param own 0 on a worker
  /// @param all not empty
  /// @param managers where this node calls them
  public record RpcPorts(int own, Set<Integer> all, Set<InetSocketAddress> managers) {}

  private final Underlay node;
  private final Path file;
  private final String program;
  private final Supplier<RpcPorts> rpc;
  private final RaftPortSwitch raftPort;
  private final LongSupplier nanoTime;
  private final List<InetAddress> own;
  private final TunnelLink link;
  private final TunnelRoutes routes;
  private final NetworkChanges changes;
  private final DamageWatch damage;
  private final AtomicBoolean damaged = new AtomicBoolean();
  private final StaticNftTable rules;
  private final StaticNftTable taskRules;
  private final NetworkErrors errors = new NetworkErrors();
  private final Semaphore work = new Semaphore(0);
  private final AtomicBoolean started = new AtomicBoolean();
  private final Set<Integer> dialled = ConcurrentHashMap.newKeySet();
  private volatile TunnelTable table = TunnelTable.OFF;
  private volatile Set<InetSocketAddress> replicas = Set.of();
  private volatile Set<Integer> targets = Set.of();
  private volatile int transferPort;

  /// Null until the worker has adopted its tasks; the earlier daemon's rules stay until then.
  private volatile @Nullable List<PortConfig> assigned;

  private volatile @Nullable NodeTunnel report;
  private volatile Runnable listener = () -> {};
  private volatile @Nullable WireGuardKey ownKey;
  private volatile long hurryUntil;
  private volatile boolean reachesManager;
  private volatile boolean closed;

  /// Guards the routes, the rules and the file, so that [#settle] never waits for WireGuard or a
  /// firewall. It is taken after the lock of this.
  private final Object sealing = new Object();

  private TunnelTable stored = TunnelTable.OFF;
  private volatile boolean unguarded;

  // Guarded by this.
  private TunnelKeys keys = new TunnelKeys();
  private @Nullable PeerPaths paths;
  private boolean borrows;
  private boolean hasTidied;
  private long repairAt;
  private long idleNanos;

  /// What the last repair depended on, besides [#changes]; null after a failure.
  private @Nullable Object repaired;

  /// The link's state while it has no peers, whose handshakes would change it.
  private TunnelLink.@Nullable State resting;

  /// Touches neither the disk nor the kernel.
  ///
  /// @param file keeps the last table, which has no secrets
  /// @param program implements WireGuard in user space; empty to choose one
  /// @param useRpcPorts is told whether Raft connects to the managers' RPC ports
  public Tunnel(
      Underlay node,
      Path file,
      String program,
      Supplier<RpcPorts> rpc,
      Consumer<Boolean> useRpcPorts,
      LongSupplier nanoTime) {
    this.node = node;
    this.file = file;
    this.program = program;
    this.rpc = rpc;
    raftPort = new RaftPortSwitch(node.host(), useRpcPorts);
    this.nanoTime = nanoTime;
    own = Stream.of(node.address(), node.dataAddress()).distinct().toList();
    link = TunnelLink.of(node.host(), node.nodeId());
    routes = new TunnelRoutes(node.host());
    changes = new NetworkChanges(node.host(), NetworkChanges.ROUTING);
    damage =
        new DamageWatch(
            node.host(),
            () -> {
              damaged.set(true);
              wake();
            });
    rules = new StaticNftTable(node.host(), "skein_" + link.name());
    taskRules = new StaticNftTable(node.host(), "skein_" + link.name() + "_tasks");
    hurryUntil = nanoTime.getAsLong();
  }

  /// Puts the last table into effect, unless that is done. Blocks.
  public synchronized void restore() throws IOException {
    if (!started.get() && Files.exists(file)) {
      try {
        var last = TunnelUpdate.parseFrom(Files.readAllBytes(file));
        synchronized (sealing) {
          stored = TunnelTable.OFF.with(last);
        }
        update(last);
      } catch (InvalidProtocolBufferException e) {
        throw new IOException(file + " is damaged: delete it, and the managers send it again", e);
      }
      converge();
    }
  }

  /// Takes the leader's changes. One thread at a time calls it.
  public void update(TunnelUpdate update) {
    var next = table.with(update);
    raftPort.follow(next.phase());
    table = next;
    if (!table.isOff() && !started.getAndSet(true)) {
      damage.start();
      Thread.ofPlatform().name("tunnel").daemon().start(this::keep);
    }
    wake();
  }

  /// Sets the listener for changes of the [#report].
  public void onChange(Runnable newListener) {
    listener = newListener;
  }

  /// This node's private key, once the other nodes know it by that key.
  public Optional<String> knownKey() {
    return Optional.ofNullable(ownKey).filter(this::isKnown).map(WireGuardKey::privateKey);
  }

  private boolean isKnown(WireGuardKey key) {
    return key.publicKey().equals(table.node(node.nodeId()).getKey());
  }

  /// Uses a key from before a reboot, if the other nodes still know this node by it. Blocks.
  public synchronized void resume(String privateKey) throws IOException {
    var earlier = WireGuardKey.of(node.host(), privateKey);
    if (knownKey().isEmpty() && isKnown(earlier)) {
      keys.resume(earlier, nanoTime.getAsLong());
      wake();
    }
  }

  /// For the node's description; empty while there is no tunnel.
  public Optional<NodeTunnel> report() {
    return Optional.ofNullable(report);
  }

  /// Whether this node encrypts, and a handshake with another node that is a manager has succeeded.
  public boolean reachesManager() {
    return reachesManager;
  }

  /// Whether the cluster has no tunnel, not even in preparation.
  public boolean isOff() {
    return table.isOff();
  }

  /// The UDP port that carries the traffic between nodes; 0 while that is in plain text.
  public int port() {
    var now = table;
    return now.isOn() ? now.port() : 0;
  }

  /// Sets where the nodes' proxies reach replicas.
  ///
  /// @param inside the ports that this node's replicas have in their own namespaces
  public void carry(Set<InetSocketAddress> all, Set<Integer> inside) {
    replicas = Set.copyOf(all);
    targets = Set.copyOf(inside);
  }

  /// Leads transfers to another node's port through the tunnel. Blocks.
  public void dial(int port) throws IOException {
    dialled.add(port);
    settle();
  }

  /// Closes this node's port for transfers to all but the tunnel. Blocks.
  public void listen(int port) throws IOException {
    transferPort = port;
    settle();
  }

  @Override
  public void assigned(List<PortConfig> ports) {
    assigned = ports;
    wake();
  }

  @Override
  public void settle() throws IOException {
    if (table.isOn() && !seal(false)) {
      throw new IOException("this node can't encrypt its traffic: " + error());
    }
  }

  private void wake() {
    if (started.get()) {
      work.release();
    }
  }

  private void keep() {
    try {
      while (!closed) {
        var _ = work.tryAcquire(converge(), TimeUnit.NANOSECONDS);
        work.drainPermits();
      }
    } catch (InterruptedException e) {
      // An interrupt only ever ends this thread.
      Thread.currentThread().interrupt();
    }
  }

  /// Returns the nanoseconds until there is more to do.
  private synchronized long converge() {
    var wanted = table;
    var now = nanoTime.getAsLong();
    if (closed || (wanted.isOff() && errors.attempt("tunnel's removal", this::turnOff))) {
      return Long.MAX_VALUE;
    }
    var next = NodeTunnel.newBuilder();
    report().ifPresent(last -> next.setPhase(last.getPhase()));
    var due = damaged.getAndSet(false) || paths == null || now - repairAt >= 0;
    if (due) {
      repairAt = now + NodeNetworks.REPAIR_PERIOD.toNanos();
    }
    idleNanos = repairAt - now;
    if (!wanted.isOff()) {
      if (due || next.getPhase() != wanted.phase()) {
        errors.attempt(
            "tunnel's managers", () -> raftPort.prepare(wanted, node.nodeId(), rpc.get()));
      }
      var repair = due && needsRepair(wanted);
      var opened = !repair || errors.attempt("tunnel's firewall", () -> openFirewall(wanted));
      var sealed = seal(repair);
      var works = errors.attempt("tunnel's link", () -> connect(wanted, repair, now)) && sealed;
      if (works) {
        next.setPhase(wanted.phase());
      }
      repaired = works && opened ? repaired : null;
    }
    keys.describe(next);
    ownKey = keys.present();
    Optional.ofNullable(paths).ifPresent(all -> all.describe(next, wanted, now));
    publish(next.setError(error()).build());
    reachesManager =
        next.getPhase() == TunnelPhase.TUNNEL_PHASE_ON && paths != null && paths.reachesManager();
    return now - hurryUntil < 0 && paths != null && paths.awaitsKey() ? HURRY.toNanos() : idleNanos;
  }

  /// Asks before the repair lists anything, so no change falls between the two.
  private boolean needsRepair(TunnelTable wanted) {
    var before = repaired;
    repaired = List.of(Firewall.version(node.host()), wanted.node(node.nodeId()).getManager());
    try {
      return changes.any() || !repaired.equals(before);
    } catch (IOException e) {
      return true;
    }
  }

  private String error() {
    return errors.all().values().stream().findFirst().orElse("");
  }

  private void publish(@Nullable NodeTunnel next) {
    if (!report().equals(Optional.ofNullable(next))) {
      report = next;
      // The listener takes locks whose holders may be waiting for this one.
      Thread.startVirtualThread(listener);
      // The rules depend on the reported MTU.
      wake();
    }
  }

  private void store(TunnelTable wanted) throws IOException {
    if (!wanted.equals(stored)) {
      try {
        DurableFile.write(file, wanted.whole().toByteArray());
        stored = wanted;
      } catch (IOException e) {
        // On a full disk, the next daemon can do with former peers, but not with a former phase.
        if (wanted.phase() != stored.phase()) {
          throw e;
        }
      }
    }
  }

  /// Keeps Skein's traffic from all ways but the link, whether the link exists or not.
  private boolean seal(boolean repair) {
    synchronized (sealing) {
      var wanted = table;
      if (closed || wanted.isOff()) {
        return true;
      }
      errors.attempt("tunnel's file", () -> store(wanted));
      if (repair) {
        routes.forget();
      }
      var traffic = traffic(wanted);
      var routed =
          errors.attempt("tunnel's routes", () -> routes.seal(traffic, nanoTime.getAsLong()));
      return errors.attempt("tunnel's rules", () -> filter(traffic, repair)) && routed;
    }
  }

  private TunnelTraffic traffic(TunnelTable wanted) {
    var carried = replicas;
    var peers = new TreeSet<>(Comparator.comparing(InetAddress::getHostAddress));
    wanted.peersOf(node.nodeId()).forEach(peer -> peers.addAll(TunnelTable.addresses(peer)));
    // The mesh's table may name a node that this table does not have yet, or has no longer.
    carried.stream()
        .map(InetSocketAddress::getAddress)
        .distinct()
        .filter(address -> !own.contains(address))
        .flatMap(address -> TunnelTable.usable(address.getHostAddress()).stream())
        .forEach(peers::add);
    return new TunnelTraffic(
        wanted,
        link.name(),
        own,
        List.copyOf(peers),
        rpc.get(),
        transferPort,
        dialled,
        carried,
        targets);
  }

  private void filter(TunnelTraffic traffic, boolean repair) throws IOException {
    int mtu = report().map(NodeTunnel::getMtu).orElse(0);
    rules.apply(traffic.chains(mtu, unguarded, routes.formerPeers()), repair);
    var tasks = assigned;
    if (tasks != null) {
      taskRules.apply(TunnelTraffic.taskChains(link.name(), tasks, traffic.table().isOn()), repair);
    }
  }

  private void connect(TunnelTable wanted, boolean repair, long now) throws IOException {
    if (repair || !node.host().links().contains(link.name())) {
      synchronized (sealing) {
        routes.forget();
      }
      resting = null;
      borrows = link.raise(program, own);
    }
    var all = paths == null ? new PeerPaths(node.host(), node.nodeId(), own, this::hurry) : paths;
    paths = all;
    if (!hasTidied) {
      // Only one daemon of a machine can have the port of the probes.
      link.removePredecessors();
      hasTidied = true;
    }
    var alone = wanted.peersOf(node.nodeId()).isEmpty();
    var state = alone && resting != null ? resting : link.read();
    var announced = wanted.node(node.nodeId()).getNextKey();
    var key = keys.step(node.host(), state.privateKey(), announced, now);
    var settled = new TunnelLink.State(key, wanted.port(), Map.of());
    resting = alone && state.equals(settled) ? state : null;
    var switching = !state.privateKey().isEmpty() && !key.equals(state.privateKey());
    if (switching) {
      all.announceNewKey();
    }
    link.listen(state, key, wanted.port());
    link.connect(state, all.step(wanted, state.sessions(), borrows, now));
    synchronized (sealing) {
      routes.lead(link.name(), own, all.mtus());
    }
    if (switching) {
      all.announceNewKey();
    }
    var due = keys.isRotating() ? Math.min(0, all.probe(now)) : all.probe(now);
    idleNanos = Math.min(idleNanos, Math.max(due, TICK.toNanos()));
  }

  private void hurry() {
    hurryUntil = nanoTime.getAsLong() + TICK.toNanos();
    wake();
  }

  private void openFirewall(TunnelTable wanted) throws IOException {
    unguarded = Firewall.openAll(node.host(), Tunnels.LINK_PREFIX);
    if (wanted.node(node.nodeId()).getManager()) {
      IpForwarding.repair(node.host());
    }
  }

  private void turnOff() throws IOException {
    stopWatching();
    synchronized (sealing) {
      // A newer table may be in effect already.
      if (!table.isOff()) {
        return;
      }
      stored = TunnelTable.OFF;
      if (report != null || Files.exists(file)) {
        remove();
      }
    }
    keys = new TunnelKeys();
    ownKey = null;
    errors.forget("");
    publish(null);
  }

  /// The file goes last, so the next daemon finds what a crash has left.
  private void remove() throws IOException {
    taskRules.delete();
    rules.delete();
    routes.remove();
    link.remove();
    Firewall.close(node.host(), Tunnels.LINK_PREFIX);
    IpForwarding.release(node.host());
    Files.deleteIfExists(file);
  }

  /// Removes the tunnel of a node whose member has stopped, if it has one. Blocks.
  public static void purge(String nodeId, Path file) throws IOException {
    if (Files.exists(file)) {
      var none = new RpcPorts(0, Set.of(), Set.of());
      new Tunnel(Underlay.of(nodeId), file, "", () -> none, _ -> {}, () -> 0).remove();
    }
  }

  private void stopWatching() throws IOException {
    changes.close();
    if (paths != null) {
      paths.close();
      paths = null;
    }
  }

  /// Blocks until a change that is under way is done.
  @Override
  public synchronized void close() {
    synchronized (sealing) {
      closed = true;
    }
    damage.close();
    errors.attempt("tunnel's probes", this::stopWatching);
    wake();
  }
}
