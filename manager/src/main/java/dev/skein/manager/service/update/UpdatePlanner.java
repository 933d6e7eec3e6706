package dev.skein.manager.service.update;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.DirtyKey;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.RecordedWait;
import dev.skein.manager.plan.TaskFactory;
import dev.skein.manager.plan.schedule.PlacementOrder;
import dev.skein.manager.plan.schedule.RequirementsCache;
import dev.skein.manager.plan.schedule.SuccessorTrial;
import dev.skein.manager.plan.schedule.WaitReasons;
import dev.skein.manager.route.state.ClusterRoutes;
import dev.skein.manager.service.protection.ClosedRoutes;
import dev.skein.manager.service.protection.Protections;
import dev.skein.manager.service.state.DisruptionBudget;
import dev.skein.manager.service.state.JobRuns;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.manager.service.state.WorkloadGroups;
import dev.skein.manager.service.successor.Successors;
import dev.skein.manager.stack.state.ServiceCommits;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.code.ReleasedSentences;
import dev.skein.model.route.LabelRoutes;
import dev.skein.model.route.Routes;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.FailureAction;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.UpdateCode;
import dev.skein.proto.v1.UpdateState;
import dev.skein.proto.v1.UpdateStatus;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;

/// Replaces tasks that do not run their service's current revision: a limited number at a time, in
/// the configured order and within the service's [DisruptionBudget]. It watches the replacements,
/// and pauses, continues or rolls back when too many fail. With canaries, it holds after those
/// until it is promoted. All its knowledge is in the state: the tasks, and the service's update
/// status. Jobs are not updated: they run another revision in another iteration.
///
/// No healthy replica beyond the first batch is replaced until that batch has survived its monitor
/// period.
///
/// While no node has a place or the images for a successor, the old task keeps running and the
/// status says why. At the progress deadline, that counts as a failure.
///
/// It resumes a paused update when the status is cleared, as every user's update of the service
/// does.
public final class UpdatePlanner implements Planner {
  private final TaskFactory tasks;
  // The services whose updates wait for a place. This index is derived from the state.
  private final Set<String> waiting = new TreeSet<>();
  // The services whose updates wait for other services of their workload group. Also derived.
  private final Set<String> queued = new TreeSet<>();

  public UpdatePlanner(TaskFactory tasks) {
    this.tasks = tasks;
  }

  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    var round = new Round(state, now);
    var ids = toLookAt(state, dirty);
    if (!waiting.isEmpty() && mayChangeCapacity(state, dirty)) {
      ids.addAll(waiting);
    }
    ids.addAll(queued);
    queued.clear();
    waiting.removeAll(ids);
    var services =
        ids.stream()
            .map(state::service)
            .filter(Objects::nonNull)
            .filter(service -> ServiceStates.getsTasks(service) && !JobRuns.isJob(service))
            .filter(service -> UpdateStates.isRolling(service) || service.getRevisionsCount() > 0)
            .toList();
    PlacementOrder.ofUpdates(services, state).forEach(round::roll);
    round.exchange();
    return round.plan.build();
  }

  /// Reports of running tasks, which are most changes, neither free nor take capacity.
  private static boolean mayChangeCapacity(ClusterState state, DirtyKeys dirty) {
    return dirty.cluster()
        || dirty.stacks()
        || dirty.volumeJobs()
        || !dirty.nodes().isEmpty()
        || !dirty.services().isEmpty()
        || dirty.tasks().stream()
            .map(state::task)
            .anyMatch(task -> task == null || !DisruptionBudget.isAvailable(task, state));
  }

  /// Returns the changed services, and those with a changed slot that are or must be updated.
  private static Set<String> toLookAt(ClusterState state, DirtyKeys dirty) {
    var ids = new LinkedHashSet<>(dirty.services());
    if (!dirty.nodes().isEmpty()) {
      // A progress deadline counts from the time since which some node has been up.
      state.services().values().stream()
          .filter(UpdateStates::isRolling)
          .map(Service::getId)
          .forEach(ids::add);
    }
    var histories = dirty.histories(state);
    for (var slot : dirty.slots()) {
      var service = ids.contains(slot.serviceId()) ? null : state.service(slot.serviceId());
      if (service != null
          && (UpdateStates.isRolling(service) || isOutOfDate(service, histories.of(slot)))) {
        ids.add(service.getId());
      }
    }
    return ids;
  }

  private static boolean isOutOfDate(Service service, SlotHistory history) {
    return service.getRevisionsCount() > 0
        && history.filling().stream().anyMatch(task -> !SpecRevisions.isCurrent(service, task));
  }

  private final class Round {
    private final ClusterState state;
    private final Set<String> restoredRoutes = new HashSet<>();
    private final Instant now;
    private final Plan.Builder plan = Plan.builder();
    private final SuccessorTrial trial;
    private final Successors successors;
    // The updates that can't continue for lack of a place, by the ids of their services.
    private final Map<String, SlotReplacer> stuck = new TreeMap<>();
    // The ids of the services whose updates try their revision on a cluster's member in this round.
    private final Set<String> trials = new HashSet<>();

    Round(ClusterState state, Instant now) {
      this.state = state;
      this.now = now;
      this.trial = new SuccessorTrial(state);
      this.successors = new Successors(state, tasks, now);
    }

    void roll(Service service) {
      var rollout = Rollout.of(service);
      // The tasks that a completed start-first rollback has left are not subject to the update
      // order.
      var stopFirst = !rollout.isStartFirst() && !service.getUpdateStatus().hasCompletedAt();
      var slots = new RolloutProgress(state, new RequirementsCache(service), trial, stopFirst, now);
      if (slots.dependsOnCapacity() && UpdateStates.isRolling(service)) {
        waiting.add(service.getId());
      }
      // If the service went back to the spec that a slot still runs, its replacement is needless.
      slots.needless().forEach(task -> plan.desire(task, TaskState.TASK_STATE_SHUTDOWN));
      if (UpdateStates.isPaused(service)) {
        return;
      }
      if (!trials.isEmpty()
          && WorkloadGroups.memberIds(state, service.getId()).stream().anyMatch(trials::contains)) {
        // The state shows that trial only in the next round.
        queued.add(service.getId());
        return;
      }
      if (!UpdateStates.isRolling(service)) {
        if (!slots.outOfDate().isEmpty()) {
          begin(service, replaceNext(service, slots, rollout, List.of(), now));
        }
        return;
      }
      var begunAt = begunAt(service);
      var failed = slots.failed(rollout, begunAt);
      if (rollout.isTooMany(failed.size(), slots.slotCount())
          && stopFor(cause(failed.getLast(), slots), service, rollout)) {
        return;
      }
      if (slots.isComplete(rollout)) {
        complete(service, rollout);
        return;
      }
      var member = MemberTurns.failedBefore(state, service, begunAt);
      if (member != null
          && stopFor(" because " + MemberTurns.describe(member, "has failed"), service, rollout)) {
        return;
      }
      var interruption = MemberTurns.findInterruption(state, service);
      if (interruption != null) {
        pause(service, rollout, " because " + interruption);
        return;
      }
      if (slots.isHolding(rollout)) {
        hold(service, slots);
      } else {
        var obstacles = replaceNext(service, slots, rollout, failed, begunAt);
        var status = withTurn(service, withWait(service.getUpdateStatus(), obstacles));
        var since = status.hasWaitingSince() ? Times.instant(status.getWaitingSince()) : begunAt;
        if (obstacles.isFinal()
            || (!obstacles.equals(SlotReplacer.Obstacles.NONE)
                && !MemberTurns.followsAnother(state, service)
                && isStalled(slots, rollout, since)
                && !VolumeJobs.isMovingForConstraints(state, service))) {
          stuck.remove(service.getId());
          giveUp(service, rollout, obstacles, failed.size(), slots.slotCount());
          return;
        }
        if (!status.equals(service.getUpdateStatus())) {
          plan.update(service.toBuilder().setUpdateStatus(status).build());
        }
      }
      var changesAt = slots.changesAt();
      if (changesAt != null) {
        plan.wake(new DirtyKey.OfService(service.getId()), changesAt);
      }
    }

    /// Ends the wait of an update that can replace no further slot.
    private void giveUp(
        Service service, Rollout rollout, SlotReplacer.Obstacles obstacles, int failed, int slots) {
      if (obstacles.isOverBudget() && !obstacles.reason().isEmpty()) {
        pause(service, rollout, " because " + obstacles.reason());
        return;
      }
      if (obstacles.isOverBudget()) {
        pause(
            service,
            rollout,
            ": no replica may be taken down, because with those that do not run the "
                + service.getSpec().getMaxUnavailable()
                + " of --max-unavailable are down already");
        return;
      }
      var cause = " because " + obstacles.reason();
      if (!rollout.isTooMany(failed + obstacles.placeless(), slots)
          || !stopFor(cause, service, rollout)) {
        pause(service, rollout, cause);
      }
    }

    /// Returns the status with the reason why the update waits, and since when.
    private UpdateStatus withWait(UpdateStatus status, SlotReplacer.Obstacles obstacles) {
      var changed = status.toBuilder();
      if (obstacles.reason().isEmpty()) {
        return changed.clearWaiting().clearWaitingSince().build();
      }
      if (!status.hasWaitingSince()
          || RecordedWait.isImpossible(Times.instant(status.getWaitingSince()), now)) {
        changed.setWaitingSince(Times.timestamp(now));
      }
      return changed.setWaiting(obstacles.reason()).build();
    }

    private UpdateStatus withTurn(Service service, UpdateStatus status) {
      return MemberTurns.recordTurn(state, service, status, trials.contains(service.getId()));
    }

    /// Returns when the update began or was resumed. If that is in the future, because a clock was
    /// set back, all failures of the revision count.
    private Instant begunAt(Service service) {
      var begunAt = Times.instant(service.getUpdateStatus().getStartedAt());
      return RecordedWait.isImpossible(begunAt, now) ? Instant.EPOCH : begunAt;
    }

    private void report(Service service, UpdateStatus.Builder status) {
      plan.update(
          service.toBuilder()
              .setUpdateStatus(status.clearWaiting().clearWaitingSince().clearFollows())
              .build());
    }

    private void begin(Service service, SlotReplacer.Obstacles obstacles) {
      var status =
          UpdateStatus.newBuilder()
              .setState(UpdateState.UPDATE_STATE_UPDATING)
              .setStartedAt(Times.timestamp(now))
              .setMessage("update in progress")
              .build();
      status = withTurn(service, withWait(status, obstacles));
      plan.update(service.toBuilder().setUpdateStatus(status).build());
    }

    /// Reports that the canaries run and that the user must decide.
    private void hold(Service service, RolloutProgress slots) {
      var message =
          "%d of %d replicas run the new version; the update waits to be promoted or rolled back"
              .formatted(slots.replaced(), slots.slotCount());
      var status = service.getUpdateStatus();
      if (status.getState() != UpdateState.UPDATE_STATE_CANARY
          || !status.getMessage().equals(message)) {
        report(
            service,
            status.toBuilder()
                .setState(UpdateState.UPDATE_STATE_CANARY)
                .setMessage(message)
                .clearMessageCode());
      }
    }

    private void complete(Service service, Rollout rollout) {
      var rollback = rollout.rollback();
      report(
          service,
          service.getUpdateStatus().toBuilder()
              .setState(
                  rollback
                      ? UpdateState.UPDATE_STATE_ROLLBACK_COMPLETED
                      : UpdateState.UPDATE_STATE_COMPLETED)
              .setCompletedAt(Times.timestamp(now))
              // Keep the cause and its code: a rollback may be over before anybody has read it.
              .setMessage(
                  rollback
                      ? "rollback completed: " + service.getUpdateStatus().getMessage()
                      : "update completed"));
    }

    /// Acts on a failure; false when the update continues.
    private boolean stopFor(String cause, Service service, Rollout rollout) {
      if (rollout.action() == FailureAction.FAILURE_ACTION_CONTINUE) {
        return false;
      }
      if (rollout.action() == FailureAction.FAILURE_ACTION_ROLLBACK
          && !rollout.rollback()
          && service.hasPreviousSpec()) {
        rollBack(service, cause);
      } else {
        pause(service, rollout, cause);
      }
      return true;
    }

    private void pause(Service service, Rollout rollout, String cause) {
      var rollback = rollout.rollback();
      report(
          service,
          service.getUpdateStatus().toBuilder()
              .setState(
                  rollback
                      ? UpdateState.UPDATE_STATE_ROLLBACK_PAUSED
                      : UpdateState.UPDATE_STATE_PAUSED)
              .setMessage((rollback ? "rollback paused" : "update paused") + cause)
              .clearMessageCode());
    }

    /// Makes the previous spec a new revision. Versions only count up, so that a version's meaning
    /// never changes. A route that another service has taken meanwhile stays with that service.
    private void rollBack(Service service, String cause) {
      var kept = Protections.ofRollback(state, service, Set.of());
      var previous = kept.spec(service.getSpec().getName());
      var taken = new ArrayList<Route>();
      var lost = "";
      for (var route : previous.getRoutesList()) {
        var obstacle = ClusterRoutes.obstacle(state, service.getId(), route);
        var address = Routes.address(route);
        if (obstacle != null || !restoredRoutes.add(address)) {
          taken.add(route);
          lost =
              "; not all routes are restored: "
                  + (obstacle == null ? address + " is in use" : obstacle);
        }
      }
      var status =
          UpdateStatus.newBuilder()
              .setState(UpdateState.UPDATE_STATE_ROLLBACK_STARTED)
              .setStartedAt(Times.timestamp(now))
              .setMessage(ReleasedSentences.ROLLED_BACK + cause + lost)
              .setMessageCode(UpdateCode.UPDATE_CODE_AUTOMATIC_ROLLBACK);
      var restored =
          service.toBuilder()
              .addRevisions(SpecRevisions.retired(service))
              .setSpec(LabelRoutes.without(previous, taken))
              .clearPreviousSpec()
              .clearPreviousSpecVersion()
              .setSpecVersion(service.getSpecVersion() + 1);
      ServiceCommits.restorePrevious(restored);
      Stream.concat(kept.notes().stream(), ClosedRoutes.of(state, restored.getSpec()).stream())
          .forEach(note -> status.setMessage(status.getMessage() + "; " + note));
      plan.update(restored.setUpdateStatus(status).build());
    }

    private String cause(Task failed, RolloutProgress slots) {
      var unready = TaskStates.isRunning(failed) ? slots.unready(failed) : null;
      if (unready != null) {
        return " due to " + unready.cause();
      }
      var status = new WaitReasons(state).explained(failed).getStatus();
      var message = JobRuns.isComplete(failed) ? "exited with code 0" : status.getMessage();
      var why = status.getErr().isEmpty() ? message : status.getErr();
      return " due to failure or early termination of task "
          + failed.getId()
          + (why.isEmpty() ? "" : ": " + why);
    }

    private SlotReplacer.Obstacles replaceNext(
        Service service, RolloutProgress slots, Rollout rollout, List<Task> failed, Instant since) {
      var replacer = new SlotReplacer(state, service, rollout, trial, successors, plan, now);
      var obstacles = replacer.replaceNext(slots, slots.mayRisk(rollout, failed, since));
      if (WorkloadGroups.isGrouped(service)) {
        queued.add(service.getId());
      }
      if (replacer.beginsTrial()) {
        trials.add(service.getId());
      }
      if (replacer.lacksPlaces()) {
        waiting.add(service.getId());
      }
      if (obstacles.placeless() > 0) {
        stuck.put(service.getId(), replacer);
      }
      return obstacles;
    }

    /// Lets updates that wait for each other's places continue together.
    void exchange() {
      var successors =
          stuck.values().stream().map(SlotReplacer::stuck).filter(Objects::nonNull).toList();
      var replacers = new LinkedHashMap<SuccessorTrial.Place, SlotReplacer>();
      for (var place : trial.findTogether(successors)) {
        replacers.put(
            place, Objects.requireNonNull(stuck.get(place.successor().service().getId())));
      }
      SlotReplacer.exchange(replacers);
    }

    /// Whether the update has made no progress for so long that it would wait forever.
    private boolean isStalled(RolloutProgress slots, Rollout rollout, Instant begunAt) {
      var changedAt = slots.changedAt();
      return slots.isOverdue(rollout, changedAt.isBefore(begunAt) ? begunAt : changedAt);
    }
  }
}
