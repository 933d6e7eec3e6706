package dev.skein.manager.session.dispatch;

import dev.skein.common.time.Times;
import dev.skein.manager.session.network.PeerAddressConflicts;
import dev.skein.manager.tunnel.state.ClusterTunnel;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.node.NodeStates;
import dev.skein.proto.v1.ChangeSet;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodePort;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.NodeStatus;
import dev.skein.proto.v1.TunnelPhase;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.Map;
import java.util.Objects;
import java.util.function.BiConsumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/// Writes a node whenever its object in the log differs from its [NodeLiveness], so a conflicting
/// write is simply made again. Leaves out what older managers can't store. Not thread-safe.
final class NodeStatusWriter {
  /// Conflicts in a row that concurrent writers may cause; more are logged.
  private static final int UNLOGGED_CONFLICTS_MAX = 5;

  private final NodeWriteBatcher batcher;
  private final Map<String, NodeLiveness> entries;
  private final HostWatch hosts;
  private final BiConsumer<String, String> warn;
  private int featureLevel;
  private TunnelPhase tunnelPhase;

  /// @param batcher knows which nodes have changed
  /// @param warn takes a node's id and a warning for operators
  NodeStatusWriter(
      ClusterState state,
      NodeWriteBatcher batcher,
      Map<String, NodeLiveness> entries,
      HostWatch hosts,
      BiConsumer<String, String> warn) {
    this.batcher = batcher;
    this.entries = entries;
    this.hosts = hosts;
    this.warn = warn;
    featureLevel = FeatureLevels.level(state.cluster());
    tunnelPhase = ClusterTunnel.phase(state);
  }

  /// The node objects to write now, as change sets by proposal number.
  ///
  /// @param number supplies the next proposal number
  Map<Long, ChangeSet> next(ClusterState state, Instant now, LongSupplier number) {
    var level = FeatureLevels.level(state.cluster());
    if (level != featureLevel || ClusterTunnel.phase(state) != tunnelPhase) {
      tunnelPhase = ClusterTunnel.phase(state);
      featureLevel = level;
      entries.keySet().forEach(batcher::mark);
    }
    return batcher.next(
        state,
        now,
        number,
        id -> {
          var entry = entries.get(id);
          var node = state.node(id);
          return entry == null || node == null ? null : wanted(state, entry, node, now);
        });
  }

  /// Returns the node as it should be, or null if the log already has that version.
  private @Nullable Node wanted(ClusterState state, NodeLiveness entry, Node node, Instant now) {
    var status = entry.isDecided ? decidedStatus(state, entry, node, now) : node.getStatus();
    if (entry.heardAt != null) {
      status = status.toBuilder().clearAwaitedSince().build();
    } else if (entry.awaitedSince != null) {
      status = status.toBuilder().setAwaitedSince(Times.timestamp(entry.awaitedSince)).build();
    }
    var addr = entry.addr;
    if (addr != null && !addr.isEmpty() && !status.getAddr().equals(addr)) {
      status = status.toBuilder().setAddr(addr).build();
    }
    if (addr != null) {
      status = status.toBuilder().setSeenAddr(entry.seenAddr).build();
    }
    if (entry.copyAddr != null) {
      status = status.toBuilder().setCopyAddr(entry.copyAddr).build();
    }
    var description = entry.description;
    var wanted = node.toBuilder().setStatus(status);
    if (description != null) {
      wanted.setDescription(description);
      // Older managers would stop at fields that they don't know.
      description.getAllFields().keySet().stream()
          .filter(field -> FeatureLevels.needs(field) > featureLevel)
          .forEach(wanted.getDescriptionBuilder()::clearField);
      if (featureLevel < Feature.FEATURE_SAFE_DEFAULTS_VALUE && description.hasHost()) {
        var host = wanted.getDescriptionBuilder().getHostBuilder();
        host.getReservedPortsBuilderList().forEach(NodePort.Builder::clearId);
        host.getBusyPortsBuilderList().forEach(NodePort.Builder::clearId);
      }
    }
    if (entry.isDecided && entry.state == NodeState.NODE_STATE_READY) {
      wanted.clearCertificateRenewedFrom();
    }
    if (status.getState() == NodeState.NODE_STATE_READY) {
      wanted.clearTunnelUntested();
    }
    var built = PeerAddressConflicts.admitted(state, node, wanted.build(), now);
    return built.equals(node) ? null : built;
  }

  private NodeStatus decidedStatus(ClusterState state, NodeLiveness entry, Node node, Instant now) {
    var status = node.getStatus();
    var next =
        NodeStatus.newBuilder(status)
            .setState(entry.state)
            .setMessage(entry.message)
            .setMessageCode(entry.code)
            .setShuttingDown(entry.shuttingDown && entry.state != NodeState.NODE_STATE_DOWN);
    next.setHostAnswers(entry.state == NodeState.NODE_STATE_DOWN && hosts.answers(node.getId()));
    if (awaitsTunnel(state, entry, node)) {
      next.setState(NodeState.NODE_STATE_UNKNOWN)
          .setMessage("the node does not encrypt its traffic yet");
    }
    if (entry.restartUntil != null) {
      next.setRestartUntil(Times.timestamp(entry.restartUntil));
    } else {
      next.clearRestartUntil();
    }
    if (status.getState() != next.getState()
        || status.getShuttingDown() != next.getShuttingDown()) {
      next.setSince(Times.timestamp(now));
    }
    if (NodeStates.isDown(node)
        && !NodeStates.wasShutDown(node)
        && next.getState() != NodeState.NODE_STATE_DOWN) {
      var earlier = status.getReturnsList();
      var from = Math.max(0, earlier.size() + 1 - NodeStates.RETURNS_KEPT);
      next.clearReturns()
          .addAllReturns(earlier.subList(from, earlier.size()))
          .addReturns(Times.timestamp(now));
    }
    return next.build();
  }

  /// A node that joins an encrypted cluster, or returns to it, is ready for tasks once it encrypts.
  /// A new node must also have measured a path, so that it gets no tasks behind a closed port.
  private boolean awaitsTunnel(ClusterState state, NodeLiveness entry, Node node) {
    var tunnel = Objects.requireNonNullElse(entry.description, node.getDescription()).getTunnel();
    var unanswered =
        node.getTunnelUntested() && tunnel.getMtu() == 0 && hasOtherManager(state, node);
    return tunnelPhase == TunnelPhase.TUNNEL_PHASE_ON
        && entry.state == NodeState.NODE_STATE_READY
        && !NodeStates.isReady(node)
        && (tunnel.getPhase() != tunnelPhase || unanswered);
  }

  private static boolean hasOtherManager(ClusterState state, Node node) {
    return state.managers().stream().anyMatch(other -> !other.getId().equals(node.getId()));
  }

  /// Handles a write's outcome. Returns false if the proposal is not one of these writes.
  boolean proposed(long number, ProposalOutcome outcome, Instant now) {
    if (!batcher.contains(number)) {
      return false;
    }
    var rejected = batcher.ended(number, outcome, now);
    if (rejected != null) {
      rejected(rejected);
    }
    return true;
  }

  private void rejected(NodeWriteBatcher.Rejected rejected) {
    var id = rejected.nodeId();
    var entry = entries.get(id);
    if (rejected.outcome() instanceof ProposalOutcome.TooLarge(var reason) && entry != null) {
      // Only the description comes from the node; managers wrote the rest.
      entry.description = null;
      warn.accept(id, "what it says of itself is ignored, for the log refuses it: " + reason);
    } else if (rejected.outcome() instanceof ProposalOutcome.Conflicting(var reason)
        && rejected.inARow() > UNLOGGED_CONFLICTS_MAX) {
      warn.accept(
          id,
          "its state was not written for the %dth time in a row: %s"
              .formatted(rejected.inARow(), reason));
    }
  }
}
