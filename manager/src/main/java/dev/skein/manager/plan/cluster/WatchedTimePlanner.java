package dev.skein.manager.plan.cluster;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.RecordedWait;
import dev.skein.model.cluster.WatchedTime;
import dev.skein.state.ClusterState;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// Records when a long period without a leader ended, for [WatchedTime]. It runs before all other
/// planners, so that none of them acts on an old timer. Later leaders find the time in the state.
public final class WatchedTimePlanner implements Planner {
  private final boolean afterStandstill;
  private @Nullable Instant firstRound;

  /// @param afterStandstill whether this leader follows a cold start or a lost quorum
  public WatchedTimePlanner(boolean afterStandstill) {
    this.afterStandstill = afterStandstill;
  }

  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    if (firstRound == null || RecordedWait.isImpossible(firstRound, now)) {
      firstRound = now;
    }
    var plan = Plan.builder();
    var cluster = state.cluster();
    if (cluster == null) {
      return plan.build();
    }
    var stored = Times.instant(cluster.getWatchedSince());
    // A time from a clock that was far ahead would hold back every remedy until then.
    if (afterStandstill ? !stored.equals(firstRound) : RecordedWait.isImpossible(stored, now)) {
      plan.update(cluster.toBuilder().setWatchedSince(Times.timestamp(firstRound)).build());
    }
    return plan.build();
  }
}
