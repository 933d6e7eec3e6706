package dev.skein.manager.plan.reap;

import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.task.FileReference;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.SpecRevision;
import dev.skein.proto.v1.StackDefinition;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.PersistentMap;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Removes the former versions of secrets and configs that no task and no rollback can need.
public final class SecretVersionReaper implements Planner {
  private @Nullable PersistentMap<StackDefinition> definitions;
  private Set<String> ofDefinitions = Set.of();

  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    var removals = new TreeMap<String, Change>();
    if (dirty.superseded() || !dirty.services().isEmpty()) {
      for (var kind : List.of(Kinds.SECRET, Kinds.CONFIG)) {
        state.objects(kind).values().stream()
            .filter(Config::getSuperseded)
            .map(Config::getId)
            .forEach(id -> removals.put(id, ChangeSets.remove(kind, id)));
      }
    }
    if (!removals.isEmpty()) {
      removals.keySet().removeAll(neededByStacks(state));
    }
    if (!removals.isEmpty()) {
      removals.keySet().removeAll(needed(state));
    }
    return new Plan(List.copyOf(removals.values()), List.of());
  }

  private Set<String> neededByStacks(ClusterState state) {
    var present = state.objects(Kinds.STACK_DEFINITION);
    if (present != definitions) {
      definitions = present;
      ofDefinitions =
          present.values().stream().flatMap(Stacks::versions).collect(Collectors.toSet());
    }
    return ofDefinitions;
  }

  private static Set<String> needed(ClusterState state) {
    return state.services().values().stream()
        .flatMap(service -> specs(state, service))
        .flatMap(spec -> FileReference.of(spec).stream())
        .map(FileReference::id)
        .collect(Collectors.toSet());
  }

  /// The specs that the service may still start tasks of.
  private static Stream<TaskSpec> specs(ClusterState state, Service service) {
    var running =
        service.getRevisionsList().stream()
            .filter(revision -> !FileReference.of(revision.getTask()).isEmpty())
            .filter(revision ->
                state.tasksOfService(service.getId()).stream()
                    .anyMatch(task ->
                        task.getSpecVersion() == revision.getVersion()
                            && TaskStates.wantsToRun(task)));
    return Stream.concat(
        Stream.of(service.getSpec().getTaskTemplate(), service.getPreviousSpec().getTaskTemplate()),
        running.map(SpecRevision::getTask));
  }
}
