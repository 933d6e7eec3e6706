package dev.skein.overlay.wiring;

import dev.skein.common.net.ProbeHistory;
import dev.skein.common.net.TcpProbe;
import dev.skein.common.time.Wakeup;
import dev.skein.host.net.Namespace;
import dev.skein.host.process.Threads;
import dev.skein.overlay.table.NetworkTable;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Notices dead nodes before the managers do, and without them.
///
/// A probe connects from a task here to a closed port of a task on another node. That node's kernel
/// refuses it, so a stopped or busy daemon does not look dead. Tasks may have firewalls: only the
/// silence of a path that has answered before counts.
///
/// Thread-safe. Its own thread probes, from the first [#start] on.
public final class OverlayProber implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(OverlayProber.class);

  /// The pause between probes, and the time that each has.
  private static final Duration PERIOD = Duration.ofMillis(500);

  /// A node is lost after this many rounds without an answer.
  private static final int MISSES_MAX = 3;

  /// Keeps the cluster's probes from growing with the square of its size.
  private static final int NODES_PER_ROUND = 8;

  private record Path(Namespace from, String nodeId, String address) {}

  /// The path on which a node responded last, and the rounds since.
  private record Proven(Path path, ProbeHistory history) {}

  private final String self;
  private final NodeNetworkFabric fabric;
  private final Supplier<NetworkTable> table;
  private final Consumer<Set<String>> listener;
  private final Thread thread = Thread.ofVirtual().name("overlay-prober").unstarted(this::run);
  private final Wakeup wakeup = new Wakeup();
  private volatile boolean closed;

  // Confined to the thread.
  private final Map<Path, TcpProbe> pending = new HashMap<>();
  private final Map<String, Proven> proven = new HashMap<>();
  private Set<String> lost = Set.of();
  private long round;

  /// @param self this node's id
  /// @param table the managers' latest
  /// @param listener gets the ids of the lost nodes when they change; must not block
  public OverlayProber(
      String self,
      NodeNetworkFabric fabric,
      Supplier<NetworkTable> table,
      Consumer<Set<String>> listener) {
    this.self = self;
    this.fabric = fabric;
    this.table = table;
    this.listener = listener;
  }

  /// Begins to probe, unless it has begun or is closed.
  public synchronized void start() {
    if (!closed && thread.getState() == Thread.State.NEW) {
      thread.start();
    }
  }

  private void run() {
    try {
      // A thread that may enter namespaces saves two thread switches per round.
      Namespace.together(() -> {
        do {
          round();
        } while (wakeup.pause(PERIOD) && !closed);
        return this;
      });
    } catch (IOException e) {
      LOG.error("networks: probing other nodes failed", e);
    }
    pending.values().forEach(TcpProbe::close);
  }

  private void round() {
    try {
      round++;
      collect();
      var paths = paths();
      proven
          .values()
          .removeIf(each -> !paths.getOrDefault(each.path.nodeId, List.of()).contains(each.path));
      report();
      due(paths).stream()
          .flatMap(toNode -> choose(toNode).stream())
          .distinct()
          .collect(Collectors.groupingBy(Path::from))
          .forEach(this::send);
    } catch (RuntimeException bug) {
      LOG.error("networks: probing other nodes failed", bug);
    }
  }

  /// The paths to the ready endpoints of each other node, from one task in each network.
  private Map<String, List<Path>> paths() {
    var now = table.get();
    var paths = new HashMap<String, List<Path>>();
    var seen = new HashSet<String>();
    var sources = proven.values().stream().map(each -> each.path.from).collect(Collectors.toSet());
    for (var sandbox : fabric.sandboxes().values()) {
      for (var overlay : sandbox.connected(now)) {
        if (seen.add(overlay.network().getId()) || sources.contains(sandbox.namespace())) {
          for (var to : overlay.endpoints()) {
            if (to.getReady() && !to.getNodeId().equals(self)) {
              paths
                  .computeIfAbsent(to.getNodeId(), _ -> new ArrayList<>())
                  .add(new Path(sandbox.namespace(), to.getNodeId(), to.getAddresses(0)));
            }
          }
        }
      }
    }
    return paths;
  }

  /// The paths to the nodes that this round probes: all that have missed a probe, and a few others
  /// in turn.
  private List<List<Path>> due(Map<String, List<Path>> paths) {
    var due = new ArrayList<List<Path>>();
    var turns = Math.ceilDiv(paths.size(), NODES_PER_ROUND);
    var place = 0;
    for (var toNode : new TreeMap<>(paths).entrySet()) {
      var last = proven.get(toNode.getKey());
      if (place++ % turns == round % turns || (last != null && last.history.misses() > 0)) {
        due.add(toNode.getValue());
      }
    }
    return due;
  }

  /// While the proven path is silent the others take turns: perhaps only its task has ended.
  private List<Path> choose(List<Path> toNode) {
    var next = toNode.get(Math.floorMod(round, toNode.size()));
    var last = proven.get(next.nodeId);
    if (last == null) {
      return List.of(next);
    }
    return last.history.misses() == 0 ? List.of(last.path) : List.of(last.path, next);
  }

  private void send(Namespace from, List<Path> paths) {
    try {
      from.call(() -> {
        for (var path : paths) {
          var address = IpArguments.address(path.address);
          var target = new InetSocketAddress(address, NetworkDoctor.CLOSED_PORT);
          pending.put(path, new TcpProbe(SocketChannel.open(), null, target));
        }
        return paths;
      });
    } catch (IOException | IllegalArgumentException e) {
      // The fault is on this node, and says nothing of the others.
      LOG.debug("no probes from {}", from, e);
      proven.values().removeIf(each -> each.path.from.equals(from));
    }
  }

  private void collect() {
    pending.keySet().stream()
        .map(path -> proven.get(path.nodeId))
        .filter(Objects::nonNull)
        .distinct()
        .forEach(last -> last.history.recordRound(1, 0));
    // A response on any path to a node replaces its misses.
    pending.forEach((path, probe) -> {
      if (probe.finish().responded()) {
        var history = new ProbeHistory();
        history.recordRound(1, 1);
        proven.put(path.nodeId, new Proven(path, history));
      }
    });
    pending.clear();
  }

  private void report() {
    var silent =
        proven.values().stream()
            .filter(each -> each.history.misses() >= MISSES_MAX)
            .map(each -> each.path.nodeId)
            .collect(Collectors.toUnmodifiableSet());
    if (!silent.equals(lost)) {
      lost = silent;
      LOG.info("networks: silent nodes that virtual IPs avoid: {}", lost.isEmpty() ? "none" : lost);
      listener.accept(lost);
    }
  }

  @Override
  public void close() {
    synchronized (this) {
      closed = true;
    }
    wakeup.signal();
    Threads.join(thread);
  }
}
