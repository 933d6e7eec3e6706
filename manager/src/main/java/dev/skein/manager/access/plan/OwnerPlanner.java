package dev.skein.manager.access.plan;

import dev.skein.manager.access.owner.OwnerRecords;
import dev.skein.manager.access.owner.VolumeName;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;

/// Records the owners that admission does not: of the objects that deployments, placeholders and
/// nodes introduce.
///
/// It runs first in a round, so that a volume's record precedes the tasks that create the volume.
public final class OwnerPlanner implements Planner {
  /// Each change stands alone, and causes another round.
  private static final int CHANGES_PER_ROUND = 1_000;

  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    return dirty.owners() || expandsName(state, dirty)
        ? new Plan(OwnerRecords.due(state, CHANGES_PER_ROUND), List.of())
        : Plan.builder().build();
  }

  /// Whether a task has just got its node, and with that the full name of a volume.
  private static boolean expandsName(ClusterState state, DirtyKeys dirty) {
    return dirty.placedServices().stream()
        .flatMap(id -> Stream.ofNullable(state.service(id)))
        .flatMap(service -> VolumeName.in(service.getSpec()).stream())
        .anyMatch(VolumeName::isOpen);
  }
}
