package dev.skein.manager.service.restart;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.TaskFactory;
import dev.skein.manager.plan.schedule.NamespaceAffinity;
import dev.skein.manager.plan.schedule.TrialPlacement;
import dev.skein.manager.service.state.HeldCapacity;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.service.successor.Successors;
import dev.skein.manager.service.successor.Successors.Reason;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.state.Replicas;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.SharedNamespaces;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;

/// Keeps the tasks that share namespaces together. Replaces a joining task whose owner has gone,
/// and an owner whose node no longer suits a joining task. Neither counts as a restart.
public final class SharedNamespacePlanner implements Planner {
  private final TaskFactory tasks;

  // The ids of the joining tasks that are to run. This index is derived from the state.
  private final Set<String> joiners = new TreeSet<>();

  public SharedNamespacePlanner(TaskFactory tasks) {
    this.tasks = tasks;
  }

  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    dirty.tasks().stream().filter(id -> !ownerNames(state, id).isEmpty()).forEach(joiners::add);
    joiners.removeIf(id -> ownerNames(state, id).isEmpty());
    var leaving = new TreeSet<String>();
    for (var id : joiners) {
      var task = Objects.requireNonNull(state.task(id));
      if (hasLostAnOwner(state, task)) {
        leaving.add(id);
      } else if (task.getStatus().getState() == TaskState.TASK_STATE_PENDING) {
        ownerNames(state, id).forEach(name -> misplaced(state, task, name, leaving));
      }
    }
    var plan = Plan.builder();
    var successors = new Successors(state, tasks, now);
    for (var id : leaving) {
      var task = Objects.requireNonNull(state.task(id));
      var service = Objects.requireNonNull(state.service(task.getServiceId()));
      plan.desire(task, TaskState.TASK_STATE_SHUTDOWN);
      if (SlotHistory.of(state, Slot.of(task)).filling().size() == 1) {
        var successor = successors.create(Reason.SHARED_NAMESPACE, service, task);
        plan.create(HeldCapacity.hold(successor, nextNodeOfOwner(state, task)).build());
      }
    }
    return plan.build();
  }

  private static String nextNodeOfOwner(ClusterState state, Task task) {
    return SharedNamespaces.owners(task.getNamespaceOwners()).stream()
        .map(state::task)
        .filter(Objects::nonNull)
        .map(owner -> NamespaceAffinity.nextNodeOf(state, owner))
        .findFirst()
        .orElse("");
  }

  /// Returns the names of the task's owners, or none if the task is not to run.
  private static List<String> ownerNames(ClusterState state, String taskId) {
    var task = state.task(taskId);
    var service = task == null ? null : state.service(task.getServiceId());
    if (task == null
        || service == null
        || !ServiceStates.getsTasks(service)
        || !TaskStates.isLive(task)) {
      return List.of();
    }
    var container = SpecRevisions.template(service, task.getSpecVersion()).getContainerSpec();
    return container.hasNamespaceOwners()
        ? SharedNamespaces.owners(container.getNamespaceOwners())
        : List.of();
  }

  /// A task that joined the network serves its owner's last connections, and its node stops it just
  /// before the owner. Any other joining task has connections of its own to drain.
  private static boolean hasLostAnOwner(ClusterState state, Task task) {
    for (var id : SharedNamespaces.owners(task.getNamespaceOwners())) {
      var owner = state.task(id);
      if (owner == null
          || TaskStates.isTerminal(owner.getStatus().getState())
          || (!TaskStates.wantsToRun(owner) && task.getNamespaceOwners().getNetwork().isEmpty())) {
        return true;
      }
    }
    return false;
  }

  /// Adds the owner's task if the joining task's constraints or volumes need another node that has
  /// room for both. Only a task that is older than the waiting task moves, so that it moves only
  /// once.
  private static void misplaced(ClusterState state, Task joiner, String name, Set<String> leaving) {
    var service = Objects.requireNonNull(state.service(joiner.getServiceId()));
    var owner = Stacks.sibling(state, service.getSpec(), name);
    if (owner == null || !Defaults.isReplicated(owner.getSpec())) {
      return;
    }
    var suitable = NamespaceAffinity.suitable(state, service, joiner.getSlot());
    var board = new TrialPlacement(state);
    for (var task : state.tasksOfSlot(owner.getId(), joiner.getSlot())) {
      if (TaskStates.isLive(task)
          && !SlotHistory.wasNeverAssigned(task)
          && Times.compare(task.getCreatedAt(), joiner.getCreatedAt()) < 0
          && suitable.stream().noneMatch(node -> node.getId().equals(task.getNodeId()))
          && !Replicas.traits(state, owner, task).hasDataOnNode()
          && suitable.stream()
              .anyMatch(node -> board.refusalOf(node, List.of(task, joiner)) == null)) {
        leaving.add(task.getId());
      }
    }
  }
}
