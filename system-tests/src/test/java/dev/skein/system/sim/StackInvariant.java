package dev.skein.system.sim;

import static java.util.Objects.requireNonNull;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.schedule.RequirementsCache;
import dev.skein.manager.service.state.JobRuns;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.route.LabelRoutes;
import dev.skein.model.service.Defaults;
import dev.skein.model.task.FileReference;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Dependency;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.StackRevision;
import dev.skein.proto.v1.StackService;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ClusterState;
import dev.skein.state.Commit;
import dev.skein.state.Kinds;
import dev.skein.state.ObjectChange;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/// A stack's service gets another spec only in a deployment, and only when its dependencies hold
/// with their own new specs. Every deployment ends by its timeout. Reads tasks, and never the
/// planner's marks.
final class StackInvariant {
  /// Elections and the leaders' clocks may delay the end by this much.
  private static final Duration LATE = Duration.ofSeconds(10);

  private record Key(String definition, Dependency dependency) {}

  private final Map<Key, Instant> heldUntil = new HashMap<>();

  private final Set<ServiceSpec> edits = new HashSet<>();

  /// Notes a spec that a user gives a service by a command.
  void allowEdit(ServiceSpec spec) {
    edits.add(spec);
  }

  void check(Commit commit, Instant now) {
    var state = commit.before();
    var stack = state.byName(Kinds.STACK, SimulatedStacks.NAME);
    var isDeploying = stack != null && Stacks.isDeploying(stack);
    var revision = stack == null ? StackRevision.getDefaultInstance() : Stacks.latest(stack);
    var wanted = new HashMap<String, StackService>();
    if (isDeploying) {
      var end = Times.instant(revision.getCreatedAt()).plus(Times.duration(revision.getTimeout()));
      if (now.isAfter(end.plus(LATE))) {
        throw new Violation(
            "the deployment of revision %d does not end".formatted(revision.getNumber()));
      }
      Stacks.definition(state, revision)
          .getServicesList()
          .forEach(each -> wanted.put(each.getSpec().getName(), each));
      wanted.values().stream()
          .flatMap(each -> each.getDependsOnList().stream())
          .filter(
              each -> holds(each, requireNonNull(wanted.get(each.getService())).getSpec(), state))
          .forEach(each -> heldUntil.put(new Key(revision.getDefinitionId(), each), now));
    }
    for (var change : commit.changes()) {
      if (change.of(Kinds.SERVICE) instanceof ObjectChange<Service>(_, var before, var after)
          && after != null
          && SimulatedStacks.owns(after)
          && !edits.remove(after.getSpec())
          && (before == null || !isSameButForLostRoutes(before.getSpec(), after.getSpec()))
          && (before == null || after.hasPreviousSpec() || !UpdateStates.isRollingBack(after))) {
        var name = after.getSpec().getName();
        var service = wanted.get(name);
        if (service == null) {
          throw new Violation("service %s was changed outside a deployment".formatted(name));
        }
        for (var dependency : service.getDependsOnList()) {
          var held = heldUntil.get(new Key(revision.getDefinitionId(), dependency));
          if (held == null || held.plus(CommitInvariants.RACE).isBefore(now)) {
            throw new Violation(
                "service %s was changed before %s was %s"
                    .formatted(name, dependency.getService(), dependency.getCondition()));
          }
        }
      }
    }
  }

  /// A service may have to give up its routes before its turn.
  private static boolean isSameButForLostRoutes(ServiceSpec before, ServiceSpec after) {
    return after.equals(before)
        || after.equals(LabelRoutes.without(before, before.getRoutesList()));
  }

  private static boolean holds(Dependency dependency, ServiceSpec spec, ClusterState state) {
    var service = state.serviceByName(dependency.getService());
    if (service == null || !isSame(service.getSpec().getTaskTemplate(), spec)) {
      return false;
    }
    var states =
        state.tasksOfService(service.getId()).stream()
            .filter(task -> JobRuns.isPresent(service, task))
            .filter(task -> isSame(new RequirementsCache(service).of(task).getTask(), spec))
            .map(task -> task.getStatus().getState())
            .toList();
    return switch (dependency.getCondition()) {
      case DEPENDENCY_CONDITION_COMPLETED ->
          service.getJobStatus().getWaiting() || states.contains(TaskState.TASK_STATE_COMPLETE);
      case DEPENDENCY_CONDITION_HEALTHY ->
          Collections.frequency(states, TaskState.TASK_STATE_RUNNING) >= Defaults.replicas(spec);
      default ->
          states.stream()
              .anyMatch(each -> !TaskStates.isBefore(each, TaskState.TASK_STATE_STARTING));
    };
  }

  private static boolean isSame(TaskSpec task, ServiceSpec spec) {
    return task.getContainerSpec().getArgsList().equals(SimulatedStacks.args(spec))
        && FileReference.of(task).equals(FileReference.of(spec.getTaskTemplate()));
  }
}
