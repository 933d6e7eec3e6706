package dev.skein.system.sim;

import static dev.skein.system.sim.CommitInvariants.require;

import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.plan.FailoverRules;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.model.node.NodeConditions;
import dev.skein.model.node.NodeStates;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeState;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Commit;
import java.util.List;

/// A replica that has had a complete standby can fail over while that copy's node lives. Only a
/// failover uses the copy up. This holds whenever no job has stopped the replica.
final class ProtectionInvariant {
  private final SimulatedCluster cluster;

  /// The node of the latest complete copy; empty before the first, and after a failover.
  private String holder = "";

  ProtectionInvariant(SimulatedCluster cluster) {
    this.cluster = cluster;
    cluster.read(this::check);
  }

  private void check(Commit commit) {
    var state = commit.after();
    for (var job : SimulatedVolumeJobs.switched(commit)) {
      holder = StandbySettings.isFailover(job) ? "" : holder;
    }
    var owner = owner(state);
    if (owner.isEmpty()
        || VolumeJobs.unfinished(state).stream()
            .anyMatch(job -> job.hasStoppedAt() || job.getSourceLost())) {
      return;
    }
    var standby = VolumeStandbys.best(state, owner, MonthShop.VOLUME);
    if (standby != null && standby.hasRound()) {
      holder = standby.getTargetNodeId();
    }
    var node = state.node(holder);
    if (node != null
        && NodeStates.isReady(node)
        && !node.getStatus().getShuttingDown()
        && !NodeConditions.isSick(node)) {
      var refusal = refusal(state, owner);
      // A former owner retires its copy a moment after the job's end.
      require(
          refusal.isEmpty() || refusal.contains("has yet to retire"),
          "the replica on %s can't fail over to %s: %s",
          owner,
          holder,
          refusal);
    }
  }

  /// The node that has the database's volume, or "".
  static String owner(ClusterState state) {
    return state.nodes().values().stream()
        .filter(node -> node.getVolumeClaimsCount() > 0)
        .map(Node::getId)
        .findFirst()
        .orElse("");
  }

  /// Returns why a failover would be refused if the owner were down, or "".
  private String refusal(ClusterState state, String owner) {
    var down = state.node(owner).toBuilder();
    down.getStatusBuilder().setState(NodeState.NODE_STATE_DOWN);
    var loss = ChangeSets.of(cluster.now(), ChangeSets.update(down.build()));
    try {
      var without = state.apply(state.index() + 1, List.of(loss)).state();
      FailoverRules.begin(without, owner, MonthShop.VOLUME, cluster.now());
      return "";
    } catch (Rejection refused) {
      return refused.getMessage();
    }
  }
}
