package dev.skein.overlay.wiring;

import com.google.protobuf.ByteString;
import dev.skein.common.net.NumericAddress;
import dev.skein.model.network.Networks;
import dev.skein.overlay.table.NetworkTable;
import dev.skein.overlay.table.Overlay;
import dev.skein.proto.v1.NetworkDelta;
import dev.skein.proto.v1.NetworkEndpoint;
import dev.skein.proto.v1.NetworkUpdate;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Resets the TCP connections between this node's tasks and the tasks that have departed: those
/// that have left the network table or are deposed. It compares tables by task id, so a node that
/// has missed updates finds these tasks too.
///
/// A socket names only its peer's address, and a successor may have inherited that. So sockets are
/// aborted only if no task that has started holds the address. Otherwise they are tickled, and the
/// successor's kernel resets those that are not its own. Connections without a socket here, such as
/// a VM's, are always tickled; without a successor, [RefusedPeers] sends their reset.
///
/// Not thread-safe. Times are those of a monotonic clock, in nanoseconds.
final class DepartedTasks {
  private static final Logger LOG = LoggerFactory.getLogger(DepartedTasks.class);

  /// The wait after the connections of a task that has left the table were listed. If this node has
  /// fallen behind, the update that names a running successor arrives meanwhile.
  static final Duration GRACE = Duration.ofSeconds(2);

  /// The pause between searches, for each namespace searched. A listing walks the conntrack table
  /// of the whole machine, about 10 ms, and in a rolling update every table has a departure.
  private static final Duration SEARCH_PAUSE = Duration.ofMillis(100);

  static final Duration SEARCH_PAUSE_MAX = Duration.ofSeconds(10);

  /// The pause after the first tickle. It doubles each time.
  private static final Duration PAUSE = Duration.ofSeconds(1);

  /// Nothing shows that a connection is the successor's, so the tickles end after two minutes.
  private static final int TICKLES_MAX = 8;

  /// How long connections without a socket wait for a successor to start.
  private static final Duration SUCCESSOR_WAIT_MAX = Duration.ofHours(1);

  /// One address of a departed task.
  private static final class Departure {
    final String networkId;
    final String taskId;
    final String address;

    /// When its connections were first listed.
    long since;

    /// Those that were open when the departure was noticed, and still are. Null until listed.
    @Nullable Map<NetworkSandbox, List<TaskConnection>> connections;

    boolean isAborted;
    int tickles;
    long dueAt;

    Departure(String networkId, String taskId, String address, long now) {
      this.networkId = networkId;
      this.taskId = taskId;
      this.address = address;
      dueAt = now;
    }

    /// The endpoint that has the address now, which may be the departed task's own.
    @Nullable NetworkEndpoint holder(NetworkTable table) {
      var overlay = table.networks().get(networkId);
      return overlay == null ? null : overlay.holder(address);
    }

    boolean isDeposed(NetworkTable table) {
      var holder = holder(table);
      return holder != null && holder.getDeposed();
    }
  }

  private final Path file;
  private final boolean canAbort;
  private final NetworkErrors errors;
  private final List<Departure> pending = new ArrayList<>();
  private NetworkTable known;
  private long searchAt;

  /// Whether [#known] is still the previous daemon's table, which may lack a running successor.
  private boolean isStale = true;

  /// @param known the last table of the previous daemon
  DepartedTasks(
      Underlay node, NetworkTable known, boolean canAbort, NetworkErrors errors, long now) {
    searchAt = now;
    file = node.directory().resolve("departed");
    this.known = known;
    this.canAbort = canAbort;
    this.errors = errors;
  }

  /// Takes over the resets that the previous daemon has not finished.
  void recover(long now) throws IOException {
    if (Files.exists(file)) {
      for (var delta : NetworkUpdate.parseFrom(Files.readAllBytes(file)).getNetworksList()) {
        for (var task : delta.getEndpointsList()) {
          pending.add(new Departure(delta.getNetworkId(), task.getId(), task.getAddresses(0), now));
        }
      }
    }
  }

  /// Notes the departures since the last table. Call it before the tasks' rules follow the table.
  void observe(NetworkTable table, Collection<NetworkSandbox> sandboxes, long now) {
    var before = pending.size();
    known
        .networks()
        .forEach((id, was) -> {
          var is = table.networks().get(id);
          if (is != null && !is.equals(was)) {
            noteDepartures(id, was, is, now);
          }
        });
    isStale = isStale && table.equals(known);
    known = table;
    if (pending.size() > before) {
      store();
    }
    var refused = new HashMap<NetworkSandbox, Set<InetAddress>>();
    for (var departure : pending) {
      if (departure.isAborted && departure.connections != null && departure.holder(table) == null) {
        for (var sandbox : departure.connections.keySet()) {
          refused
              .computeIfAbsent(sandbox, _ -> new HashSet<>())
              .add(IpArguments.address(departure.address));
        }
      }
    }
    sandboxes.forEach(sandbox -> sandbox.refuse(refused.getOrDefault(sandbox, Set.of())));
  }

  private void noteDepartures(String networkId, Overlay was, Overlay is, long now) {
    for (var task : was.endpoints()) {
      for (var address : task.getDeposed() ? List.<String>of() : task.getAddressesList()) {
        var holder = is.holder(address);
        var stays = holder != null && !holder.getDeposed() && holder.getId().equals(task.getId());
        if (!stays && NumericAddress.parse(address).isPresent()) {
          pending.add(new Departure(networkId, task.getId(), address, now));
        }
      }
    }
  }

  /// Takes the steps that are due. Call it after the tasks' rules have followed the table.
  ///
  /// @return the nanoseconds until the next step; [Long#MAX_VALUE] if there is none
  long reset(Collection<NetworkSandbox> sandboxes, long now) {
    if (isStale) {
      return Long.MAX_VALUE;
    }
    var listings = new HashMap<NetworkSandbox, Map<ByteString, List<TaskConnection>>>();
    var finished = new HashSet<Departure>();
    var maySearch = now - searchAt >= 0;
    var hasSearched = false;
    for (var departure : pending) {
      var isNew = departure.connections == null;
      if (isNew && !maySearch && !departure.isDeposed(known)) {
        departure.dueAt = searchAt;
      } else if (isNew || now - departure.dueAt >= 0) {
        if (isNew) {
          departure.since = now;
          hasSearched = true;
        }
        var open = stillOpen(departure, sandboxes, listings);
        departure.connections = open;
        if (!step(departure, open, now)) {
          finished.add(departure);
        }
      }
    }
    if (maySearch && hasSearched) {
      searchAt =
          now + Math.min(SEARCH_PAUSE.toNanos() * listings.size(), SEARCH_PAUSE_MAX.toNanos());
    }
    if (pending.removeIf(finished::contains)) {
      store();
    }
    // A departure that ends takes its refusals with it, in the next call of observe.
    return finished.stream().anyMatch(each -> each.tickles > 0)
        ? 0
        : pending.stream().mapToLong(each -> each.dueAt - now).min().orElse(Long.MAX_VALUE);
  }

  /// @param listings the connections of each task by their peers, as far as they have been read
  private Map<NetworkSandbox, List<TaskConnection>> stillOpen(
      Departure departure,
      Collection<NetworkSandbox> sandboxes,
      Map<NetworkSandbox, Map<ByteString, List<TaskConnection>>> listings) {
    var peer = ByteString.copyFrom(IpArguments.address(departure.address).getAddress());
    var earlier = departure.connections;
    var open = new HashMap<NetworkSandbox, List<TaskConnection>>();
    for (var sandbox : sandboxes) {
      if (earlier == null ? couldReach(sandbox, departure) : earlier.containsKey(sandbox)) {
        var all = listings.computeIfAbsent(sandbox, this::list).getOrDefault(peer, List.of());
        var found = new ArrayList<>(all);
        if (earlier != null) {
          found.retainAll(new HashSet<>(earlier.getOrDefault(sandbox, List.of())));
        }
        if (!found.isEmpty()) {
          open.put(sandbox, found);
        }
      }
    }
    return open;
  }

  private static boolean couldReach(NetworkSandbox sandbox, Departure departure) {
    return sandbox.record().getLinksList().stream()
        .filter(link -> link.getNetwork().getId().equals(departure.networkId))
        .anyMatch(link ->
            link.getAddressesList().stream()
                .map(Networks::bare)
                .noneMatch(departure.address::equals));
  }

  /// A client of a published port may have an address of the network, and is left out.
  private Map<ByteString, List<TaskConnection>> list(NetworkSandbox sandbox) {
    var all = new ArrayList<TaskConnection>();
    errors.attempt(
        ConnectionResets.PART,
        () -> all.addAll(TaskConnection.list(sandbox.namespace(), canAbort)));
    return all.stream()
        .filter(each -> !each.usesUplink(sandbox))
        .collect(Collectors.groupingBy(TaskConnection::peer));
  }

  /// Returns whether another step must follow.
  private boolean step(
      Departure departure, Map<NetworkSandbox, List<TaskConnection>> open, long now) {
    var holder = departure.holder(known);
    var isDeposed = departure.isDeposed(known);
    var isInherited = holder != null && !isDeposed && !holder.getPreparing();
    var graceEnd = departure.since + GRACE.toNanos();
    departure.dueAt = now + PAUSE.toNanos();
    if (!isInherited && !isDeposed && now - graceEnd < 0) {
      departure.dueAt = graceEnd;
    } else if (!isInherited && !departure.isAborted) {
      departure.isAborted = true;
      open.replaceAll((sandbox, connections) -> abort(departure, sandbox, connections));
      open.values().removeIf(List::isEmpty);
    } else if (!isInherited && !isDeposed && holder != null) {
      // Nothing would respond to a tickle yet.
      return !open.isEmpty() && now - departure.since < SUCCESSOR_WAIT_MAX.toNanos();
    } else {
      open.forEach((sandbox, connections) ->
          errors.attempt(
              ConnectionResets.PART,
              () -> TaskConnection.tickle(sandbox.namespace(), connections)));
      departure.dueAt = now + (PAUSE.toNanos() << departure.tickles++);
    }
    return !open.isEmpty() && departure.tickles < TICKLES_MAX;
  }

  private List<TaskConnection> abort(
      Departure departure, NetworkSandbox sandbox, List<TaskConnection> connections) {
    LOG.info(
        "resetting {} connections of task {} with task {}, which is gone",
        connections.size(),
        sandbox.id(),
        departure.taskId);
    var rest = new ArrayList<>(connections);
    errors.attempt(
        ConnectionResets.PART,
        () ->
            rest.retainAll(new HashSet<>(TaskConnection.abort(sandbox.namespace(), connections))));
    return rest;
  }

  /// The node's directory exists only while a task has a namespace.
  private void store() {
    var all = NetworkUpdate.newBuilder();
    for (var each : pending) {
      var task = NetworkEndpoint.newBuilder().setId(each.taskId).addAddresses(each.address);
      all.addNetworks(NetworkDelta.newBuilder().setNetworkId(each.networkId).addEndpoints(task));
    }
    errors.attempt(
        ConnectionResets.PART,
        () -> {
          if (pending.isEmpty()) {
            Files.deleteIfExists(file);
          } else if (Files.exists(file.getParent())) {
            NetworkSandbox.store(file, all.build());
          }
        });
  }
}
