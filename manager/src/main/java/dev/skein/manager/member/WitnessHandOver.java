package dev.skein.manager.member;

import dev.skein.manager.leader.LeaderThread;
import dev.skein.manager.upgrade.state.Reboots;
import dev.skein.manager.upgrade.state.Upgrades;
import dev.skein.model.node.NodeConditions;
import dev.skein.model.node.NodeLabels;
import dev.skein.model.node.NodeStates;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeRole;
import dev.skein.state.ClusterState;
import dev.skein.state.ClusterStore;
import dev.skein.state.Commit;
import dev.skein.state.ratis.PeerStatus;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Hands the leadership on if this manager is a [witness][NodeLabels#WITNESS], whose machine may be
/// small or far away. A witness leads only while no other manager can.
public final class WitnessHandOver extends LeaderThread {
  private static final Logger LOG = LoggerFactory.getLogger(WitnessHandOver.class);
  private static final Duration RETRY = Duration.ofSeconds(1);

  private final ClusterStore store;
  private final String nodeId;
  private final Supplier<List<PeerStatus>> peers;
  private final MembershipReconciler roster;

  public WitnessHandOver(
      ClusterStore store,
      String nodeId,
      Supplier<List<PeerStatus>> peers,
      MembershipReconciler roster) {
    super("witness-hand-over");
    this.store = store;
    this.nodeId = nodeId;
    this.peers = peers;
    this.roster = roster;
  }

  @Override
  protected void run() throws InterruptedException {
    try (var watch = store.watch()) {
      while (!Thread.currentThread().isInterrupted()) {
        var self = store.state().node(nodeId);
        if (self != null && NodeLabels.isWitness(self)) {
          successor(store.state(), peers.get()).ifPresent(this::handOver);
          var _ = pause(RETRY);
        } else {
          while (watch.take() instanceof Commit commit
              && commit.before().nodes() == commit.after().nodes()) {
            // Another kind of object changed.
          }
        }
      }
    } catch (IllegalStateException watchClosed) {
      LOG.debug("the labels are no longer followed: {}", watchClosed.getMessage());
    }
  }

  private void handOver(Node successor) {
    try {
      roster.lead(successor.getId()).get();
    } catch (ExecutionException e) {
      LOG.info("this witness goes on leading: {}", e.getMessage());
    } catch (InterruptedException ended) {
      Thread.currentThread().interrupt();
    }
  }

  /// Upgrades and reboots choose the leader themselves.
  static Optional<Node> successor(ClusterState state, List<PeerStatus> peers) {
    if (Upgrades.isRunning(Upgrades.of(state)) || Reboots.isRunning(Reboots.of(state))) {
      return Optional.empty();
    }
    var answering =
        peers.stream()
            .filter(peer -> Boolean.TRUE.equals(peer.reachable()))
            .map(peer -> peer.member().id())
            .collect(Collectors.toSet());
    return state.managers().stream()
        .filter(node -> answering.contains(node.getManagerStatus().getRaftId()))
        .filter(node -> node.getSpec().getRole() == NodeRole.NODE_ROLE_MANAGER)
        .filter(node -> !NodeLabels.isWitness(node) && !NodeConditions.failsStarts(node))
        .filter(node -> NodeStates.isReady(node) && !node.getStatus().getShuttingDown())
        .findFirst();
  }
}
