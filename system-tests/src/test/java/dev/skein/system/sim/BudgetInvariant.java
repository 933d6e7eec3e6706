package dev.skein.system.sim;

import static dev.skein.system.sim.CommitInvariants.require;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.schedule.NodeRequirements;
import dev.skein.manager.service.state.DisruptionBudget;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.service.Defaults;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ClusterState;
import dev.skein.state.Commit;
import dev.skein.state.Kinds;
import dev.skein.state.ObjectChange;
import java.time.Duration;
import java.time.Instant;
import java.util.TreeMap;
import java.util.TreeSet;

/// Updates and drains together never take down more of a service than its budget. Remembers which
/// running replicas were stopped, until others run in their place.
final class BudgetInvariant {
  /// Tolerance for the difference between leaders' clocks.
  private static final Duration CLOCK_SKEW = Duration.ofSeconds(5);

  private final TreeMap<String, TreeSet<Slot>> down = new TreeMap<>();

  void check(Commit commit, Instant now) {
    for (var change : commit.changes()) {
      if (change.of(Kinds.TASK) instanceof ObjectChange<Task>(_, var before, var after)
          && before != null
          && after != null
          && isTakenDown(before, after, commit, now)) {
        down.computeIfAbsent(after.getServiceId(), id -> new TreeSet<>()).add(Slot.of(after));
      }
    }
    down.values().forEach(slots -> slots.removeIf(slot -> !isDown(slot, commit.after())));
    down.values().removeIf(TreeSet::isEmpty);
    for (var id : down.keySet()) {
      var service = commit.after().service(id);
      if (service != null && limit(service) < Long.MAX_VALUE) {
        var slots =
            Demand.current(service).members(commit.after()).stream()
                .flatMap(member -> down.getOrDefault(member.getId(), new TreeSet<>()).stream())
                .toList();
        require(
            slots.size() <= limit(service),
            "service %s had %s taken down at once, more than %d",
            service.getSpec().getName(),
            slots,
            limit(service));
      }
    }
  }

  private static long limit(Service service) {
    if (service.getSpec().hasMaxUnavailable()) {
      return service.getSpec().getMaxUnavailable();
    }
    return Demand.current(service).isClustered() ? 1 : Long.MAX_VALUE;
  }

  private static boolean isTakenDown(Task before, Task after, Commit commit, Instant now) {
    var service = commit.before().service(after.getServiceId());
    var node = commit.before().node(before.getNodeId());
    return service != null
        && Defaults.isReplicated(service.getSpec())
        && node != null
        && after.getDesiredState() == TaskState.TASK_STATE_SHUTDOWN
        && DisruptionBudget.isAvailable(before, commit.before())
        && DisruptionBudget.isAvailable(before, commit.after())
        // To the planner, a task that began to run while it planned was not yet a replica.
        && Times.instant(before.getRunningSince()).plus(CommitInvariants.RACE).isBefore(now)
        // Nor was a task on a node that was down then and has come back since.
        && Times.instant(node.getStatus().getSince()).plus(CommitInvariants.RACE).isBefore(now)
        && !deadlineIsOver(node, service, now)
        && !SuccessorInvariant.hasLostANamespace(after, commit.after())
        && !isInLargeJob(after, service, commit.after());
  }

  /// A job stops all replicas that share its volumes, even if they are more than the budget.
  private static boolean isInLargeJob(Task task, Service service, ClusterState state) {
    return VolumeJobs.holding(state).stream()
        .map(job -> VolumeJobs.tasksOf(state, job))
        .filter(tasks -> tasks.contains(task))
        .anyMatch(tasks ->
            tasks.stream().filter(each -> each.getServiceId().equals(service.getId())).count()
                > service.getSpec().getMaxUnavailable());
  }

  private static boolean deadlineIsOver(Node node, Service service, Instant now) {
    if (NodeRequirements.isDrained(node)) {
      var deadline =
          Times.instant(node.getDrainStartedAt()).plus(Defaults.drainDeadline(node.getSpec()));
      return !now.plus(CLOCK_SKEW).isBefore(deadline);
    }
    var latest = Math.max(node.getUpdatedAt().getSeconds(), service.getUpdatedAt().getSeconds());
    return !now.plus(CLOCK_SKEW)
        .isBefore(Instant.ofEpochSecond(latest).plus(Defaults.DRAIN_DEADLINE));
  }

  private static boolean isDown(Slot slot, ClusterState state) {
    var filling = SlotHistory.of(state, slot).filling();
    return filling.stream().anyMatch(task -> !TaskStates.isTerminal(task.getStatus().getState()))
        && filling.stream().noneMatch(task -> DisruptionBudget.isAvailable(task, state));
  }
}
