package dev.skein.system.sim;

import static dev.skein.system.sim.CommitInvariants.require;

import dev.skein.manager.capacity.rearrange.SickNodePlanner;
import dev.skein.manager.image.plan.ImagePlanner;
import dev.skein.manager.image.plan.RegistryCopyPlanner;
import dev.skein.manager.plan.DirtyKey;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.loop.ControlCore;
import dev.skein.manager.plan.schedule.RequirementsCache;
import dev.skein.manager.service.state.JobRuns;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.volume.plan.VolumeBackupPlanner;
import dev.skein.manager.volume.plan.VolumeStandbyPlanner;
import dev.skein.model.node.NodeConditions;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.Mode;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import dev.skein.state.Commit;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.TreeSet;

/// Invariants that hold whenever the planners have nothing left to do. Checks a service if it or
/// one of its tasks has changed since the last check. For services with a task on each node, a
/// changed node counts too.
final class IdleInvariants {
  private static final Duration IMAGES_LOOK_MAX = Duration.ofSeconds(2);
  private static final Duration STANDBY_LOOK_MAX = Duration.ofSeconds(10);
  private static final Duration EVACUATION_RETRY_MAX = Duration.ofSeconds(30);
  private static final Duration BACKUP_RETRY_MAX = Duration.ofSeconds(2);

  private DirtyKeys changed = new DirtyKeys();

  /// Records what a commit changed.
  void committed(Commit commit) {
    commit.changes().forEach(changed::mark);
  }

  void check(ClusterState state) {
    var ids = new TreeSet<>(changed.services());
    changed.slots().forEach(slot -> ids.add(slot.serviceId()));
    for (var service : state.services().values()) {
      if (ids.contains(service.getId())
          || (!changed.nodes().isEmpty() && Mode.of(service.getSpec()).isPerNode())) {
        check(service, state);
      }
    }
    changed = new DirtyKeys();
  }

  private static void check(Service service, ClusterState state) {
    if (service.getPendingDelete()) {
      for (var task : state.tasksOfService(service.getId())) {
        require(
            !TaskStates.wantsToRun(task),
            "task %s of a service being removed is desired %s",
            task.getId(),
            task.getDesiredState());
      }
    } else {
      switch (Mode.of(service.getSpec())) {
        case REPLICATED -> filledAsAskedFor(service, state);
        case REPLICATED_JOB -> JobInvariants.runsAsManyAsItMay(service, state);
        case GLOBAL, GLOBAL_JOB -> filledOnEligibleNodes(service, state);
      }
    }
  }

  private static void filledAsAskedFor(Service service, ClusterState state) {
    var filled = new TreeSet<Integer>();
    for (var task : state.tasksOfService(service.getId())) {
      if (TaskStates.wantsToRun(task)) {
        filled.add(task.getSlot());
      }
    }
    require(
        filled.size() == Defaults.replicas(service.getSpec()),
        "service %s has slots %s, %d replicas asked for",
        service.getSpec().getName(),
        filled,
        Defaults.replicas(service.getSpec()));
  }

  private static void filledOnEligibleNodes(Service service, ClusterState state) {
    if (service.getJobStatus().getWaiting()) {
      return;
    }
    var requirements = new RequirementsCache(service).currentRequirements();
    for (var node : state.nodes().values()) {
      if (requirements.refusalOf(node) == null) {
        require(
            !SlotHistory.of(
                    state,
                    Slot.ofNode(service.getId(), node.getId())
                        .inIteration(JobRuns.iteration(service)))
                .filling()
                .isEmpty(),
            "global service %s has no task on node %s",
            service.getSpec().getName(),
            node.getId());
      }
    }
  }

  /// Planners look only at changes. Planners that look at everything must find nothing more to do.
  static void checkAgainstFreshLook(
      ClusterState state, ControlCore core, List<Planner> fresh, Instant clock) {
    // The planners of standbys and images examine the changes of tasks together, a little later.
    var due = core.alarms().getOrDefault(new DirtyKey.OfVolumeJobs(), Instant.MAX);
    var looksSoon = !due.isAfter(core.time(clock).plus(STANDBY_LOOK_MAX));
    var retriesSoon = retriesBackupSoon(state, core, clock);
    var evacuatesSoon = retriesEvacuationSoon(state, core, clock);
    var gathered = core.alarms().getOrDefault(new DirtyKey.OfImages(), Instant.MAX);
    var checksImagesSoon = !gathered.isAfter(core.time(clock).plus(IMAGES_LOOK_MAX));
    var prompt =
        fresh.stream()
            .filter(it -> !(looksSoon && it instanceof VolumeStandbyPlanner))
            .filter(it -> !(checksImagesSoon && it instanceof ImagePlanner))
            .filter(it -> !(checksImagesSoon && it instanceof RegistryCopyPlanner))
            .filter(it -> !(evacuatesSoon && it instanceof SickNodePlanner))
            .filter(it -> !(retriesSoon && it instanceof VolumeBackupPlanner));
    var other = new ControlCore(prompt.toList(), state);
    for (var set : other.plan(core.time(clock))) {
      for (var change : set.getChangesList()) {
        require(
            isExplanation(change, state),
            "a leader that looked at everything would do more: %s",
            change);
      }
    }
    other
        .alarms()
        .forEach((key, at) -> {
          var known = core.alarms().get(key);
          require(
              known != null && !known.isAfter(at),
              "a leader that looked at everything would look at %s again at %s, this one at %s",
              key,
              at,
              known);
        });
  }

  /// A backup that has to wait follows no changes, but is tried again at short intervals.
  private static boolean retriesBackupSoon(ClusterState state, ControlCore core, Instant clock) {
    var soon = core.time(clock).plus(BACKUP_RETRY_MAX);
    return state.services().values().stream()
        .filter(service -> service.getSpec().hasVolumeBackup())
        .map(service -> core.alarms().get(new DirtyKey.OfService(service.getId())))
        .anyMatch(due -> due != null && !due.isAfter(soon));
  }

  /// A replica that finds no healthy node is examined again at intervals, not at every change.
  private static boolean retriesEvacuationSoon(
      ClusterState state, ControlCore core, Instant clock) {
    var soon = core.time(clock).plus(EVACUATION_RETRY_MAX);
    return state.nodes().values().stream()
        .filter(NodeConditions::failsStarts)
        .flatMap(node -> state.tasksOfNode(node.getId()).stream())
        .map(task -> core.alarms().get(new DirtyKey.OfSlot(Slot.of(task))))
        .anyMatch(due -> due != null && !due.isAfter(soon));
  }

  /// Whether a change only updates the reason why a task waits.
  private static boolean isExplanation(Change change, ClusterState state) {
    var task = state.task(change.getTaskStatus().getTaskId());
    return task != null
        && change.hasTaskStatus()
        && change.getTaskStatus().getStatus().getState() == task.getStatus().getState();
  }
}
