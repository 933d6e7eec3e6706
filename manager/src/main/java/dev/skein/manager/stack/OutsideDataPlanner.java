package dev.skein.manager.stack;

import dev.skein.manager.access.owner.StackData;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.PersistentMap;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Marks the generated secrets of a stack that has data outside its own volumes, such as a backup.
/// Skein can't tell when such data is gone, so [GeneratedSecretSweeper] leaves these secrets alone.
public final class OutsideDataPlanner implements Planner {
  /// Each change stands alone, and causes another round.
  private static final int CHANGES_PER_ROUND = 100;

  private @Nullable PersistentMap<Config> secrets;
  private Map<String, List<Config>> unmarkedByStack = Map.of();

  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    var present = state.objects(Kinds.SECRET);
    var checksAll = present != secrets || dirty.everything();
    if (checksAll) {
      unmarkedByStack =
          present.values().stream()
              .filter(it -> it.getSpec().getGenerate() && !it.getSuperseded())
              .filter(it -> !it.getOutsideData())
              .collect(Collectors.groupingBy(it -> Stacks.owner(Kinds.SECRET, it)));
    }
    secrets = present;
    if (unmarkedByStack.isEmpty()) {
      return Plan.builder().build();
    }
    var stacks = new HashSet<String>();
    var services =
        checksAll
            ? state.services().values().stream()
            : dirty.services().stream().flatMap(id -> Stream.ofNullable(state.service(id)));
    services
        .map(Service::getSpec)
        .filter(spec -> unmarkedByStack.containsKey(Stacks.owner(spec)))
        .filter(StackData::writesOutside)
        .forEach(spec -> stacks.add(Stacks.owner(spec)));
    if (checksAll || dirty.volumeJobs()) {
      stacks.addAll(withBackups(state));
    }
    var changes =
        stacks.stream()
            .sorted()
            .flatMap(stack -> unmarkedByStack.getOrDefault(stack, List.of()).stream())
            .limit(CHANGES_PER_ROUND)
            .map(it -> ChangeSets.update(Kinds.SECRET, it.toBuilder().setOutsideData(true).build()))
            .toList();
    if (!changes.isEmpty()) {
      // The round may fail.
      secrets = null;
    }
    return new Plan(changes, List.of());
  }

  private List<String> withBackups(ClusterState state) {
    var volumes =
        state.objects(Kinds.VOLUME_JOB).values().stream()
            .filter(job -> job.getType() == VolumeJobType.VOLUME_JOB_TYPE_BACKUP)
            .flatMap(job -> job.getVolumesList().stream())
            .collect(Collectors.toSet());
    return unmarkedByStack.keySet().stream()
        .filter(stack -> volumes.stream().anyMatch(name -> name.startsWith(stack + "_")))
        .filter(stack -> volumes.stream().anyMatch(new StackData(state, stack)::owns))
        .toList();
  }
}
