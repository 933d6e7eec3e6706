package dev.skein.overlay.wiring;

import com.google.protobuf.ByteString;
import dev.skein.host.net.FlowTable;
import dev.skein.host.net.Namespace;
import dev.skein.host.net.NftRule;
import dev.skein.host.net.TcpSockets;
import dev.skein.host.net.TickleSocket;
import dev.skein.proto.v1.TrackedFlow;
import dev.skein.proto.v1.TrackedFlow.Tuple;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// A TCP connection in a task's namespace on which a peer may still send. Equal values in two
/// listings are the same connection.
///
/// @param fromPeer the addresses of the peer's packets when they enter the namespace. The source is
///   the peer's own address, also behind a virtual IP.
/// @param socket null if the namespace only forwards the connection, as it does for a VM
/// @param flow its conntrack entry; null if that has expired
record TaskConnection(
    Tuple fromPeer, TcpSockets.@Nullable Connected socket, @Nullable TrackedFlow flow) {

  /// `TCP_CONNTRACK_ESTABLISHED`.
  private static final int ESTABLISHED = 3;

  /// Lists a namespace's connections. A forwarded one is listed for each of its two ends.
  ///
  /// @param canAbort whether the kernel can abort sockets; otherwise all count as forwarded
  static List<TaskConnection> list(Namespace namespace, boolean canAbort) throws IOException {
    var sockets = new HashMap<Tuple, TcpSockets.Connected>();
    if (canAbort) {
      new TcpSockets(namespace).receiving().forEach(socket -> sockets.put(socket.sends(), socket));
    }
    var connections = new ArrayList<TaskConnection>();
    for (var found : new FlowTable(namespace).list()) {
      if (found.getProtocol() != NftRule.TCP) {
        continue;
      }
      var flow = found.toBuilder().clearTimeoutSeconds().clearTcpState().build();
      var client = sockets.remove(flow.getOriginal());
      var server = sockets.remove(flow.getReply());
      var isForwarded = client == null && server == null && found.getTcpState() == ESTABLISHED;
      if (client != null || isForwarded) {
        connections.add(new TaskConnection(flow.getReply(), client, flow));
      }
      if (server != null || isForwarded) {
        connections.add(new TaskConnection(flow.getOriginal(), server, flow));
      }
    }
    sockets.forEach((sends, socket) ->
        connections.add(new TaskConnection(FlowTable.reverse(sends), socket, null)));
    return connections;
  }

  ByteString peer() {
    return fromPeer.getSource();
  }

  /// Whether the peer is known to have opened the connection.
  boolean isFromClient() {
    return flow != null && fromPeer.equals(flow.getOriginal());
  }

  /// Whether the connection passes the link between the task and its node.
  boolean usesUplink(NetworkSandbox sandbox) {
    return sandbox
        .uplinkAddress()
        .map(address -> ByteString.copyFrom(IpArguments.address(address).getAddress()))
        .filter(fromPeer.getDestination()::equals)
        .isPresent();
  }

  /// Aborts the connections that have a socket, and deletes their conntrack entries.
  ///
  /// @return the others, which end only if they get a reset
  static List<TaskConnection> abort(Namespace namespace, Collection<TaskConnection> connections)
      throws IOException {
    Predicate<TaskConnection> hasSocket = each -> each.socket != null;
    var own = connections.stream().filter(hasSocket).toList();
    if (!own.isEmpty()) {
      new TcpSockets(namespace)
          .abort(own.stream().map(each -> Objects.requireNonNull(each.socket)).toList());
      new FlowTable(namespace)
          .delete(own.stream().map(TaskConnection::flow).filter(Objects::nonNull).toList());
    }
    return connections.stream().filter(hasSocket.negate()).toList();
  }

  /// Makes the task send a segment on each connection; see [TickleSocket].
  static void tickle(Namespace namespace, Collection<TaskConnection> connections)
      throws IOException {
    try (var socket = new TickleSocket(namespace)) {
      for (var each : connections) {
        socket.send(each.fromPeer, each.isFromClient());
      }
    }
  }
}
