package dev.skein.manager.service.query;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.RecordedWait;
import dev.skein.manager.plan.schedule.NodeRequirements;
import dev.skein.manager.plan.schedule.RequirementsCache;
import dev.skein.manager.plan.schedule.SchedulePlanner;
import dev.skein.manager.plan.schedule.WaitReasons;
import dev.skein.manager.query.ObjectView;
import dev.skein.manager.route.state.RouteReadiness;
import dev.skein.manager.route.state.RouteReplicas;
import dev.skein.manager.route.state.RouteWait;
import dev.skein.manager.service.reconcile.GlobalServiceSlots;
import dev.skein.manager.service.state.JobRuns;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.manager.vm.state.GuestSilence;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.cluster.WatchedTime;
import dev.skein.model.service.Defaults;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.ConvergenceRequest;
import dev.skein.proto.v1.ConvergenceState;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceConvergence;
import dev.skein.proto.v1.SlotProgress;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Says whether a service, a job or an update has converged, and why not. Depends only on the
/// replicated state and the time. This class counts the tasks, and [ConvergenceRules] judges them.
public final class Convergence {
  /// How long after its start a guest is awaited.
  private static final Duration GUEST_PATIENCE = Duration.ofSeconds(90);

  private final ClusterState state;
  private final Service service;
  private final RequirementsCache revisions;
  private final WaitReasons waitReasons;
  private final boolean checksReadiness;

  private Convergence(ClusterState state, Service service, boolean checksReadiness) {
    this.checksReadiness = checksReadiness;
    this.state = state;
    this.service = service;
    this.revisions = new RequirementsCache(service);
    this.waitReasons = new WaitReasons(state);
  }

  /// Judges a service. With an empty request, the answer is for a caller that has changed nothing.
  public static ServiceConvergence of(
      ClusterState state, Service service, ConvergenceRequest request, Instant now) {
    return of(state, service, request, !UpdateStates.isRestored(state, service), now);
  }

  /// Judges a service for a caller that knows whether its routes are in question.
  ///
  /// @param checksReadiness false if a failed [RouteReadiness] check only leaves a warning
  public static ServiceConvergence of(
      ClusterState state,
      Service service,
      ConvergenceRequest request,
      boolean checksReadiness,
      Instant now) {
    return new Convergence(state, service, checksReadiness).answer(request, now);
  }

  private ServiceConvergence answer(ConvergenceRequest request, Instant now) {
    var explanation = ServiceExplanation.withoutRefusals(state, service, now);
    if (ServiceStates.isHalted(service)) {
      return ServiceConvergence.newBuilder()
          .setState(ConvergenceState.CONVERGENCE_STATE_IDLE)
          .setMessage(explanation.getSentences(0))
          .build();
    }
    var isJob = JobRuns.isJob(service);
    var tasks = isJob ? ofRun(ConvergenceRules.awaitedRun(service, request)) : upToDate();
    var achieved = tasks.stream().filter(isJob ? JobRuns::isComplete : this::isWell).toList();
    var shown = isJob ? tasks.stream().filter(TaskStates::isLive).toList() : tasks;
    var slots = isJob ? shown.size() : Math.max(shown.size(), explanation.getWantedTasks());

    var answer =
        ServiceConvergence.newBuilder().setAchievedTasks(achieved.size()).setSlotCount(slots);
    shown.stream()
        .limit(ConvergenceRules.SLOTS_MAX)
        .map(task -> progress(task, now))
        .forEach(answer::addSlots);
    var waiting = service.getUpdateStatus().getWaiting();
    if (!waiting.isEmpty()
        && answer.getSlotsCount() < Math.min(slots, ConvergenceRules.SLOTS_MAX)) {
      answer.addSlotsBuilder().setProblem(waiting);
    }
    while (answer.getSlotsCount() < Math.min(slots, ConvergenceRules.SLOTS_MAX)) {
      answer.addSlots(SlotProgress.getDefaultInstance());
    }
    if (tasks.size() < slots) {
      // A task of an earlier spec may have ended for good, but the update is about to replace it.
      explanation = explanation.toBuilder().setSettled(false).build();
    }
    var excused = achieved.isEmpty() ? List.<Task>of() : pendingSinceBeforeTheUpdate(tasks);
    var awaited =
        explanation.toBuilder().setWantedTasks(explanation.getWantedTasks() - excused.size());
    var decided =
        new ConvergenceRules(ObjectView.service(service), request, awaited.build(), answer)
            .decide(stableFor(achieved, request, now));
    if (!excused.isEmpty()) {
      decided = withPending(decided, excused, explanation.getWantedTasks());
    }
    if (!waiting.isEmpty()
        && decided.getState() == ConvergenceState.CONVERGENCE_STATE_PROGRESSING) {
      decided = decided.toBuilder().setMessage("the update waits, because " + waiting).build();
    }
    if (!isJob && isDone(decided)) {
      var guest = withGuest(decided, now);
      return guest != null
          ? guest
          : withRoutes(decided, tasks, new RouteReplicas(state, service, achieved, now));
    }
    var lost =
        decided.getState() == ConvergenceState.CONVERGENCE_STATE_PROGRESSING ? lostReplica() : null;
    return lost == null
        ? decided
        : decided.toBuilder()
            .setState(ConvergenceState.CONVERGENCE_STATE_FAILED)
            .setWaitsForRemovedNode(true)
            .setMessage("the node of a replica was removed: " + lost)
            .build();
  }

  /// An update does not wait for the slots that had no node before it either.
  private List<Task> pendingSinceBeforeTheUpdate(Collection<Task> tasks) {
    return service.getUpdateStatus().hasCompletedAt()
        ? tasks.stream().filter(Task::getWasPending).toList()
        : List.of();
  }

  /// The wait ends, but the service has not converged.
  private ServiceConvergence withPending(
      ServiceConvergence decided, List<Task> pending, long wanted) {
    var answer = decided.toBuilder().setWantedTasks(wanted);
    if (decided.getState() == ConvergenceState.CONVERGENCE_STATE_CONVERGED) {
      var first = waitReasons.explained(pending.getFirst());
      answer.setState(ConvergenceState.CONVERGENCE_STATE_IDLE);
      answer.setMessage(
          "the running replicas are updated, but %s%s is still pending: %s"
              .formatted(
                  Slot.of(first).name(state, service),
                  pending.size() == 1 ? "" : ", like %d more,".formatted(pending.size() - 1),
                  first.getStatus().getErr()));
    }
    return answer.build();
  }

  private static boolean isDone(ServiceConvergence decided) {
    return decided.getState() == ConvergenceState.CONVERGENCE_STATE_CONVERGED
        || decided.getState() == ConvergenceState.CONVERGENCE_STATE_IDLE;
  }

  /// A guest that has not used its address prolongs the verification, and then leaves a warning, as
  /// a route does. Returns null if there is no such guest.
  private @Nullable ServiceConvergence withGuest(ServiceConvergence decided, Instant now) {
    var silent = GuestSilence.all(state, service);
    var guests = silent.isEmpty() ? GuestSilence.booting(state, service) : silent;
    if (guests.isEmpty()) {
      return null;
    }
    var guest = guests.getLast();
    var answer = decided.toBuilder().setGuestSilent(true).setMessage(guest.sentence());
    var ran = Times.instant(guest.task().getRunningSince()).until(now).abs();
    if (!silent.isEmpty()) {
      answer.setMessage(guest.sentence() + " " + guest.repair());
    } else if (ran.compareTo(GUEST_PATIENCE) < 0) {
      answer.setState(ConvergenceState.CONVERGENCE_STATE_VERIFYING);
      answer.setStableIn(Times.proto(GUEST_PATIENCE.minus(ran)));
    } else {
      var name = service.getSpec().getName();
      answer.setMessage("%s See \"skein service explain %s\".".formatted(guest.sentence(), name));
    }
    return answer.build();
  }

  /// A task that fails its readiness check prolongs the verification until its progress deadline,
  /// and then fails the service. Returns null if there is no such task.
  private @Nullable ServiceConvergence withReadiness(
      ServiceConvergence decided, Collection<Task> tasks, Instant now) {
    var readiness = new RouteReadiness(state, service, now);
    var patience = Defaults.updateProgressDeadline(service.getSpec().getUpdateConfig());
    ServiceConvergence.Builder waiting = null;
    for (var task : tasks) {
      var failure = isWell(task) ? readiness.failure(task) : readiness.exit(task);
      if (failure == null) {
        continue;
      }
      var begun = WatchedTime.since(state.cluster(), Times.instant(task.getCreatedAt()));
      var left = now.until(new RecordedWait(begun, patience).end(now));
      var answer = decided.toBuilder().setRouteUnanswered(true);
      // An update has its own deadline and failure action.
      if ((failure.isMistake() || !left.isPositive()) && !UpdateStates.isReplacing(service)) {
        return answer
            .setState(ConvergenceState.CONVERGENCE_STATE_FAILED)
            .setMessage("service failed due to " + failure.cause())
            .build();
      }
      if (waiting == null) {
        waiting =
            answer
                .setState(ConvergenceState.CONVERGENCE_STATE_VERIFYING)
                .setStableIn(Times.proto(left.isPositive() ? left : patience))
                .setMessage(failure.waiting());
      }
    }
    return waiting == null ? null : waiting.build();
  }

  /// Any other route that does not answer prolongs the verification, and then leaves a warning.
  private ServiceConvergence withRoutes(
      ServiceConvergence decided, Collection<Task> tasks, RouteReplicas replicas) {
    var unready = checksReadiness ? withReadiness(decided, tasks, replicas.now()) : null;
    if (unready != null) {
      return unready;
    }
    var wait = RouteWait.of(state, replicas);
    if (wait == null) {
      return decided;
    }
    var answer = decided.toBuilder().setRouteUnanswered(true).setMessage(wait.message());
    if (wait.left().isPositive()) {
      answer.setState(ConvergenceState.CONVERGENCE_STATE_VERIFYING);
      answer.setStableIn(Times.proto(wait.left()));
    } else if (!decided.getMessage().isEmpty()) {
      answer.setMessage(decided.getMessage() + "; " + wait.message());
    }
    return answer.build();
  }

  /// Describes a replica that waits for a removed node, and that no restore is about to free.
  private @Nullable String lostReplica() {
    if (SchedulePlanner.hasSurplus(service, state)) {
      return null;
    }
    var needs = NodeRequirements.of(service);
    var homes = needs.homes(state, service.getId());
    for (var task : state.tasksOfService(service.getId())) {
      var home = homes.get(task.getSlot());
      if (home != null
          && TaskStates.isLive(task)
          && task.getNodeId().isEmpty()
          && state.node(home.node().getId()) == null
          && VolumeClaimHolders.heir(state, home.node()) == null
          && VolumeJobs.of(state, home.node().getId(), List.of(home.volume(state, task.getSlot())))
              == null) {
        return home.afterRemoval(state, task.getSlot());
      }
    }
    return null;
  }

  /// Returns each slot's task with the current spec, in order. Of two tasks, the running one
  /// counts.
  private Collection<Task> upToDate() {
    var bySlot = new TreeMap<Slot, Task>();
    for (var task : state.tasksOfService(service.getId())) {
      if (TaskStates.wantsToRun(task)
          && isUpToDate(task)
          && !GlobalServiceSlots.isStranded(task, state)) {
        bySlot.merge(Slot.of(task), task, (one, other) -> isWell(one) ? one : other);
      }
    }
    return bySlot.values();
  }

  private Collection<Task> ofRun(long run) {
    return state.tasksOfService(service.getId()).stream()
        .filter(
            task -> JobRuns.iteration(task) == run && !GlobalServiceSlots.isStranded(task, state))
        .sorted(Comparator.comparing(Slot::of))
        .toList();
  }

  private boolean isUpToDate(Task task) {
    return revisions.isUpToDate(task, state.node(task.getNodeId()));
  }

  private boolean isWell(Task task) {
    return SlotStatusText.isWell(task, state);
  }

  /// The time since the last of these tasks became ready, and at most what the caller has observed.
  private Duration stableFor(Collection<Task> running, ConvergenceRequest request, Instant now) {
    var readiness = new RouteReadiness(state, service, now);
    var since =
        request.hasObserved() ? now.minus(Times.duration(request.getObserved())) : Instant.EPOCH;
    for (var task : running) {
      var began =
          checksReadiness ? readiness.readySince(task) : Times.instant(task.getRunningSince());
      if (began.isAfter(since) && !RecordedWait.isImpossible(began, now)) {
        since = began;
      }
    }
    return Duration.between(since, now);
  }

  private SlotProgress progress(Task task, Instant now) {
    var status = waitReasons.explained(task).getStatus();
    var slot = SlotProgress.newBuilder().setState(status.getState());
    if (SlotHistory.isLost(task, state)) {
      slot.setProblem("its node is down");
    } else if (!isWell(task)) {
      slot.setProblem(
          status.getErr().isEmpty() && !JobRuns.isJob(service)
              ? lastFailure(task)
              : status.getErr());
    } else if (checksReadiness && UpdateStates.isReplacing(service)) {
      var failure = new RouteReadiness(state, service, now).failure(task);
      slot.setProblem(failure == null ? "" : failure.waiting());
    }
    return slot.build();
  }

  /// A slot with repeated failures always has a fresh task: the last failure has the reason.
  private String lastFailure(Task task) {
    for (var earlier : SlotHistory.of(state, Slot.of(task)).tasks().reversed()) {
      if (TaskStates.hasFailed(earlier) && isUpToDate(earlier)) {
        return earlier.getStatus().getErr();
      }
    }
    return "";
  }
}
