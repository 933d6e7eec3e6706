package dev.skein.manager.service.update;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.RecordedWait;
import dev.skein.manager.plan.schedule.RequirementsCache;
import dev.skein.manager.plan.schedule.SuccessorTrial;
import dev.skein.manager.route.state.RouteReadiness;
import dev.skein.manager.service.state.DisruptionBudget;
import dev.skein.manager.service.state.HeldCapacity;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.manager.service.state.WorkloadGroups;
import dev.skein.manager.volume.state.Replicas;
import dev.skein.model.cluster.WatchedTime;
import dev.skein.model.node.NodeConditions;
import dev.skein.model.replica.ReplicaTraits.MoveKind;
import dev.skein.model.service.Defaults;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.RestartCondition;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskCode;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.UpdateState;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// An update's progress, derived from the tasks alone: slots still to replace, replacements under
/// way, and failures. Lives for one planning call.
final class RolloutProgress {
  private final ClusterState state;
  private final RequirementsCache service;
  private final Instant now;
  private final List<SlotHistory> outOfDate = new ArrayList<>();
  private final List<Task> needless = new ArrayList<>();
  private final List<Task> replacements = new ArrayList<>();
  private final List<Task> ended = new ArrayList<>();
  // The slots in which this revision ran until its node was drained, shut down or lost.
  private final Set<Slot> interrupted = new HashSet<>();
  // The ids of the replacements for which no node has a place. They hold up no other slot.
  private final Set<String> placeless = new HashSet<>();
  private final SuccessorTrial trial;
  private final boolean stopFirst;
  // A rollback may be the way out of an outage, so it waits neither for ports nor for its first
  // batch.
  private final boolean isRestored;
  private boolean hasRun;
  private boolean dependsOnCapacity;
  private int slotCount;
  // The earliest time at which the answers below change by themselves.
  private @Nullable Instant changesAt;

  /// @param stopFirst whether old tasks must stop before their replacements start
  RolloutProgress(
      ClusterState state,
      RequirementsCache service,
      SuccessorTrial trial,
      boolean stopFirst,
      Instant now) {
    this.stopFirst = stopFirst;
    this.state = state;
    this.service = service;
    this.now = now;
    this.trial = trial;
    this.isRestored = UpdateStates.isRestored(state, service.service());
    var slots = new TreeMap<Slot, List<Task>>();
    for (var task : state.tasksOfService(service.service().getId())) {
      slots.computeIfAbsent(Slot.of(task), slot -> new ArrayList<>(2)).add(task);
    }
    slots.values().forEach(tasks -> add(SlotHistory.of(tasks)));
    outOfDate.sort(
        Comparator.comparing(
            history -> history.filling().getLast(),
            Comparator.comparing(TaskStates::isRunning)
                .thenComparing(Task::getSpecVersion, Comparator.reverseOrder())));
  }

  private void add(SlotHistory history) {
    for (var task : history.tasks()) {
      if (isOfThisRevision(task) && TaskStates.isTerminal(task.getStatus().getState())) {
        ended.add(task);
      }
      if (isOfThisRevision(task) && task.hasRunningSince()) {
        hasRun = true;
        if (task.getStatus().getState() == TaskState.TASK_STATE_SHUTDOWN
            || SlotHistory.isLost(task, state)) {
          interrupted.add(Slot.of(task));
        }
      }
    }
    var filling = history.filling();
    if (filling.isEmpty()) {
      return;
    }
    slotCount++;
    var last = filling.getLast();
    var stays = oneThatStays(filling);
    if (stays != null) {
      filling.stream().filter(task -> !task.equals(stays)).forEach(needless::add);
    } else if (isOfThisRevision(last)) {
      if (stopFirst && waitsBesideAnOldTask(filling)) {
        // The order has changed since this replacement began, so it begins again.
        outOfDate.add(history);
      } else {
        replacements.add(last);
        if (filling.size() == 1 && hasNoPlace(last, history)) {
          placeless.add(last.getId());
        }
      }
    } else if (!service.isUpToDate(last, state.node(last.getNodeId()))
        // A global service's task on a lost node is updated when the node returns.
        && !SlotHistory.isLost(last, state)) {
      outOfDate.add(history);
    }
  }

  private boolean hasNoPlace(Task task, SlotHistory history) {
    if (task.getWasPending()) {
      return true;
    }
    if (!SlotHistory.wasNeverAssigned(task)
        || HeldCapacity.isHeldFor(task)
        || history.hasOneStoppingBeside(task, state)) {
      return false;
    }
    dependsOnCapacity = true;
    var again =
        new SuccessorTrial.Successor(
            service.service(), Slot.of(task), task.getSpecVersion(), history.tasks());
    return trial.find(again) instanceof SuccessorTrial.NoPlace;
  }

  /// Whether the answers here may change when other services take or free capacity.
  boolean dependsOnCapacity() {
    return dependsOnCapacity;
  }

  /// Whether the task would be pending without the update too. Then the other slots show whether
  /// the revision works.
  private boolean isExcused(Task task) {
    return hasRun
        && placeless.contains(task.getId())
        && (task.getWasPending() || interrupted.contains(Slot.of(task)));
  }

  private boolean waitsBesideAnOldTask(List<Task> filling) {
    return TaskStates.isBefore(
            filling.getLast().getStatus().getState(), TaskState.TASK_STATE_RUNNING)
        && filling.stream()
            .anyMatch(task ->
                TaskStates.isRunning(task)
                    && !service.isUpToDate(task, state.node(task.getNodeId())));
  }

  /// Returns the task that was to be replaced, but runs the spec that the service has gone back to.
  private @Nullable Task oneThatStays(List<Task> filling) {
    for (var task : filling.reversed()) {
      if (service.staysFor(task, filling.getLast(), state)) {
        return task;
      }
    }
    return null;
  }

  private boolean isOfThisRevision(Task task) {
    return task.getSpecVersion() == service.service().getSpecVersion();
  }

  /// Returns the tasks to stop, because another task in their slot runs the wanted spec.
  List<Task> needless() {
    return needless;
  }

  /// Slots to replace: first those that do not run, then those of an update that has not finished,
  /// which may run only between two crashes.
  List<SlotHistory> outOfDate() {
    return outOfDate;
  }

  @Nullable Instant changesAt() {
    return changesAt;
  }

  /// Replacements that occupy one of the update's places: not ready yet, or not yet for the
  /// update's delay.
  int underWay(Rollout rollout) {
    var count = 0;
    for (var task : replacements) {
      if (!placeless.contains(task.getId()) && !isThrough(task, rollout, rollout.delay())) {
        count++;
      }
    }
    return count;
  }

  /// Returns how many healthy replicas may be replaced before the first batch has survived its
  /// monitor period. A replacement that has failed, or can't show whether the revision works,
  /// leaves its place in that batch to another.
  ///
  /// @param failed as [#failed] returns them
  /// @param since when the update began or was resumed
  long mayRisk(Rollout rollout, List<Task> failed, Instant since) {
    if (isRestored
        || service.service().getPromotedVersion() == service.service().getSpecVersion()) {
      return Long.MAX_VALUE;
    }
    var failedSlots = failed.stream().map(Slot::of).collect(Collectors.toSet());
    var survived = 0;
    var watched = 0;
    for (var task : replacements) {
      if (failedSlots.contains(Slot.of(task))
          || placeless.contains(task.getId())
          || showsNothing(task)) {
        continue;
      }
      if (!isReady(task)) {
        watched += isOverdue(rollout, begun(task, since)) ? 0 : 1;
      } else if (hasRunFor(task, rollout.monitor())) {
        survived++;
      } else {
        watched++;
      }
    }
    var batch = firstBatch(rollout);
    return survived >= batch ? Long.MAX_VALUE : batch - survived - watched;
  }

  /// A cluster risks no more members than it can spare, whatever the parallelism.
  private long firstBatch(Rollout rollout) {
    return WorkloadGroups.isClustered(service.service())
        ? Math.clamp(
            DisruptionBudget.of(state, service.service()).limit(), 1, rollout.parallelism())
        : rollout.parallelism();
  }

  /// The number of slots already replaced.
  int replaced() {
    return replacements.size();
  }

  int slotCount() {
    return slotCount;
  }

  /// Returns when a task was created, began to run or ended. Probe results don't count.
  private static Instant lastStep(Task task) {
    if (TaskStates.isTerminal(task.getStatus().getState())) {
      return Times.instant(task.getUpdatedAt());
    }
    return Times.instant(task.hasRunningSince() ? task.getRunningSince() : task.getCreatedAt());
  }

  /// Returns when the service, or another of its workload group, last made progress.
  Instant changedAt() {
    var members = WorkloadGroups.members(state, service.service());
    var steps =
        members.stream()
            .flatMap(member -> state.tasksOfService(member.getId()).stream())
            // Restarts of failing tasks, old or new, are no progress.
            .filter(task -> task.getRestarts() == 0)
            .map(RolloutProgress::lastStep);
    var completions =
        members.stream().map(member -> Times.instant(member.getUpdateStatus().getCompletedAt()));
    return Stream.concat(steps, completions).max(Comparator.naturalOrder()).orElse(Instant.EPOCH);
  }

  /// Whether every slot was replaced, and each replacement watched for the monitor time.
  boolean isComplete(Rollout rollout) {
    return outOfDate.isEmpty() && isWatched(rollout);
  }

  /// Whether all canaries are in place, and each was watched for the monitor time.
  boolean isHolding(Rollout rollout) {
    return rollout.hasCanaries() && replacements.size() >= rollout.canaries() && isWatched(rollout);
  }

  private boolean isWatched(Rollout rollout) {
    return replacements.stream().allMatch(task -> isThrough(task, rollout, rollout.monitor()));
  }

  private boolean isThrough(Task task, Rollout rollout, Duration afterRunning) {
    // A replacement that ended for good, or was itself replaced, has had its try. It may count as
    // failed, but holds nothing up: otherwise tasks that keep failing in turn would never let the
    // update end.
    if (showsNothing(task) || task.getRestarts() > 0) {
      return true;
    }
    return isReady(task)
        ? hasRunFor(task, afterRunning)
        : isOverdue(rollout, Times.instant(task.getCreatedAt()));
  }

  /// Whether waiting for the task would tell nothing more about the revision.
  private boolean showsNothing(Task task) {
    return SlotHistory.isLost(task, state)
        || TaskStates.isTerminal(task.getStatus().getState())
        || isExcused(task)
        || Slot.of(task).isNowhere();
  }

  private boolean hasRunFor(Task task, Duration time) {
    return isPast(new RecordedWait(readySince(task), time).end(now));
  }

  private Instant readySince(Task task) {
    return checksPorts() ? readiness().readySince(task) : Times.instant(task.getRunningSince());
  }

  private boolean isReady(Task task) {
    if (!TaskStates.isRunning(task) || unready(task) != null) {
      return false;
    }
    var due = checksPorts() ? readiness().probeDue(task) : null;
    return due == null || isPast(due);
  }

  /// Returns the readiness check that a task of this revision fails, or null.
  RouteReadiness.@Nullable Failure unready(Task task) {
    return checksPorts() ? readiness().failure(task) : null;
  }

  /// Canaries that wait for their promotion have passed the check.
  private boolean checksPorts() {
    return !isRestored
        && service.service().getUpdateStatus().getState() != UpdateState.UPDATE_STATE_CANARY;
  }

  private RouteReadiness readiness() {
    return new RouteReadiness(state, service.service(), now);
  }

  /// The tasks that failed since the update began or was resumed: at most one per slot, the latest
  /// last.
  List<Task> failed(Rollout rollout, Instant since) {
    var failed = new ArrayList<Task>();
    var slots = new HashSet<Slot>();
    for (var task : ended) {
      if (endedEarly(task, rollout, since) && slots.add(Slot.of(task))) {
        failed.add(task);
      }
    }
    for (var task : replacements) {
      if (isStuck(task, rollout, since) && slots.add(Slot.of(task))) {
        failed.add(task);
      }
    }
    failed.sort(Comparator.comparing(task -> Times.instant(task.getUpdatedAt())));
    return failed;
  }

  private boolean isRetriedElsewhere(Task task) {
    var policy = service.of(task).getTask().getRestartPolicy();
    return Replicas.traits(state, service.service(), task).mayMove(MoveKind.EVACUATION)
        && Defaults.restartCondition(policy) != RestartCondition.RESTART_CONDITION_NONE;
  }

  private boolean endedEarly(Task task, Rollout rollout, Instant since) {
    if (!TaskStates.hasFailed(task) && !ServiceStates.isMissed(service.service(), task)) {
      return false;
    }
    var node = state.node(task.getNodeId());
    var isNodesFault =
        task.getStatus().getErrCode() == TaskCode.TASK_CODE_BAD_DISK
            || (node != null && NodeConditions.failsStarts(node));
    // The first restart may be placed before the node has reported its condition.
    if (isNodesFault && task.getRestartStreak() <= 1 && isRetriedElsewhere(task)) {
      // The slot's next task shows whether the revision works.
      return false;
    }
    var endedAt = Times.instant(task.getUpdatedAt());
    if (endedAt.isBefore(since)) {
      return false;
    }
    // Canaries are watched until they are promoted.
    return !task.hasRunningSince()
        || unready(task) != null
        || rollout.hasCanaries()
        || !endedAt.isAfter(readySince(task).plus(rollout.monitor()));
  }

  /// Whether the task was not ready by its deadline, or never will be. A global service's task that
  /// no node may run fails no update.
  private boolean isStuck(Task task, Rollout rollout, Instant since) {
    var unready = showsNothing(task) ? null : unready(task);
    if (unready != null) {
      return unready.isMistake() || isOverdue(rollout, begun(task, since));
    }
    if (task.hasRunningSince()
        || TaskStates.isTerminal(task.getStatus().getState())
        || task.getRestarts() > 0
        || interrupted.contains(Slot.of(task))
        || isExcused(task)
        || Slot.of(task).isNowhere()) {
      return false;
    }
    return isOverdue(rollout, begun(task, since)) && isPast(rollout.deadline(upSince()));
  }

  /// A resumed update gives its tasks a new deadline.
  private static Instant begun(Task task, Instant since) {
    var created = Times.instant(task.getCreatedAt());
    return created.isBefore(since) ? since : created;
  }

  /// Returns since when some node has been up, or now if none is. No task can start while the only
  /// host reboots.
  private Instant upSince() {
    return state.nodes().values().stream()
        .map(Node::getStatus)
        .filter(node -> node.getState() != NodeState.NODE_STATE_DOWN && !node.getShuttingDown())
        .map(node -> Times.instant(node.getSince()))
        .map(time -> time.isAfter(now) ? Instant.EPOCH : time)
        .min(Comparator.naturalOrder())
        .orElse(now);
  }

  /// Whether the progress deadline of something that began at `from` has passed.
  boolean isOverdue(Rollout rollout, Instant from) {
    return isPast(rollout.deadline(WatchedTime.since(state.cluster(), from)));
  }

  /// Whether the time has come; if not, records when the answers here change.
  boolean isPast(Instant time) {
    if (now.isBefore(time)) {
      if (changesAt == null || time.isBefore(changesAt)) {
        changesAt = time;
      }
      return false;
    }
    return true;
  }
}
