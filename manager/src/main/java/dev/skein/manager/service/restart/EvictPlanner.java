package dev.skein.manager.service.restart;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.DirtyKey;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.TaskFactory;
import dev.skein.manager.plan.schedule.NodeRequirements;
import dev.skein.manager.plan.schedule.RequirementsCache;
import dev.skein.manager.service.state.JobRuns;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.service.state.SingleAttempts;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.service.state.WorkloadGroups;
import dev.skein.manager.service.successor.Successors;
import dev.skein.manager.service.successor.Successors.Order;
import dev.skein.manager.service.successor.Successors.Reason;
import dev.skein.manager.upgrade.state.Reboots;
import dev.skein.manager.vm.plan.VmDrainAction;
import dev.skein.manager.vm.state.Migrations;
import dev.skein.manager.volume.state.Replicas;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.cluster.WatchedTime;
import dev.skein.model.node.NodeStates;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.Mode;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Moves tasks off nodes where they may not stay: drained nodes, and those that their constraints
/// no longer allow. A service's disruption budget limits how many of its tasks move at a time,
/// start-first if its updates are; the others stay until those run elsewhere. After the drain's
/// deadline, or when the node's host shuts down, all remaining tasks go at once.
///
/// Data outranks constraints: a replica that is pinned to an excluded node keeps running there.
///
/// Tasks of jobs and of global services ignore the budget: jobs serve no clients, and global
/// services have no other place. A drain first gives a job's started task its stop grace period to
/// finish. It gets no signal meanwhile, because a program may exit with code 0 on the stop signal
/// without having done its work. A task that [must not be repeated][SingleAttempts] gets until the
/// deadline.
///
/// If a drain moves volumes, replicas that have some keep running until a job moves them. The
/// deadline ends their stay only when no move from the node is under way. Virtual machines stay for
/// their [VmDrainAction].
public final class EvictPlanner implements Planner {
  private static final Duration LOOK_AGAIN = Duration.ofSeconds(10);

  private final TaskFactory tasks;

  // The slots left in place by their service's budget or order, by service. They are examined again
  // when any task of the service changes. This index is derived from the state.
  private final Map<String, Set<Slot>> held = new HashMap<>();

  // The slots that wait for their volumes, their migrations or the end of their work. They are
  // examined again when a volume job, a node or the cluster changes: the node may have been a VM's
  // last target, and a reboot may have begun. This index is also derived.
  private final Set<Slot> awaiting = new TreeSet<>();

  public EvictPlanner(TaskFactory tasks) {
    this.tasks = tasks;
  }

  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    if (dirty.everything()) {
      held.clear();
    }
    var round = new Round(state, now);
    var histories = dirty.histories(state);
    for (var slot : toLookAt(state, dirty)) {
      release(slot);
      round.look(slot, histories.of(slot));
    }
    return round.plan.build();
  }

  private Set<Slot> toLookAt(ClusterState state, DirtyKeys dirty) {
    if (held.isEmpty() && awaiting.isEmpty() && dirty.services().isEmpty()) {
      return dirty.slots();
    }
    var slots = new LinkedHashSet<>(dirty.slots());
    if (dirty.volumeJobs() || dirty.cluster() || !dirty.nodes().isEmpty()) {
      slots.addAll(awaiting);
    }
    var services = new TreeSet<>(dirty.services());
    slots.forEach(slot -> services.add(slot.serviceId()));
    // A member of a workload group also waits for the tasks of the other services.
    held.keySet().stream()
        .flatMap(id -> Stream.ofNullable(state.service(id)))
        .filter(WorkloadGroups::isGrouped)
        .map(Service::getId)
        .forEach(services::add);
    for (var id : services) {
      slots.addAll(new TreeSet<>(held.getOrDefault(id, Set.of())));
    }
    // The current revision decides which planner moves tasks of earlier revisions, and changed
    // constraints apply to a global service's tasks in place.
    for (var id : dirty.services()) {
      var service = state.service(id);
      if (service == null
          || (service.getRevisionsCount() == 0 && !Mode.of(service.getSpec()).isPerNode())) {
        continue;
      }
      for (var task : state.tasksOfService(id)) {
        if (task.getSlot() == 0 || !SpecRevisions.isCurrent(service, task)) {
          slots.add(Slot.of(task));
        }
      }
    }
    return slots;
  }

  private void hold(Slot slot) {
    held.computeIfAbsent(slot.serviceId(), id -> new TreeSet<>()).add(slot);
  }

  private void release(Slot slot) {
    awaiting.remove(slot);
    var ofService = held.get(slot.serviceId());
    if (ofService != null && ofService.remove(slot) && ofService.isEmpty()) {
      held.remove(slot.serviceId());
    }
  }

  private final class Round {
    private final ClusterState state;
    private final Instant now;
    private final Plan.Builder plan = Plan.builder();
    private final Map<String, RequirementsCache> services = new HashMap<>();
    private final Successors successors;

    Round(ClusterState state, Instant now) {
      this.state = state;
      this.now = now;
      this.successors = new Successors(state, tasks, now);
    }

    void look(Slot slot, SlotHistory history) {
      var filling = history.filling();
      for (var task : filling) {
        var node = state.node(task.getNodeId());
        if (node == null
            || NodeStates.isDown(node)
            || TaskStates.isTerminal(task.getStatus().getState())) {
          continue;
        }
        var service = revisions(slot.serviceId());
        if (service == null || !service.evicts(task, node)) {
          continue;
        }
        var deadline = deadline(node, service);
        if (service.staysWithData(state, task, node)) {
          // A change of the service may release the replica from its data.
          hold(slot);
        } else if (awaitsItsVolumes(task, node, service) || migrates(task, node)) {
          awaiting.add(slot);
          plan.wake(
              new DirtyKey.OfSlot(slot), now.isBefore(deadline) ? deadline : now.plus(LOOK_AGAIN));
        } else if (task.getId().equals(filling.getLast().getId())) {
          evict(task, node, slot, service);
        } else if (isNoLongerStartFirst(task, filling.getLast(), service)
            && successors.takeBudget(Reason.MOVE, service.service(), task)) {
          plan.desire(task, TaskState.TASK_STATE_SHUTDOWN);
        } else {
          evictPredecessor(task, slot, deadline);
        }
      }
    }

    private boolean awaitsItsVolumes(Task task, Node node, RequirementsCache service) {
      return VolumeJobs.keepsReplica(state, node, task, now)
          && Replicas.traits(state, service.service()).isPinned();
    }

    private boolean migrates(Task task, Node node) {
      return NodeRequirements.isDrained(node)
          ? new VmDrainAction(state, node, task, now).stays()
          : Migrations.isMigrating(state, task);
    }

    private @Nullable RequirementsCache revisions(String serviceId) {
      var service = state.service(serviceId);
      return service == null || !ServiceStates.getsTasks(service)
          ? null
          : services.computeIfAbsent(serviceId, id -> new RequirementsCache(service));
    }

    /// Returns when the service is no longer spared. For constraints, the time counts from the last
    /// change of the node or the service.
    private Instant deadline(Node node, RequirementsCache service) {
      if (node.getStatus().getShuttingDown()) {
        return now;
      }
      if (NodeRequirements.isDrained(node)) {
        return drainStart(node).plus(Defaults.drainDeadline(node.getSpec()));
      }
      var nodeChanged = Times.instant(node.getUpdatedAt());
      var serviceChanged = Times.instant(service.service().getUpdatedAt());
      var changed = nodeChanged.isAfter(serviceChanged) ? nodeChanged : serviceChanged;
      return WatchedTime.since(state.cluster(), changed).plus(Defaults.DRAIN_DEADLINE);
    }

    private Instant drainStart(Node node) {
      var begun = node.hasDrainStartedAt() ? node.getDrainStartedAt() : node.getUpdatedAt();
      return WatchedTime.since(state.cluster(), Times.instant(begun));
    }

    /// Returns until when the task may stay to finish its work. Only a job's started task on a
    /// drained node may, and one that must not be repeated.
    private Instant mayFinishUntil(Task task, Node node, RequirementsCache service) {
      var isOnlyAttempt = SingleAttempts.isUsed(service.service(), task);
      if (!NodeRequirements.isDrained(node)) {
        return isOnlyAttempt ? deadline(node, service) : now;
      }
      if (!isOnlyAttempt
          && (!JobRuns.isJob(service.service())
              || TaskStates.isBefore(task.getStatus().getState(), TaskState.TASK_STATE_STARTING))) {
        return now;
      }
      var grace = Defaults.stopGracePeriod(service.of(task).getTask());
      var wait = isOnlyAttempt ? Defaults.drainDeadline(node.getSpec()) : grace;
      if (Reboots.isAtWork(state, node.getId())) {
        // The task must still stop, which may take another grace period, before the timeout.
        var spare = Times.duration(Reboots.of(state).getTimeout()).minus(grace).dividedBy(2);
        wait = spare.compareTo(wait) < 0 ? spare : wait;
      }
      var end = drainStart(node).plus(wait);
      var deadline = deadline(node, service);
      return end.isBefore(deadline) ? end : deadline;
    }

    /// Whether a move off the node waits for room, and the order has become stop-first meanwhile.
    /// Updates have their own planner, and rearrangements are always start-first.
    private boolean isNoLongerStartFirst(Task task, Task successor, RequirementsCache service) {
      return !Successors.evictsStartFirst(service.service())
          && successor.getNodeId().isEmpty()
          && successor.getSpecVersion() == task.getSpecVersion()
          && successor.getMovedFrom().isEmpty();
    }

    /// A task that already has a successor stops when the successor runs, or at the deadline. A
    /// global service's task stops at once, because its successor has to leave the same node.
    private void evictPredecessor(Task task, Slot slot, Instant deadline) {
      if (now.isBefore(deadline) && !slot.isOfGlobalService()) {
        hold(slot);
        plan.wake(new DirtyKey.OfSlot(slot), deadline);
      } else {
        plan.desire(task, TaskState.TASK_STATE_SHUTDOWN);
      }
    }

    private void evict(Task task, Node node, Slot slot, RequirementsCache service) {
      var finishBy = mayFinishUntil(task, node, service);
      if (now.isBefore(finishBy)) {
        awaiting.add(slot);
        plan.wake(new DirtyKey.OfSlot(slot), finishBy);
        return;
      }
      var isOnlyAttempt = SingleAttempts.isUsed(service.service(), task);
      if (isOnlyAttempt
          && node.getStatus().getShuttingDown()
          && TaskStates.isBefore(task.getStatus().getState(), TaskState.TASK_STATE_STARTING)) {
        // The node stops the task itself, and then reports whether it had started, or goes down.
        return;
      }
      if (slot.isOfGlobalService() && !isOnlyAttempt) {
        plan.desire(task, TaskState.TASK_STATE_SHUTDOWN);
        return;
      }
      var deadline = deadline(node, service);
      var overdue =
          node.getStatus().getShuttingDown() ? Reason.NODE_SHUTDOWN : Reason.EVICTION_OVERDUE;
      var reason = now.isBefore(deadline) ? Reason.EVICTED : overdue;
      if (!successors.takeBudget(reason, service.service(), task)) {
        hold(slot);
        plan.wake(new DirtyKey.OfSlot(slot), deadline);
        return;
      }
      plan.create(successors.replace(reason, service.service(), task, plan).build());
      if (successors.order(reason, service.service(), task) == Order.START_FIRST) {
        plan.wake(new DirtyKey.OfSlot(slot), deadline);
      }
    }
  }
}
