package dev.skein.overlay.wiring;

import dev.skein.host.net.Namespace;
import dev.skein.overlay.table.NetworkTable;
import java.io.IOException;
import java.net.ConnectException;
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
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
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
public final class PeerLiveness implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(PeerLiveness.class);

  /// The pause between probes, and the time that each has.
  private static final Duration PERIOD = Duration.ofMillis(500);

  /// A node is lost after this many rounds without an answer.
  private static final int MISSES_MAX = 3;

  /// Keeps the cluster's probes from growing with the square of its size.
  private static final int NODES_PER_ROUND = 8;

  private record Path(Namespace from, String nodeId, String address) {}

  /// The path on which a node answered last, and the round in which it did.
  private record Answer(Path path, long round) {}

  private final String self;
  private final NodeNetworkFabric fabric;
  private final Supplier<NetworkTable> table;
  private final Consumer<Set<String>> listener;
  private final ScheduledThreadPoolExecutor thread =
      new ScheduledThreadPoolExecutor(1, Thread.ofPlatform().name("peer-watch").daemon().factory());
  private boolean started;

  // Confined to the thread.
  private final Map<Path, SocketChannel> open = new HashMap<>();
  private final Map<String, Answer> answers = new HashMap<>();
  private Set<String> lost = Set.of();
  private long round;

  /// @param self this node's id
  /// @param table the managers' latest
  /// @param listener gets the ids of the lost nodes when they change; must not block
  public PeerLiveness(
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
    if (!started) {
      started = true;
      var _ =
          thread.scheduleWithFixedDelay(this::look, 0, PERIOD.toMillis(), TimeUnit.MILLISECONDS);
    }
  }

  private void look() {
    try {
      round++;
      collect();
      var paths = paths();
      answers
          .entrySet()
          .removeIf(
              each -> !paths.getOrDefault(each.getKey(), List.of()).contains(each.getValue().path));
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
    var proven = answers.values().stream().map(each -> each.path.from).collect(Collectors.toSet());
    for (var sandbox : fabric.sandboxes().values()) {
      for (var overlay : sandbox.connected(now)) {
        if (seen.add(overlay.network().getId()) || proven.contains(sandbox.namespace())) {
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
  /// in turn. A node whose turn it is not counts as having answered.
  private List<List<Path>> due(Map<String, List<Path>> paths) {
    var due = new ArrayList<List<Path>>();
    var turns = Math.ceilDiv(paths.size(), NODES_PER_ROUND);
    var place = 0;
    for (var toNode : new TreeMap<>(paths).entrySet()) {
      var last = answers.get(toNode.getKey());
      if (place++ % turns == round % turns || (last != null && last.round < round)) {
        due.add(toNode.getValue());
      } else if (last != null) {
        answers.put(toNode.getKey(), new Answer(last.path, round + 1));
      }
    }
    return due;
  }

  /// While the proven path is silent the others take turns: perhaps only its task has ended.
  private List<Path> choose(List<Path> toNode) {
    var next = toNode.get(Math.floorMod(round, toNode.size()));
    var last = answers.get(next.nodeId);
    if (last == null) {
      return List.of(next);
    }
    return last.round == round ? List.of(last.path) : List.of(last.path, next);
  }

  private void send(Namespace from, List<Path> paths) {
    try {
      // Entering a namespace costs a thread, so its sockets are opened together.
      from.call(
          () -> {
            for (var path : paths) {
              open.put(path, SocketChannel.open());
            }
            return paths;
          });
      paths.forEach(this::connect);
    } catch (IOException e) {
      // The fault is on this node, and says nothing of the others.
      LOG.debug("no probes from {}", from, e);
      answers.values().removeIf(each -> each.path.from.equals(from));
    }
  }

  private void connect(Path path) {
    var channel = Objects.requireNonNull(open.get(path));
    try {
      channel.configureBlocking(false);
      channel.connect(
          new InetSocketAddress(IpArguments.address(path.address), NetworkDoctor.CLOSED_PORT));
    } catch (IOException | IllegalArgumentException e) {
      LOG.debug("no probe on {}", path, e);
    }
  }

  private void collect() {
    open.forEach(
        (path, channel) -> {
          if (isAnswered(channel)) {
            answers.put(path.nodeId, new Answer(path, round));
          }
        });
    open.clear();
  }

  /// Closes a probe, and tells whether it was accepted or refused.
  static boolean isAnswered(SocketChannel channel) {
    try (channel) {
      return channel.isConnectionPending() && channel.finishConnect();
    } catch (IOException e) {
      return e instanceof ConnectException;
    }
  }

  private void report() {
    var silent =
        answers.values().stream()
            .filter(each -> round - each.round >= MISSES_MAX)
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
      started = true;
    }
    thread.close();
    collect();
  }
}
