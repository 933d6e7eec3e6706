package dev.skein.overlay.wiring;

import com.google.protobuf.ByteString;
import dev.skein.common.net.NumericAddress;
import dev.skein.common.net.TcpProbe;
import dev.skein.host.net.FlowTable;
import dev.skein.host.net.TcpSockets;
import dev.skein.model.network.Ports;
import dev.skein.overlay.HostTaskNetwork;
import dev.skein.overlay.table.NetworkTable;
import dev.skein.proto.v1.NetworkPeer;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.TrackedFlow;
import dev.skein.proto.v1.TrackedFlow.Tuple;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Resets the server's end of the connections that reached this node's tasks through a published
/// port or a route of a node that is lost. Their clients are that node's tasks, or used its mesh.
///
/// Not thread-safe. Times are those of a monotonic clock, in nanoseconds.
final class LostNodeClients {
  private static final Logger LOG = LoggerFactory.getLogger(LostNodeClients.class);

  /// A node without replicas is given up at once. It gets as long to return as a replica does.
  static final Duration PATIENCE = Duration.ofSeconds(15);

  /// Long enough for a lost SYN to be sent again.
  static final Duration PROBE_TIMEOUT = Duration.ofSeconds(3);

  private static final class Absence {
    final NetworkPeer peer;
    long dueAt;
    boolean isReset;

    /// A connection to the closed port of the node that the tunnel and the firewalls admit.
    @Nullable TcpProbe probe;

    Absence(NetworkPeer peer, long now) {
      this.peer = peer;
      dueAt = now + PATIENCE.toNanos();
    }

    /// Returns whether the node has answered.
    boolean endProbe() {
      var sent = probe;
      probe = null;
      return sent != null && sent.finish().responded();
    }
  }

  private final Underlay node;
  private final boolean canAbort;
  private final NetworkErrors errors;
  private final Supplier<Map<String, List<PortConfig>>> ports;
  private final Map<String, Absence> absences = new HashMap<>();
  private volatile Function<InetAddress, OptionalInt> meshMarks = _ -> OptionalInt.empty();

  /// @param ports the node's ports that lead to each task
  LostNodeClients(
      Underlay node,
      boolean canAbort,
      NetworkErrors errors,
      Supplier<Map<String, List<PortConfig>>> ports) {
    this.node = node;
    this.canAbort = canAbort;
    this.errors = errors;
    this.ports = ports;
  }

  /// Thread-safe.
  void meshMarks(Function<InetAddress, OptionalInt> marks) {
    meshMarks = marks;
  }

  /// Returns the nanoseconds until the next call is due; [Long#MAX_VALUE] if none is.
  long reset(NetworkTable table, Collection<NetworkSandbox> sandboxes, long now) {
    for (var peer : table.peers().values()) {
      if (peer.getUnreachable() && !peer.getNodeId().equals(node.nodeId())) {
        absences.putIfAbsent(peer.getNodeId(), new Absence(peer, now));
      }
    }
    var wait = Long.MAX_VALUE;
    for (var absence : List.copyOf(absences.values())) {
      var id = absence.peer.getNodeId();
      var peer = table.peers().get(id);
      var isBack = isAddressAlive(table, absence.peer);
      if (isBack || peer == null) {
        absences.remove(id);
        var _ = absence.endProbe();
      }
      if (isBack) {
        // The node may have rebooted, or a new one may have its address.
        errors.attempt(ConnectionResets.PART, () -> tickle(absence.peer, sandboxes));
      } else if (!absence.isReset) {
        if (peer == null || (peer.getGivenUp() && isSilent(absence, now))) {
          absence.isReset = true;
          errors.attempt(ConnectionResets.PART, () -> abort(absence.peer, sandboxes));
        } else if (absence.dueAt - now > 0) {
          wait = Math.min(wait, absence.dueAt - now);
        }
      }
    }
    return wait;
  }

  /// Whether the node has left a probe unanswered. Otherwise sends the next one when that is due. A
  /// node that has lost only its daemon or the managers still forwards its clients' connections.
  private boolean isSilent(Absence absence, long now) {
    if (now - absence.dueAt < 0) {
      return false;
    }
    if (absence.probe != null && !absence.endProbe()) {
      return true;
    }
    absence.dueAt = now + PROBE_TIMEOUT.toNanos();
    errors.attempt(
        ConnectionResets.PART,
        () -> {
          var address = IpArguments.address(absence.peer.getAddr());
          var target = new InetSocketAddress(address, HostTaskNetwork.PROBED_PORT);
          absence.probe = new TcpProbe(node.host().call(SocketChannel::open), null, target);
        });
    return false;
  }

  void close() {
    absences.values().forEach(Absence::endProbe);
  }

  private static boolean isAddressAlive(NetworkTable table, NetworkPeer absent) {
    return table.peers().values().stream()
        .filter(peer -> !peer.getUnreachable())
        .anyMatch(peer ->
            peer.getNodeId().equals(absent.getNodeId()) || peer.getAddr().equals(absent.getAddr()));
  }

  private void tickle(NetworkPeer peer, Collection<NetworkSandbox> sandboxes) throws IOException {
    for (var sandbox : sandboxes) {
      TaskConnection.tickle(sandbox.namespace(), clients(sandbox, addresses(peer), Set.of()));
    }
  }

  private void abort(NetworkPeer peer, Collection<NetworkSandbox> sandboxes) throws IOException {
    if (!canAbort) {
      return;
    }
    var addresses = addresses(peer);
    var forwarded = forwardedBy(peer);
    var arrivals =
        forwarded.stream()
            .map(flow -> FlowTable.reverse(flow.getReply()))
            .collect(Collectors.toSet());
    var count = abortOnHost(addresses, sandboxes);
    for (var sandbox : sandboxes) {
      var clients = clients(sandbox, addresses, arrivals);
      count += clients.size() - TaskConnection.abort(sandbox.namespace(), clients).size();
    }
    new FlowTable(node.host()).delete(forwarded);
    if (count > 0) {
      LOG.info("reset {} connections from node {}, which is down", count, peer.getHostname());
    }
  }

  /// The flows that the peer's mesh has forwarded in the kernel, with the clients' own addresses.
  private List<TrackedFlow> forwardedBy(NetworkPeer peer) throws IOException {
    var mark = NumericAddress.parse(peer.getAdvertiseAddr()).map(meshMarks);
    return mark.isEmpty() || mark.get().isEmpty()
        ? List.of()
        : new FlowTable(node.host()).marked(mark.get().getAsInt());
  }

  private List<TaskConnection> clients(
      NetworkSandbox sandbox, Set<ByteString> addresses, Set<Tuple> arrivals) throws IOException {
    if (sandbox.record().getPortsCount() == 0) {
      return List.of();
    }
    return TaskConnection.list(sandbox.namespace(), canAbort).stream()
        .filter(each -> each.isFromClient() && each.usesUplink(sandbox))
        .filter(each -> addresses.contains(each.peer()) || arrivals.contains(each.fromPeer()))
        .toList();
  }

  /// Aborts the connections of the tasks that listen in the node's own network, and counts them.
  private int abortOnHost(Set<ByteString> addresses, Collection<NetworkSandbox> sandboxes)
      throws IOException {
    var byTask = new HashMap<>(ports.get());
    sandboxes.forEach(sandbox -> byTask.remove(sandbox.id()));
    var listening =
        byTask.values().stream()
            .flatMap(List::stream)
            .filter(port -> Ports.protocol(port) == Protocol.PROTOCOL_TCP)
            .map(PortConfig::getPublishedPort)
            .collect(Collectors.toSet());
    if (listening.isEmpty()) {
      return 0;
    }
    var host = new TcpSockets(node.host());
    var sockets =
        host.receiving().stream()
            .filter(each -> listening.contains(each.sends().getSourcePort()))
            .filter(each -> addresses.contains(each.sends().getDestination()))
            .toList();
    host.abort(sockets);
    return sockets.size();
  }

  /// The nodes of a local cluster may all send from one loopback address.
  private static Set<ByteString> addresses(NetworkPeer peer) {
    return PortGuard.addresses(List.of(peer)).stream()
        .filter(address -> !address.isLoopbackAddress())
        .map(address -> ByteString.copyFrom(address.getAddress()))
        .collect(Collectors.toSet());
  }
}
