package dev.skein.overlay.tunnel;

import dev.skein.host.net.Namespace;
import dev.skein.proto.v1.TunnelPhase;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.channels.SocketChannel;
import java.util.function.Consumer;

/// Decides when Raft moves from its own port to the managers' RPC ports, which stay beside the
/// tunnel. It moves during the preparation, but only if those ports are open: without a quorum, the
/// preparation could never be undone. Thread-safe.
final class RaftPortSwitch {
  private static final int CONNECT_MILLIS = 1_000;

  private final Namespace host;
  private final Consumer<Boolean> useRpcPorts;

  // Guarded by this.
  private TunnelPhase phase = TunnelPhase.TUNNEL_PHASE_OFF;
  private boolean hasMoved;

  RaftPortSwitch(Namespace host, Consumer<Boolean> useRpcPorts) {
    this.host = host;
    this.useRpcPorts = useRpcPorts;
  }

  /// Takes the cluster's phase. Does not block.
  synchronized void follow(TunnelPhase newPhase) {
    phase = newPhase;
    if (phase != TunnelPhase.TUNNEL_PHASE_PREPARING) {
      set(phase == TunnelPhase.TUNNEL_PHASE_ON);
    }
  }

  /// Moves Raft if that is due. Blocks for up to a second for each manager.
  ///
  /// @throws IOException if this node is a manager, and can't reach another one that is not down
  void prepare(TunnelTable table, String nodeId, Tunnel.RpcPorts rpc) throws IOException {
    if (isDue() && rpc.own() != 0) {
      var live =
          table.peersOf(nodeId).stream()
              .filter(peer -> peer.getManager() && !peer.getDown())
              .flatMap(peer -> TunnelTable.addresses(peer).stream())
              .toList();
      for (var manager : rpc.managers()) {
        if (live.contains(manager.getAddress())) {
          connect(manager);
        }
      }
    }
    synchronized (this) {
      if (isDue()) {
        set(true);
      }
    }
  }

  private synchronized boolean isDue() {
    return phase == TunnelPhase.TUNNEL_PHASE_PREPARING && !hasMoved;
  }

  private synchronized void set(boolean moved) {
    hasMoved = moved;
    useRpcPorts.accept(moved);
  }

  private void connect(InetSocketAddress manager) throws IOException {
    try (var channel = host.call(SocketChannel::open)) {
      channel.socket().connect(manager, CONNECT_MILLIS);
    } catch (IOException e) {
      throw new IOException(
          "cannot connect to the manager at %s: allow %d/tcp between all managers"
              .formatted(manager.getAddress().getHostAddress(), manager.getPort()),
          e);
    }
  }
}
