package dev.skein.manager.service.update;

import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.schedule.RequirementsCache;
import dev.skein.manager.plan.schedule.SuccessorTrial;
import dev.skein.manager.route.state.RouteReadiness;
import dev.skein.manager.service.state.DisruptionBudget;
import dev.skein.manager.service.state.HeldCapacity;
import dev.skein.manager.service.state.ServicePorts;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.manager.service.state.WorkloadGroups;
import dev.skein.manager.service.successor.Successors;
import dev.skein.manager.service.successor.Successors.Order;
import dev.skein.manager.service.successor.Successors.Reason;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.FailureAction;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Begins the next replacements of one update. It stops a task that has a node only if a node has a
/// place and the [NextImages] for the successor, and holds that place. Lives for one planning call.
final class SlotReplacer {
  /// Maximum slots of a service replaced per round.
  private static final int REPLACED_PER_ROUND = 1_000;

  private final ClusterState state;
  private final Service service;
  private final RequirementsCache revisions;
  private final Rollout rollout;
  private final SuccessorTrial trial;
  private final Successors successors;
  private final Plan.Builder plan;
  private final Instant now;
  private final boolean isRestored;
  private final boolean isRepair;
  private boolean beginsTrial;
  private boolean lacksPlaces;
  private SuccessorTrial.@Nullable Successor stuck;

  /// What keeps an update with no replacement under way from continuing.
  ///
  /// @param placeless number of slots whose successor has no place, or lacks its images
  /// @param reason says that of the first such slot, or else why the update may stop no task; may
  ///   be empty
  /// @param isOverBudget whether the disruption budget keeps a slot from being replaced
  /// @param isFinal whether the update has failed, without a wait for its deadline
  record Obstacles(int placeless, String reason, boolean isOverBudget, boolean isFinal) {
    static final Obstacles NONE = new Obstacles(0, "", false, false);

    /// Adds a slot that has to keep its task.
    Obstacles and(String why) {
      return new Obstacles(placeless + 1, placeless == 0 ? why : reason, isOverBudget, false);
    }

    /// Adds a slot that has to wait for its turn.
    Obstacles awaiting(String what) {
      return new Obstacles(placeless, reason.isEmpty() ? what : reason, true, false);
    }
  }

  SlotReplacer(
      ClusterState state,
      Service service,
      Rollout rollout,
      SuccessorTrial trial,
      Successors successors,
      Plan.Builder plan,
      Instant now) {
    this.state = state;
    this.service = service;
    this.revisions = new RequirementsCache(service);
    this.rollout = rollout;
    this.trial = trial;
    this.successors = successors;
    this.plan = plan;
    this.now = now;
    this.isRestored = UpdateStates.isRestored(state, service);
    this.isRepair = MemberTurns.isRepair(state, service);
  }

  /// Replaces as many slots as are allowed now, up to the limit of a round. This round's changes
  /// trigger the next round.
  ///
  /// @param mayRisk as [RolloutProgress#mayRisk] returns it
  Obstacles replaceNext(RolloutProgress slots, long mayRisk) {
    var underWay = slots.underWay(rollout);
    var places = Math.min(REPLACED_PER_ROUND, rollout.places(slots.replaced(), underWay));
    var repairs = Math.min(REPLACED_PER_ROUND, rollout.canariesLeft(slots.replaced()));
    var isTrial = WorkloadGroups.isClustered(service) && !isRepair && !isRestored;
    var pending = new ArrayList<SlotHistory>();
    var begun = 0;
    var fetching = 0;
    var unfetched = 0;
    var awaitsFirstBatch = false;
    var obstacles = rollout.isAllAtOnce(slots.slotCount()) ? fetchAll(slots) : Obstacles.NONE;
    if (obstacles.isFinal()) {
      return obstacles;
    }
    var awaitsFetches = obstacles.placeless() > 0;
    var awaitedByAll = MemberTurns.findAwaitedTrial(state, service);
    for (var history : slots.outOfDate()) {
      if (awaitedByAll != null && serving(history) == null) {
        obstacles = obstacles.awaiting(awaitedByAll);
        continue;
      }
      if (awaitsFetches && (!isRestored || protectedTask(history) != null)) {
        continue;
      }
      var isRepaired = isRepair && serving(history) == null;
      if (begun + fetching >= (isRepaired ? repairs : places)) {
        return underWay + begun > 0 ? Obstacles.NONE : obstacles;
      }
      if (begun + fetching >= mayRisk && (isTrial || serving(history) != null)) {
        awaitsFirstBatch = true;
        continue;
      }
      var last = history.filling().getLast();
      var found = needsPlace(history) ? find(history, service.getSpecVersion()) : null;
      lacksPlaces |= found instanceof SuccessorTrial.NoPlace;
      if (found instanceof SuccessorTrial.NoPlace(var reason) && !isPendingAnyway(history)) {
        // An exchange of places would stop members of a cluster out of turn.
        if (obstacles.placeless() == 0
            && successors.budget(service).left() > 0
            && ServicePorts.isAllocated(service)
            && !WorkloadGroups.isClustered(service)) {
          stuck = successor(history, service.getSpecVersion());
        }
        obstacles = obstacles.and(why(last, reason));
      } else if (found instanceof SuccessorTrial.NoPlace) {
        pending.add(history);
      } else {
        var lack = found instanceof SuccessorTrial.Place place ? lack(history, place) : null;
        if (lack != null) {
          obstacles = obstacles.and(lack.reason());
          if (!lack.hasFailed()) {
            fetching++;
          } else if (isFinal(++unfetched, slots)) {
            return new Obstacles(unfetched, lack.reason(), false, true);
          }
          continue;
        }
        var awaited = takeTurn(last);
        if (awaited != null) {
          obstacles = obstacles.awaiting(awaited);
          continue;
        }
        if (found instanceof SuccessorTrial.Place place) {
          replaceAt(place);
        } else {
          plan.create(replace(history).build());
        }
        begun++;
        beginsTrial |= isTrial;
      }
    }
    if (awaitsFirstBatch && fetching == 0) {
      return Obstacles.NONE;
    }
    // Pending slots come last: they can't show whether the revision works, so none is a canary.
    if (begun < places && obstacles.placeless() == 0) {
      pending.stream()
          .limit(Math.min(REPLACED_PER_ROUND, rollout.canariesLeft(slots.replaced() + begun)))
          .map(history -> replace(history).setWasPending(true))
          .forEach(successor -> plan.create(successor.build()));
    }
    return underWay + begun > 0 ? Obstacles.NONE : obstacles;
  }

  /// Asks the nodes of all slots for the images, so that an update of all slots at once mixes no
  /// versions. Returns the fetches that it must wait for, or fail for.
  private Obstacles fetchAll(RolloutProgress slots) {
    var obstacles = Obstacles.NONE;
    var unfetched = 0;
    for (var history : slots.outOfDate()) {
      var found = needsPlace(history) ? find(history, service.getSpecVersion()) : null;
      var lack = found instanceof SuccessorTrial.Place place ? lack(history, place) : null;
      if (lack != null && !lack.hasFailed()) {
        obstacles = obstacles.and(lack.reason());
      } else if (lack != null && isFinal(++unfetched, slots)) {
        return new Obstacles(unfetched, lack.reason(), false, true);
      }
    }
    return obstacles;
  }

  /// Whether so many failed fetches end the update. A rollback goes on until its deadline, because
  /// it must still replace the tasks that crash meanwhile.
  private boolean isFinal(int unfetched, RolloutProgress slots) {
    return !isRestored
        && rollout.isTooMany(unfetched, slots.slotCount())
        && rollout.action() != FailureAction.FAILURE_ACTION_CONTINUE;
  }

  /// Returns the slot's task that may stop only once its node has the next images. A rollback
  /// protects none that does not answer on its routes.
  private @Nullable Task protectedTask(SlotHistory history) {
    var task = serving(history);
    return task != null
            && isRestored
            && new RouteReadiness(state, service, now).failure(task) != null
        ? null
        : task;
  }

  private @Nullable Task serving(SlotHistory history) {
    return history.filling().stream()
        .filter(task -> DisruptionBudget.isAvailable(task, state))
        .findFirst()
        .orElse(null);
  }

  /// Returns why the slot's healthy task must stay for lack of images, or null.
  private NextImages.@Nullable Lack lack(SlotHistory history, SuccessorTrial.Place place) {
    var old = protectedTask(history);
    return old == null
        ? null
        : new NextImages(state, service, now).require(old, place.node(), plan);
  }

  /// Replaces the slots that exchange their places, once all have their images.
  static void exchange(Map<SuccessorTrial.Place, SlotReplacer> replacers) {
    var isComplete = true;
    for (var each : replacers.entrySet()) {
      var place = each.getKey();
      isComplete &= each.getValue().lack(SlotHistory.of(place.successor().gone()), place) == null;
    }
    if (isComplete) {
      replacers.forEach((place, replacer) -> replacer.replaceAt(place));
    }
  }

  /// Takes the slot's share of the budget and returns null, or returns what the update waits for,
  /// or "" if the replicas that are down have used up the budget of a service that is not
  /// clustered.
  private @Nullable String takeTurn(Task task) {
    if (WorkloadGroups.isClustered(service)) {
      return MemberTurns.take(state, service, task, successors);
    }
    if (successors.takeBudget(Reason.UPDATE, service, task)) {
      return null;
    }
    return successors.budget(service).limit() == 0
        ? ("%s has data in an anonymous volume and must stop first, but --max-unavailable is 0:"
                + " raise it, or allow two writers with \"skein service update --force"
                + " --accept-losses second-writer %s\"")
            .formatted(Slot.of(task).name(state, service), service.getSpec().getName())
        : "";
  }

  /// After [#replaceNext] has returned obstacles: the first successor that lacks only a place.
  SuccessorTrial.@Nullable Successor stuck() {
    return stuck;
  }

  /// Replaces a slot whose successor has a place, and holds that place.
  private void replaceAt(SuccessorTrial.Place place) {
    trial.take(place);
    var successor = replace(SlotHistory.of(place.successor().gone()));
    plan.create(HeldCapacity.hold(successor, place.node().getId()).build());
  }

  /// Whether [#replaceNext] has replaced a member in a [trial][MemberTurns] of the revision.
  boolean beginsTrial() {
    return beginsTrial;
  }

  /// Whether [#replaceNext] has met a slot whose successor has no place.
  boolean lacksPlaces() {
    return lacksPlaces;
  }

  /// Whether the replacement ends a task that runs or may yet run, and that may stay.
  private boolean needsPlace(SlotHistory history) {
    var filling = history.filling();
    var last = filling.getLast();
    var node = state.node(last.getNodeId());
    return successors.order(Reason.UPDATE, service, last) != Order.START_FIRST
        && filling.stream().anyMatch(TaskStates::isLive)
        && !Slot.of(last).isNowhere()
        && (node == null
            || !revisions.isExcluded(last, node)
            || revisions.staysWithData(state, last, node));
  }

  private SuccessorTrial.Result find(SlotHistory history, long specVersion) {
    return ServicePorts.isAllocated(service)
        ? trial.find(successor(history, specVersion))
        : new SuccessorTrial.NoPlace("a published port of the service is not available");
  }

  private SuccessorTrial.Successor successor(SlotHistory history, long specVersion) {
    var slot = Slot.of(history.filling().getLast());
    return new SuccessorTrial.Successor(service, slot, specVersion, history.tasks());
  }

  /// Whether no node has the slot's task or could take it.
  private boolean isPendingAnyway(SlotHistory history) {
    var filling = history.filling();
    return filling.stream().allMatch(SlotHistory::wasNeverAssigned)
        && find(history, filling.getLast().getSpecVersion()) instanceof SuccessorTrial.NoPlace;
  }

  private String why(Task task, String reason) {
    return "no node can take the replacement of %s: %s"
        .formatted(Slot.of(task).name(state, service), reason);
  }

  private Task.Builder replace(SlotHistory history) {
    return successors.replace(Reason.UPDATE, service, history.filling().getLast(), plan);
  }
}
