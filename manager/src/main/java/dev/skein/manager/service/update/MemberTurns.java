package dev.skein.manager.service.update;

import dev.skein.common.time.Times;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.manager.service.state.WorkloadGroups;
import dev.skein.manager.service.successor.Successors;
import dev.skein.manager.service.successor.Successors.Reason;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.UpdateCode;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// Decides when an update may replace a healthy member of a clustered workload. The services of a
/// group update one after the other, so that a bad revision is noticed before it reaches a second.
final class MemberTurns {
  private MemberTurns() {}

  /// Takes the slot's share of the budget if its turn has come.
  ///
  /// @return what the update waits for, or null if it may replace the slot now
  static @Nullable String take(
      ClusterState state, Service service, Task task, Successors successors) {
    var budget = successors.budget(service);
    if (!budget.serves(Slot.of(task))) {
      return null;
    }
    var earlier = earlierUpdate(state, service);
    if (earlier != null) {
      return earlier;
    }
    if (successors.takeBudget(Reason.UPDATE, service, task)) {
      return null;
    }
    var disrupted = budget.disrupted();
    var owner = disrupted == null ? null : state.service(disrupted.serviceId());
    return disrupted == null || owner == null
        ? "--max-unavailable lets no member of its cluster stop"
        : "%s, a member of the same cluster, is not ready".formatted(disrupted.name(state, owner));
  }

  /// Returns what the update waits for even with its members that are down, or null. A member that
  /// went down while the update waited for its turn restarts with its working revision. One that
  /// was down already is replaced at once, because the update may be its fix.
  static @Nullable String holdsAll(ClusterState state, Service service) {
    return awaitsFirstTurn(state, service) ? earlierUpdate(state, service) : null;
  }

  /// Whether the update has had to wait, and has replaced nothing. A rollback never counts.
  private static boolean awaitsFirstTurn(ClusterState state, Service service) {
    return WorkloadGroups.isGrouped(service)
        && service.getUpdateStatus().hasWaitingSince()
        && !UpdateStates.isRestored(state, service)
        && !hasBegun(state, service);
  }

  private static @Nullable String earlierUpdate(ClusterState state, Service service) {
    for (var other : WorkloadGroups.members(state, service)) {
      if (goesFirst(state, other, service)) {
        return describe(other, UpdateStates.isPaused(other) ? "is paused" : "has not finished");
      }
    }
    return null;
  }

  /// Words the state of another member's update.
  static String describe(Service other, String progress) {
    return "the update of %s, a member of the same cluster, %s"
        .formatted(other.getSpec().getName(), progress);
  }

  /// Returns a service of the group whose update is paused while this one waits for its turn, or
  /// null. This one must pause too, or it would go ahead as soon as the other is changed again.
  static @Nullable Service pausedBefore(ClusterState state, Service service) {
    if (!awaitsFirstTurn(state, service)) {
      return null;
    }
    return WorkloadGroups.members(state, service).stream()
        .filter(other -> UpdateStates.isPaused(other) && goesFirst(state, other, service))
        .findFirst()
        .orElse(null);
  }

  /// Whether another service of the group is being updated first. That update has its own deadline.
  static boolean followsAnother(ClusterState state, Service service) {
    return WorkloadGroups.members(state, service).stream()
        .anyMatch(other -> UpdateStates.isRolling(other) && goesFirst(state, other, service));
  }

  /// Returns a service of the group whose update was rolled back, automatically or by a user, while
  /// this one waited for its turn, or null. The services of a cluster usually get the same change.
  static @Nullable Service failedBefore(ClusterState state, Service service, Instant begunAt) {
    if (!WorkloadGroups.isGrouped(service)
        || UpdateStates.isRollingBack(service)
        || hasBegun(state, service)) {
      return null;
    }
    return WorkloadGroups.members(state, service).stream()
        .filter(MemberTurns::wasRolledBack)
        .filter(other -> Times.instant(other.getUpdateStatus().getStartedAt()).isAfter(begunAt))
        .findFirst()
        .orElse(null);
  }

  private static boolean wasRolledBack(Service service) {
    return UpdateStates.hasRolledBackByItself(service)
        || service.getUpdateStatus().getMessageCode() == UpdateCode.UPDATE_CODE_MANUAL_ROLLBACK;
  }

  /// Several updates can have begun, because members that are down are replaced at once.
  private static boolean goesFirst(ClusterState state, Service other, Service service) {
    return !other.getId().equals(service.getId())
        && hasBegun(state, other)
        && (UpdateStates.isPaused(other)
            || !hasBegun(state, service)
            || other.getId().compareTo(service.getId()) < 0);
  }

  private static boolean hasBegun(ClusterState state, Service service) {
    return (UpdateStates.isRolling(service) || UpdateStates.isPaused(service))
        && state.tasksOfService(service.getId()).stream()
            .anyMatch(
                task -> TaskStates.wantsToRun(task) && SpecRevisions.isCurrent(service, task));
  }
}
