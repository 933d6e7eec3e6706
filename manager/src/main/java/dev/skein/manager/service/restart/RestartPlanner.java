package dev.skein.manager.service.restart;

import dev.skein.common.time.Times;
import dev.skein.manager.migration.state.OldDefaults;
import dev.skein.manager.plan.DirtyKey;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.RecordedWait;
import dev.skein.manager.plan.TaskFactory;
import dev.skein.manager.plan.schedule.RequirementsCache;
import dev.skein.manager.route.state.RouteReadiness;
import dev.skein.manager.service.state.JobRuns;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.service.state.SingleAttempts;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistories;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.manager.service.successor.Successors;
import dev.skein.manager.service.successor.Successors.Reason;
import dev.skein.manager.singleton.state.LeaseHolders;
import dev.skein.manager.singleton.state.ShareWriters;
import dev.skein.manager.volume.state.AnonymousWriters;
import dev.skein.manager.volume.state.Replicas;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.model.cluster.WatchedTime;
import dev.skein.model.service.Defaults;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Keeps each filled slot running. It replaces ended tasks by their restart policy and lost ones at
/// once, starts a replacement when its time has come, and ends the older of two tasks once the
/// newer one runs. In a stop-first move, it ends the older task once the newer one is prepared.
public final class RestartPlanner implements Planner {
  /// How long a replacement waits, beyond the stop grace period, for its predecessor to stop. A
  /// worker that can't kill a task must not keep the slot empty forever. SwarmKit's value. The
  /// replacement of a sole writer instead waits until that has stopped; see also [ShareWriters].
  public static final Duration PREDECESSOR_WAIT_MAX = Duration.ofMinutes(1);

  /// How long a node that is down may take to return with a job's result: enough for a reboot.
  private static final Duration RESULT_WAIT = Duration.ofMinutes(5);

  private final TaskFactory tasks;
  // The slots that wait for a sole writer to stop, a lease or the disruption budget. These depend
  // on other slots, so every round examines them. This index is derived from the state.
  private final Set<Slot> waiting = new TreeSet<>();

  public RestartPlanner(TaskFactory tasks) {
    this.tasks = tasks;
  }

  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    var round = new Round(state, dirty.histories(state), now);
    var slots = toLookAt(state, dirty);
    var waited = waiting.stream().filter(slot -> !slots.contains(slot)).toList();
    waiting.clear();
    slots.forEach(round::lookAtPlace);
    waited.forEach(round::lookAtPlace);
    return round.plan.build();
  }

  /// Returns until when a lost task that [must not be repeated][SingleAttempts] is awaited.
  public static Instant awaitedUntil(Task lost, ClusterState state, Instant now) {
    var node = state.node(lost.getNodeId());
    if (node == null || TaskStates.isTerminal(lost.getStatus().getState())) {
      return now;
    }
    var down = WatchedTime.since(state.cluster(), Times.instant(node.getStatus().getSince()));
    return new RecordedWait(down, RESULT_WAIT).end(now);
  }

  /// The changed slots, and those with an ended or delayed task of a changed service: its restart
  /// policy may be new.
  private static Set<Slot> toLookAt(ClusterState state, DirtyKeys dirty) {
    if (dirty.services().isEmpty() || dirty.everything()) {
      return dirty.slots();
    }
    var slots = new LinkedHashSet<>(dirty.slots());
    for (var id : dirty.services()) {
      for (var task : state.tasksOfService(id)) {
        var ended =
            TaskStates.wantsToRun(task) && TaskStates.isTerminal(task.getStatus().getState());
        if (ended || task.getDesiredState() == TaskState.TASK_STATE_READY) {
          slots.add(Slot.of(task));
        }
      }
    }
    return slots;
  }

  private final class Round {
    private final ClusterState state;
    private final SlotHistories histories;
    private final Instant now;
    private final Plan.Builder plan = Plan.builder();
    private final Map<String, RequirementsCache> services = new HashMap<>();
    private final Successors successors;
    private final ShareWriters shareWriters;
    private final Set<Slot> jobPlaces = new HashSet<>();

    Round(ClusterState state, SlotHistories histories, Instant now) {
      this.state = state;
      this.histories = histories;
      this.now = now;
      this.successors = new Successors(state, tasks, now);
      this.shareWriters = new ShareWriters(state);
    }

    /// Examines all iterations of a job in the slot's place: a task that stopped in one iteration
    /// may let the next iteration's task start.
    void lookAtPlace(Slot slot) {
      var service = revisions(slot.serviceId());
      if (service == null) {
        return;
      }
      if (!JobRuns.isJob(service.service())) {
        look(slot, service);
      } else if (jobPlaces.add(slot.place())) {
        var slots = new TreeSet<Slot>();
        for (var task : slot.tasks(state)) {
          slots.add(Slot.of(task));
        }
        slots.forEach(each -> look(each, service));
      }
    }

    private void look(Slot slot, RequirementsCache service) {
      var history = histories.of(slot);
      var filling = history.filling();
      if (!filling.isEmpty() && endUnsafeOverlap(filling.getLast(), slot, service.service())) {
        return;
      }
      for (var task : filling) {
        if (task.getId().equals(filling.getLast().getId())) {
          lookAtLast(task, slot, history, service);
        } else {
          lookAtPredecessor(task, filling.getLast(), service);
        }
      }
    }

    /// Stops a successor whose predecessor has turned out to have data, so that the replacement is
    /// repeated with that knowledge.
    ///
    /// @return whether the task has changed
    private boolean endUnsafeOverlap(Task task, Slot slot, Service service) {
      var writer = task.getOverlapsTaskId().isEmpty() ? null : state.task(task.getOverlapsTaskId());
      if (writer == null) {
        return false;
      }
      if (AnonymousWriters.isUnsafeOverlap(state, service, writer, task)) {
        if (TaskStates.isLive(writer)) {
          plan.desire(task, TaskState.TASK_STATE_SHUTDOWN);
        } else {
          plan.create(successors.replace(Reason.FIRST_WRITE, service, task, plan).build());
        }
        return true;
      }
      if (SlotHistory.mayStillRun(writer, state)) {
        waiting.add(slot);
      } else if (writer.getStatus().getWrittenVolumesCount() > 0
          || !TaskStates.isTerminal(writer.getStatus().getState())) {
        // The overlap is over, and no later change may make it look unsafe.
        plan.update(task.toBuilder().clearOverlapsTaskId().build());
        return true;
      }
      return false;
    }

    private @Nullable RequirementsCache revisions(String serviceId) {
      var known = services.get(serviceId);
      if (known == null) {
        var service = state.service(serviceId);
        if (service == null || !ServiceStates.getsTasks(service)) {
          return null;
        }
        known = new RequirementsCache(service);
        services.put(serviceId, known);
      }
      return known;
    }

    /// Ends a task that is being replaced start-first, once its successor is ready or the task has
    /// ended or is lost. If the service went back to what this task runs, the update planner stops
    /// the successor instead.
    private void lookAtPredecessor(Task task, Task successor, RequirementsCache service) {
      if (service.staysFor(task, successor, state)) {
        return;
      }
      var replaced =
          TaskStates.isRunning(successor)
              && !TaskStates.hasReturned(task)
              && !awaitsReadiness(task, successor, service.service());
      if (replaced || TaskStates.isTerminal(task.getStatus().getState())) {
        plan.desire(task, TaskState.TASK_STATE_SHUTDOWN);
      } else if (SlotHistory.isLost(task, state)) {
        LostTaskPlanner.giveUp(task, successor, plan);
      } else if ((awaitsStopOf(successor, task) || successor.getSingleton())
          && successor.getStatus().getState() == TaskState.TASK_STATE_READY
          && !SlotHistory.isLost(successor, state)) {
        stopForMove(task, service);
      }
    }

    /// Whether an update's running successor has yet to answer on its routes' ports.
    private boolean awaitsReadiness(Task task, Task successor, Service service) {
      if (successor.getSpecVersion() == task.getSpecVersion()
          || UpdateStates.isRestored(state, service)) {
        return false;
      }
      var readiness = new RouteReadiness(state, service, now);
      var due = readiness.probeDue(successor);
      if (due != null) {
        plan.wake(new DirtyKey.OfSlot(Slot.of(task)), due);
      } else if (readiness.failure(successor) == null) {
        return false;
      }
      // The service's routes may change.
      waiting.add(Slot.of(task));
      return true;
    }

    /// Whether the successor belongs to a stop-first move of the task.
    private static boolean awaitsStopOf(Task successor, Task task) {
      return successor.getDesiredState() == TaskState.TASK_STATE_READY
          && successor.getMovedFrom().equals(task.getId());
    }

    private void stopForMove(Task task, RequirementsCache service) {
      if (successors.takeBudget(Reason.MOVE, service.service(), task)) {
        plan.desire(task, TaskState.TASK_STATE_SHUTDOWN);
      } else {
        waiting.add(Slot.of(task));
      }
    }

    private void lookAtLast(Task task, Slot slot, SlotHistory history, RequirementsCache service) {
      var status = task.getStatus().getState();
      // An ended task is over even if its node is lost: a job's completed task must not run again.
      if (TaskStates.isTerminal(status) && status != TaskState.TASK_STATE_ORPHANED) {
        replaceEnded(task, slot, service);
      } else if (status == TaskState.TASK_STATE_ORPHANED || SlotHistory.isLost(task, state)) {
        replaceLost(task, slot, service);
      } else if (task.getDesiredState() == TaskState.TASK_STATE_READY) {
        start(task, slot, history, service);
      }
    }

    /// Replaces tasks of a lost node without delay. A global service keeps its task for the node's
    /// return, until the node is removed or the task is orphaned.
    private void replaceLost(Task task, Slot slot, RequirementsCache service) {
      if (SingleAttempts.isUsed(service.service(), task)) {
        awaitResult(task, slot, service);
        return;
      }
      if (slot.isOfGlobalService()) {
        if (state.node(task.getNodeId()) == null
            || task.getStatus().getState() == TaskState.TASK_STATE_ORPHANED) {
          plan.desire(task, TaskState.TASK_STATE_SHUTDOWN);
        }
        return;
      }
      var successor = successors.create(Reason.LOST, service.service(), task).build();
      LostTaskPlanner.giveUp(task, successor, plan);
      plan.create(successor);
    }

    /// Waits for the node of a task that must not be repeated, and then fails the slot.
    private void awaitResult(Task task, Slot slot, RequirementsCache service) {
      var due = awaitedUntil(task, state, now);
      if (now.isBefore(due)) {
        plan.wake(new DirtyKey.OfSlot(slot), due);
      } else {
        plan.create(successors.replace(Reason.LOST, service.service(), task, plan).build());
      }
    }

    private void replaceEnded(Task task, Slot slot, RequirementsCache service) {
      var policy = service.restartPolicyOf(task);
      switch (RestartDecision.of(task, policy)) {
        case RestartDecision.Stay() -> {}
        case RestartDecision.Replace(var delay, var restarts, var streak) -> {
          // A task that failed while it waited still serves its delay, or it would be replaced as
          // fast as its node refuses it.
          if (waits(task, slot, service)) {
            return;
          }
          var replacement =
              successors
                  .replace(Reason.ENDED, service.service(), task, plan)
                  .setRestarts(restarts)
                  .setRestartStreak(streak);
          if (task.getStatus().getState() != TaskState.TASK_STATE_SHUTDOWN
              && OldDefaults.isFromFirstRelease(state.cluster(), service.service())) {
            replacement.setRestartWindowStart(RestartDecision.windowStart(task, policy));
          }
          if (!delay.isZero()) {
            replacement
                .setDesiredState(TaskState.TASK_STATE_READY)
                .setStartAfter(Times.timestamp(now.plus(delay)));
          }
          plan.create(replacement.build());
        }
      }
    }

    /// Starts a waiting task when its delay is over and its predecessors have stopped.
    private void start(Task task, Slot slot, SlotHistory history, RequirementsCache service) {
      if (waits(task, slot, service)
          || history.filling().stream().anyMatch(other -> awaitsStopOf(task, other))) {
        return;
      }
      if ((task.getSingleton() && !LeaseHolders.holds(state, task))
          || (TaskStates.isPlaced(task) && shareWriters.findBlocker(task) != null)) {
        waiting.add(slot);
        return;
      }
      // A declared singleton's lease comes only after all others have stopped or are fenced.
      if (history.hasOneStoppingBeside(task, state)
          && !LeaseHolders.isDeclared(service.service(), task)) {
        if (Replicas.stoppingSoleWriter(state, service.service(), history) != null) {
          waiting.add(slot);
          return;
        }
        var patience =
            Defaults.stopGracePeriod(service.of(task).getTask()).plus(PREDECESSOR_WAIT_MAX);
        var since = WatchedTime.since(state.cluster(), Times.instant(task.getCreatedAt()));
        var waitUntil = new RecordedWait(since, patience).end(now);
        if (now.isBefore(waitUntil)) {
          plan.wake(new DirtyKey.OfSlot(slot), waitUntil);
          return;
        }
      }
      if (lacksWrittenVolume(task, history, service.service())) {
        plan.create(
            successors.replace(Reason.NODE_CANNOT_START, service.service(), task, plan).build());
      } else {
        plan.desire(task, TaskState.TASK_STATE_RUNNING);
      }
    }

    /// Whether the task was placed before its predecessor turned out to have data on another node.
    private boolean lacksWrittenVolume(Task task, SlotHistory history, Service service) {
      var revision = SpecRevisions.template(service, task.getSpecVersion());
      var hasMounts = revision.getContainerSpec().getMountsCount() > 0;
      if (task.getNodeId().isEmpty()
          || history.tasks().stream()
              .filter(old -> !old.getNodeId().equals(task.getNodeId()))
              .noneMatch(old -> hasMounts || old.getStatus().getWrittenVolumesCount() > 0)) {
        return false;
      }
      var home = VolumeLocator.of(state, service, revision).get(task.getSlot());
      return home != null && !home.node().getId().equals(task.getNodeId());
    }

    /// Whether the task's restart delay still lasts. A policy with a shorter delay shortens it.
    private boolean waits(Task task, Slot slot, RequirementsCache service) {
      if (!task.hasStartAfter()) {
        return false;
      }
      var createdAt = Times.instant(task.getCreatedAt());
      var delay = Duration.between(createdAt, Times.instant(task.getStartAfter()));
      var startAt = new RecordedWait(createdAt, delay).end(now);
      if (!now.isBefore(startAt)) {
        return false;
      }
      var asked = RestartDecision.delay(service.restartPolicyOf(task), task.getRestartStreak() - 1);
      if (asked.compareTo(delay) < 0) {
        plan.update(task.toBuilder().setStartAfter(Times.timestamp(createdAt.plus(asked))).build());
      } else {
        plan.wake(new DirtyKey.OfSlot(slot), startAt);
      }
      return true;
    }
  }
}
