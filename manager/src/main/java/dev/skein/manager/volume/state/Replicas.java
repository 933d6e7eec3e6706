package dev.skein.manager.volume.state;

import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.model.replica.ReplicaTraits;
import dev.skein.model.replica.ReplicaTraits.Observed;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.DataMount;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// Finds the [ReplicaTraits] of replicas in the cluster state, which adds their volume claims,
/// revisions and fellow writers to what the spec says. Pure.
public final class Replicas {
  private Replicas() {}

  /// The traits of a replica of the current revision, while all replicas run.
  public static ReplicaTraits traits(ClusterState state, Service service) {
    return traits(state, service, service.getSpec().getTaskTemplate(), _ -> true);
  }

  /// The traits of one task's replica, by both the task's revision and the current one.
  public static ReplicaTraits traits(ClusterState state, Service service, Task task) {
    Predicate<DataMount> isShared = mount -> hasOtherWriter(state, service, task, mount);
    var own = traits(state, service, revision(service, task), isShared);
    return SpecRevisions.isCurrent(service, task)
        ? own
        : own.and(traits(state, service, service.getSpec().getTaskTemplate(), isShared));
  }

  private static ReplicaTraits traits(
      ClusterState state, Service service, TaskSpec revision, Predicate<DataMount> isShared) {
    // A named volume pins its replica anyway, which saves the search for claims.
    var hasClaim =
        service.getSharesList().containsAll(VolumeLocator.volumesOf(revision))
            && !VolumeLocator.of(state, service, revision).isEmpty();
    var observed = new Observed(hasClaim, isShared, service.getSharesList());
    return ReplicaTraits.of(service.getSpec(), revision, observed);
  }

  private static boolean hasOtherWriter(
      ClusterState state, Service service, Task task, DataMount mount) {
    var isOnNode = mount.storage() == DataMount.Storage.NODE_VOLUME;
    return state.tasksOfService(service.getId()).stream()
        .filter(TaskStates::isRunning)
        .filter(other -> TaskStates.wantsToRun(other) || TaskStates.standsBy(other))
        .filter(other -> !Slot.of(other).equals(Slot.of(task)))
        .filter(other -> !isOnNode || other.getNodeId().equals(task.getNodeId()))
        .anyMatch(other ->
            DataMount.written(revision(service, other)).stream().anyMatch(mount::isSameAs));
  }

  private static TaskSpec revision(Service service, Task task) {
    return SpecRevisions.template(service, task.getSpecVersion());
  }

  /// Whether a successor may start only once the task is known to have stopped.
  public static boolean mustStopFirst(ClusterState state, Service service, Task task) {
    return traits(state, service, task).mustStopFirst()
        || AnonymousWriters.mustStopFirst(state, service, task);
  }

  /// Returns a task of the slot that was asked to stop, but may still write to data that no second
  /// task may write to; null if there is none. A task on a node that is down counts as stopped.
  public static @Nullable Task stoppingSoleWriter(
      ClusterState state, Service service, SlotHistory history) {
    for (var task : history.tasks()) {
      if (!TaskStates.wantsToRun(task)
          && SlotHistory.mayStillRun(task, state)
          && !TaskStates.isBefore(task.getStatus().getState(), TaskState.TASK_STATE_STARTING)
          && mustStopFirst(state, service, task)) {
        return task;
      }
    }
    return null;
  }
}
