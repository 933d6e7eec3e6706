package dev.skein.system.sim;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.schedule.RequirementsCache;
import dev.skein.manager.service.state.DisruptionBudget;
import dev.skein.manager.service.state.JobRuns;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ClusterState;
import dev.skein.state.Commit;
import dev.skein.state.Kinds;
import dev.skein.state.ObjectChange;
import java.time.Instant;
import java.util.Objects;
import java.util.stream.Stream;

/// A replica that runs its service's current spec, or the one restored by a rollback, is stopped
/// only to leave its node, for a job on its volumes, or after another replica of the same revision
/// has taken over or is prepared to.
final class StopInvariant {
  private StopInvariant() {}

  static void check(Commit commit, Instant now) {
    for (var change : commit.changes()) {
      if (change.of(Kinds.TASK) instanceof ObjectChange<Task>(_, var before, var after)
          && before != null
          && after != null
          && after.getDesiredState() == TaskState.TASK_STATE_SHUTDOWN
          && isReplica(before, commit.before())
          && isReplica(before, commit.after())
          && !isHeld(before, commit.after())
          && !followsItsNamespaces(before, commit.after())
          && !changedWhileItWasPlanned(before, commit.before(), now)) {
        var service = commit.before().service(before.getServiceId());
        if (service != null
            && !JobRuns.isJob(service)
            && isWanted(before, service, commit.before())) {
          throw new Violation(
              "task %s was stopped though it ran what service %s asks for"
                  .formatted(before.getId(), service.getSpec().getName()));
        }
      }
    }
  }

  /// A sidecar stops with the task that it has joined, and that task moves if a pending sidecar
  /// can't run on its node.
  private static boolean followsItsNamespaces(Task task, ClusterState state) {
    var name = Demand.of(task, state).service().getSpec().getName();
    var node = Objects.requireNonNull(state.node(task.getNodeId()));
    return SuccessorInvariant.hasLostANamespace(task, state)
        || state.tasks().values().stream()
            .filter(PlannedStep::isPending)
            .map(pending -> Demand.current(Demand.of(pending, state).service()))
            .filter(sidecar -> sidecar.namespaceOwners().contains(name))
            .anyMatch(sidecar ->
                !PlacementOracle.satisfiesConstraints(sidecar, node)
                    || !sidecar.pinnedData().isEmpty());
  }

  private static boolean isHeld(Task task, ClusterState state) {
    return VolumeJobs.holding(state).stream()
        .anyMatch(job ->
            VolumeJobs.tasksOf(state, job).stream()
                .anyMatch(each -> each.getId().equals(task.getId())));
  }

  private static boolean isReplica(Task task, ClusterState state) {
    return DisruptionBudget.isAvailable(task, state);
  }

  private static boolean isWanted(Task task, Service service, ClusterState state) {
    var revisions = new RequirementsCache(service);
    return isAsAskedFor(task, revisions, state) && !isMoved(task, state);
  }

  private static boolean isAsAskedFor(Task task, RequirementsCache service, ClusterState state) {
    var node = state.node(task.getNodeId());
    return node != null && service.isUpToDate(task, node) && !service.evicts(task, node);
  }

  private static boolean isMoved(Task task, ClusterState state) {
    for (var other : Slot.of(task).tasks(state)) {
      if (!other.getId().equals(task.getId())
          && other.getSpecVersion() == task.getSpecVersion()
          && (isReplica(other, state) || MoveInvariant.isPreparedToTakeOver(other, task, state))) {
        return true;
      }
    }
    return false;
  }

  private static boolean changedWhileItWasPlanned(Task task, ClusterState state, Instant now) {
    var service = state.service(task.getServiceId());
    var node = state.node(task.getNodeId());
    return service == null
        || node == null
        || isLate(Times.instant(service.getUpdatedAt()), now)
        // The slot's other task may have been chosen as the survivor just before its node went
        // down.
        || Slot.of(task).tasks(state).stream()
            .filter(TaskStates::hasReturned)
            .flatMap(other -> Stream.ofNullable(state.node(other.getNodeId())))
            .anyMatch(its -> isLate(Times.instant(its.getUpdatedAt()), now))
        || isLate(Times.instant(node.getUpdatedAt()), now)
        || isLate(Times.instant(task.getRunningSince()), now);
  }

  private static boolean isLate(Instant changed, Instant now) {
    return changed.plus(CommitInvariants.RACE).isAfter(now);
  }
}
