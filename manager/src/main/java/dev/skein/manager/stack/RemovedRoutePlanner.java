package dev.skein.manager.stack;

import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.route.state.RemovedRoutes;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Instant;
import java.util.List;

/// Releases the [RemovedRoutes] that protect nothing any more.
public final class RemovedRoutePlanner implements Planner {
  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    var cluster = state.clusterOrEmpty();
    if (cluster.getHeldRoutesCount() == 0 || (dirty.services().isEmpty() && !dirty.stacks())) {
      return Plan.builder().build();
    }
    // A deployment may have taken the less protected route away for a moment.
    if (state.objects(Kinds.STACK).values().stream().anyMatch(Stacks::isDeploying)) {
      return Plan.builder().build();
    }
    var needed = RemovedRoutes.stillNeeded(state);
    if (needed.equals(cluster.getHeldRoutesList())) {
      return Plan.builder().build();
    }
    var changed = cluster.toBuilder().clearHeldRoutes().addAllHeldRoutes(needed).build();
    return new Plan(List.of(ChangeSets.update(Kinds.CLUSTER, changed)), List.of());
  }
}
