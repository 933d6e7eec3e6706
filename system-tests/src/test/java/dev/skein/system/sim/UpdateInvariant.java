package dev.skein.system.sim;

import static dev.skein.system.sim.CommitInvariants.require;

import dev.skein.common.time.Times;
import dev.skein.manager.service.state.Canary;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.service.state.WorkloadGroups;
import dev.skein.model.service.Defaults;
import dev.skein.model.task.TaskStates;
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
import org.jspecify.annotations.Nullable;

/// An update never has more replacements under way than its parallelism. Before its promotion, it
/// never replaces more slots than it has canaries. Remembers the slots that a service's latest
/// update has replaced, and the new tasks until they run or are given up.
final class UpdateInvariant {
  /// Tolerance for the difference between leaders' clocks.
  private static final Duration CLOCK_SKEW = Duration.ofSeconds(5);

  private final TreeMap<String, Update> updates = new TreeMap<>();

  private record Update(long specVersion, TreeSet<String> underWay, TreeSet<Slot> slots) {}

  void check(Commit commit, Instant now) {
    for (var change : commit.changes()) {
      if (change.of(Kinds.TASK) instanceof ObjectChange<Task>(_, var before, var after)
          && before == null
          && after != null
          && replacesAnOlderOne(after, commit)) {
        var update = updates.get(after.getServiceId());
        if (update == null || update.specVersion < after.getSpecVersion()) {
          update = new Update(after.getSpecVersion(), new TreeSet<>(), new TreeSet<>());
          updates.put(after.getServiceId(), update);
        }
        if (hadAPlace(Slot.of(after), commit.before())
            && !followsADrain(after, commit.before())
            && !repairsAQuorum(Slot.of(after), commit.before())) {
          update.underWay.add(after.getId());
        }
        update.slots.add(Slot.of(after));
        noMoreThanTheCanariesAreReplaced(update, after, commit.after());
      }
    }
    for (var each : updates.entrySet()) {
      var underWay = each.getValue().underWay;
      underWay.removeIf(id -> !isUnderWay(commit.after().task(id), commit.after(), now));
      var service = commit.after().service(each.getKey());
      if (service != null && underWay.size() > parallelism(service)) {
        underWay.removeIf(id -> hasLostItsPlace(commit.after().task(id), commit.after()));
        require(
            underWay.size() <= parallelism(service),
            "service %s has %s replaced at once, more than %d",
            service.getSpec().getName(),
            underWay,
            parallelism(service));
      }
    }
  }

  /// Replacing a task that has no node takes nothing down, so it uses none of the parallelism.
  private static boolean hadAPlace(Slot slot, ClusterState state) {
    return SlotHistory.of(state, slot).filling().stream()
        .anyMatch(task -> SlotHistory.mayStillRun(task, state));
  }

  /// Whether the slot is a member that is down, in a clustered workload that has no running
  /// majority. An update replaces all such members at once, so that they can form a quorum.
  private static boolean repairsAQuorum(Slot slot, ClusterState state) {
    var service = state.service(slot.serviceId());
    if (service == null || !WorkloadGroups.isClustered(service)) {
      return false;
    }
    var members =
        WorkloadGroups.memberIds(state, service.getId()).stream()
            .flatMap(id -> state.tasksOfService(id).stream())
            .filter(TaskStates::wantsToRun)
            .toList();
    var running =
        members.stream()
            .filter(task -> task.getStatus().getState() == TaskState.TASK_STATE_RUNNING)
            .map(Slot::of)
            .toList();
    return !running.contains(slot) && 2 * running.size() <= members.size();
  }

  /// Whether a drain has stopped the slot's task, and the update has only replaced the pending
  /// successor. One commit can hold both steps.
  private static boolean followsADrain(Task created, ClusterState state) {
    return created.getWasPending()
        && SlotHistory.of(state, Slot.of(created)).filling().stream()
            .map(task -> state.node(task.getNodeId()))
            .allMatch(node -> node != null && node.hasDrainStartedAt());
  }

  /// Whether the replacement still has no node although nothing of its slot is in its way, because
  /// it gets no address, or its node was lost, drained or paused meanwhile.
  private static boolean hasLostItsPlace(@Nullable Task task, ClusterState state) {
    return task != null
        && SlotHistory.wasNeverAssigned(task)
        && !SlotHistory.of(state, Slot.of(task)).hasOneThatMayRun(state);
  }

  private static void noMoreThanTheCanariesAreReplaced(
      Update update, Task created, ClusterState state) {
    var service = state.service(created.getServiceId());
    if (service == null
        || service.getSpecVersion() != update.specVersion
        || !Canary.isInForce(service)
        || changedWhileItWasPlanned(service, created)) {
      return;
    }
    update.slots.removeIf(slot -> !isFilledBy(update, slot, state));
    var canaries = service.getSpec().getUpdateConfig().getCanary();
    require(
        update.slots.size() <= canaries,
        "service %s has replaced slots %s, more than its %d canaries",
        service.getSpec().getName(),
        update.slots,
        canaries);
  }

  /// A user may have ended a rollback, which has no canaries, before its last plan was committed.
  private static boolean changedWhileItWasPlanned(Service service, Task created) {
    return Times.instant(service.getUpdatedAt())
        .plus(CommitInvariants.RACE)
        .isAfter(Times.instant(created.getCreatedAt()));
  }

  private static boolean isFilledBy(Update update, Slot slot, ClusterState state) {
    return SlotHistory.of(state, slot).filling().stream()
        .anyMatch(task -> task.getSpecVersion() == update.specVersion);
  }

  private static boolean isUnderWay(@Nullable Task task, ClusterState state, Instant now) {
    return task != null
        && TaskStates.wantsToRun(task)
        && TaskStates.isBefore(task.getStatus().getState(), TaskState.TASK_STATE_RUNNING)
        && !SlotHistory.isLost(task, state)
        && now.isBefore(
            Times.instant(task.getCreatedAt())
                .plus(progressDeadline(state.service(task.getServiceId())))
                .minus(CLOCK_SKEW));
  }

  private static Duration progressDeadline(@Nullable Service service) {
    if (service == null) {
      return Defaults.UPDATE_PROGRESS_DEADLINE;
    }
    var update = Defaults.updateProgressDeadline(service.getSpec().getUpdateConfig());
    var rollback = Defaults.updateProgressDeadline(service.getSpec().getRollbackConfig());
    return update.compareTo(rollback) < 0 ? update : rollback;
  }

  /// Whether a new task replaces an older revision's task in its slot, and not one of its own
  /// revision.
  private static boolean replacesAnOlderOne(Task task, Commit commit) {
    if (task.hasJobIteration()) {
      // A new iteration of a job is not an update.
      return false;
    }
    var older = false;
    for (var other : Slot.of(task).tasks(commit.before())) {
      if (TaskStates.wantsToRun(other)) {
        if (other.getSpecVersion() >= task.getSpecVersion()) {
          // The task replaces one that the update made before.
          return false;
        }
        older = true;
      }
    }
    return older;
  }

  private static long parallelism(Service service) {
    var update = Defaults.updateParallelism(service.getSpec().getUpdateConfig());
    var rollback = Defaults.updateParallelism(service.getSpec().getRollbackConfig());
    return update == 0 || rollback == 0 ? Long.MAX_VALUE : Math.max(update, rollback);
  }
}
