package dev.skein.worker.neighbour;

import dev.skein.common.net.NumericAddress;
import dev.skein.host.file.ChecksummedFile;
import dev.skein.host.net.ListeningSockets;
import dev.skein.host.net.ListeningSockets.Listener;
import dev.skein.host.process.ProcFs;
import dev.skein.model.node.NodePorts;
import dev.skein.proto.v1.NodeHost;
import dev.skein.proto.v1.NodePort;
import dev.skein.proto.v1.Protocol;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The ports that another program had when this node wanted them. They stay reserved, also across
/// reboots, until an admin releases them. Thread-safe.
public final class PortReservations {
  /// A socket without a known owner must last this long to count as another program's. That of an
  /// exiting process closes sooner.
  static final Duration UNKNOWN_OWNER_DELAY = Duration.ofSeconds(3);

  private static final int RESERVATIONS_MAX = 8_192;
  private static final Logger LOG = LoggerFactory.getLogger(PortReservations.class);

  /// A port that could not be bound.
  ///
  /// @param addresses empty for all
  public record Conflict(Protocol protocol, int port, Set<InetAddress> addresses) {
    private boolean involves(Listener listener) {
      return listener.address().getPort() == port
          && NodePorts.find(List.of(toPort(listener)), protocol, port, addresses) != null;
    }
  }

  private record Sighting(SocketOwner owner, long firstNanos) {}

  private final Path file;
  private final @Nullable InetAddress onlyAddress;
  private final RandomGenerator random;
  private final LongSupplier nanoTime;
  private volatile List<NodePort> ports;

  // All guarded by this.
  private final Map<Listener, Sighting> sightings = new HashMap<>();
  private List<NodePort> saved;

  /// @param onlyAddress the node's address if other nodes share the machine, and otherwise null.
  ///   Such a node serves every port there, so its reservations name no address.
  public PortReservations(
      Path file, @Nullable InetAddress onlyAddress, RandomGenerator random, LongSupplier nanoTime) {
    this.file = file;
    this.onlyAddress = onlyAddress;
    this.random = random;
    this.nanoTime = nanoTime;
    saved = load(file);
    ports = saved;
  }

  private static List<NodePort> load(Path file) {
    try {
      return Files.exists(file)
          ? NodeHost.parseFrom(ChecksummedFile.read(file)).getReservedPortsList()
          : List.of();
    } catch (IOException e) {
      LOG.warn("{} is unreadable, so only ports that are in use now are reserved", file, e);
      return List.of();
    }
  }

  public List<NodePort> ports() {
    return ports;
  }

  /// Reserves those of the ports at which another program listens. Blocks.
  public synchronized void reserve(Collection<Conflict> conflicts) {
    var next = new ArrayList<>(ports);
    var known = new HashSet<NodePort>();
    ports.forEach(port -> known.add(port.toBuilder().clearId().build()));
    for (var listener : conflicts.isEmpty() ? List.<Listener>of() : otherPrograms(conflicts)) {
      var port = toPort(listener).toBuilder();
      var plain = (onlyAddress == null ? port : port.clearAddress()).build();
      if (known.size() < RESERVATIONS_MAX && known.add(plain)) {
        next.add(withNewId(plain));
      }
    }
    update(next);
  }

  /// Reserves one port if another program listens there. Blocks.
  ///
  /// @return null if the port is not reserved
  public @Nullable NodePort reserve(Conflict conflict) {
    reserve(List.of(conflict));
    return NodePorts.find(ports, conflict.protocol, conflict.port, conflict.addresses);
  }

  /// Ends the reservations with these ids. One whose port is still in use gets a new id instead, so
  /// that the request can't take effect later, while the program restarts. Blocks.
  public synchronized void release(Set<String> ids) {
    if (ports.stream().noneMatch(port -> ids.contains(port.getId()))) {
      return;
    }
    var listeners = ListeningSockets.all();
    var next = new ArrayList<NodePort>();
    for (var port : ports) {
      if (!ids.contains(port.getId())) {
        next.add(port);
      } else if (listeners.stream().anyMatch(toConflict(port)::involves)) {
        next.add(withNewId(port));
      }
    }
    update(next);
  }

  private List<Listener> otherPrograms(Collection<Conflict> conflicts) {
    var all = ListeningSockets.all();
    sightings.keySet().retainAll(new HashSet<>(all));
    var involved =
        all.stream().filter(each -> conflicts.stream().anyMatch(it -> it.involves(each))).toList();
    var unseen = involved.stream().filter(this::needsSearch).toList();
    var now = nanoTime.getAsLong();
    try {
      var owners = unseen.isEmpty() ? Map.<Listener, SocketOwner>of() : SocketOwner.of(unseen);
      for (var each : unseen) {
        var sighting = new Sighting(owners.getOrDefault(each, SocketOwner.UNKNOWN), now);
        sightings.merge(each, sighting, (old, _) -> new Sighting(sighting.owner, old.firstNanos));
      }
    } catch (IOException e) {
      LOG.warn("the processes can't be listed", e);
    }
    return involved.stream().filter(each -> isOtherServer(each, now)).toList();
  }

  /// A search can miss a socket that is passing from one process to another.
  private boolean needsSearch(Listener listener) {
    var seen = sightings.get(listener);
    return seen == null || seen.owner == SocketOwner.UNKNOWN;
  }

  private boolean isOtherServer(Listener listener, long nowNanos) {
    var seen = sightings.get(listener);
    return seen != null
        && switch (seen.owner) {
          case SKEIN -> false;
          case OTHER_PROGRAM -> !mayBeClient(listener);
          // If no process has it, the socket is the kernel's, such as WireGuard's.
          case UNKNOWN ->
              nowNanos - seen.firstNanos >= UNKNOWN_OWNER_DELAY.toNanos()
                  && (!mayBeClient(listener) || SocketOwner.canInspectAllProcesses());
        };
  }

  /// A UDP client's socket differs from a server's only in that the kernel has chosen its port.
  private static boolean mayBeClient(Listener listener) {
    var port = listener.address().getPort();
    return listener.protocol().equals(NodePorts.UDP)
        && ProcFs.table("sys/net/ipv4/ip_local_port_range").stream()
            .map(line -> line.strip().split("\\s+", 2))
            .anyMatch(
                ends -> port >= Integer.parseInt(ends[0]) && port <= Integer.parseInt(ends[1]));
  }

  private NodePort withNewId(NodePort port) {
    return port.toBuilder().setId(HexFormat.of().toHexDigits(random.nextLong())).build();
  }

  /// The reservations hold even if the disk is full; the next call writes them again.
  private void update(List<NodePort> next) {
    ports = List.copyOf(next);
    try {
      if (!ports.equals(saved)) {
        var content = NodeHost.newBuilder().addAllReservedPorts(ports).build();
        ChecksummedFile.write(file, content.toByteArray(), true);
        saved = ports;
      }
    } catch (IOException e) {
      LOG.warn("the reserved ports can't be saved in {}: {}", file, e.toString());
    }
  }

  static NodePort toPort(Listener listener) {
    var at = listener.address();
    return NodePorts.of(listener.protocol(), at.getAddress(), at.getPort());
  }

  private Conflict toConflict(NodePort port) {
    return new Conflict(
        port.getProtocol().equals(NodePorts.UDP) ? Protocol.PROTOCOL_UDP : Protocol.PROTOCOL_TCP,
        port.getPort(),
        onlyAddress == null
            ? NumericAddress.parse(port.getAddress()).map(Set::of).orElse(Set.of())
            : Set.of(onlyAddress));
  }
}
