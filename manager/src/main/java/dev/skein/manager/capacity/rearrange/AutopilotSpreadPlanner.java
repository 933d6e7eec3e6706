package dev.skein.manager.capacity.rearrange;

import dev.skein.common.time.Times;
import dev.skein.manager.node.state.Autopilot;
import dev.skein.manager.node.state.SickNodes;
import dev.skein.manager.plan.DirtyKey;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.RecordedWait;
import dev.skein.proto.v1.Move;
import dev.skein.proto.v1.Rearrangement;
import dev.skein.proto.v1.RearrangementPurpose;
import dev.skein.proto.v1.RearrangementState;
import dev.skein.state.ClusterState;
import dev.skein.state.IdSource;
import java.time.Duration;
import java.time.Instant;
import java.util.List;

/// Lets the autopilot begin a rebalance whenever a service is spread worse than it could be,
/// whatever the cause. It moves no volumes.
public record AutopilotSpreadPlanner(IdSource ids) implements Planner {
  /// A look examines all services, so it has fixed times and does not follow each change.
  static final Duration PERIOD = Duration.ofSeconds(10);

  /// The pause after a rearrangement that has failed, or that a user has stopped.
  static final Duration PAUSE_AFTER_STOP = Duration.ofMinutes(10);

  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    var plan = Plan.builder();
    var cluster = state.cluster();
    if (cluster == null || !Autopilot.isOn(state)) {
      return plan.build();
    }
    var period = PERIOD.toSeconds();
    var next = Instant.ofEpochSecond((now.getEpochSecond() / period + 1) * period);
    plan.wake(new DirtyKey.OfSpreads(), next);
    if (!dirty.spreads()
        || !Autopilot.isAtWork(state)
        || Rearrangements.isMoving(cluster)
        || now.isBefore(calmAt(state, cluster.getRearrangement(), now))) {
      return plan.build();
    }
    var moves = SickNodes.areMost(state) ? List.<Move>of() : RebalancePlan.ofSpreads(state, now);
    if (!moves.isEmpty()) {
      var purpose = RearrangementPurpose.REARRANGEMENT_PURPOSE_REBALANCE;
      var begun = Rearrangements.begun(ids.next(), purpose, moves, List.of(), 1, true, now);
      plan.update(cluster.toBuilder().setRearrangement(begun).build());
    }
    return plan.build();
  }

  /// When the last rearrangement is long enough ago, and every node that could get a replica has
  /// settled.
  private static Instant calmAt(ClusterState state, Rearrangement last, Instant now) {
    var isStopped = last.getState() == RearrangementState.REARRANGEMENT_STATE_STOPPED;
    var rested =
        new RecordedWait(
            Times.instant(last.getCompletedAt()), isStopped ? PAUSE_AFTER_STOP : PERIOD);
    return MovableTasks.usableNodes(state).stream()
        .map(node -> RearrangePlanner.settledAt(state, node, now))
        .reduce(rested.end(now), (a, b) -> a.isAfter(b) ? a : b);
  }
}
