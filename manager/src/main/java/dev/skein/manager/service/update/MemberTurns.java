package dev.skein.manager.service.update;

import dev.skein.common.time.Times;
import dev.skein.manager.service.state.DisruptionBudget;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.manager.service.state.WorkloadGroups;
import dev.skein.manager.service.successor.Successors;
import dev.skein.manager.service.successor.Successors.Reason;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.UpdateCode;
import dev.skein.proto.v1.UpdateStatus;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Decides when an update may replace a member of a clustered workload. The services of a group
/// update one after the other, so that a bad revision is noticed before it reaches a second.
///
/// An update that replaces a member while a majority is healthy is a *trial* of its revision, and
/// even members that are down wait for the result. Without that majority, any revision may fail for
/// lack of a quorum. The update is then a *repair*, and replaces all members that are down at once.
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

  /// Returns the trial in another service that even members that are down wait for, or null. They
  /// restart with their working revision meanwhile. A rollback waits for none.
  static @Nullable String findAwaitedTrial(ClusterState state, Service service) {
    return findPreceding(state, service).stream()
        .filter(other -> other.getUpdateStatus().getIsTrial())
        .map(MemberTurns::describeUnfinished)
        .findFirst()
        .orElse(null);
  }

  /// Whether the service's update is a repair.
  static boolean isRepair(ClusterState state, Service service) {
    return WorkloadGroups.isClustered(service)
        && !service.getUpdateStatus().getIsTrial()
        && !DisruptionBudget.of(state, service).hasHealthyMajority();
  }

  /// Records in the status whether the update is a trial, and which updates it waits for.
  ///
  /// @param beginsTrial whether the update has just replaced a member, and is no repair
  static UpdateStatus recordTurn(
      ClusterState state, Service service, UpdateStatus status, boolean beginsTrial) {
    if (!WorkloadGroups.isClustered(service)
        || FeatureLevels.level(state.cluster()) < Feature.FEATURE_SAFE_DEFAULTS_VALUE) {
      return status;
    }
    var isTrial = beginsTrial || (status.getIsTrial() && !hasPassedTrial(state, service, status));
    var changed = status.toBuilder().setIsTrial(isTrial).clearFollows();
    findPreceding(state, service)
        .forEach(other -> changed.putFollows(other.getId(), other.getSpecVersion()));
    return changed.build();
  }

  /// Whether the update waits although all its own members run. It may be waiting for a member that
  /// only another service's update can fix, so that update must not wait in turn.
  private static boolean hasPassedTrial(ClusterState state, Service service, UpdateStatus status) {
    return WorkloadGroups.isGrouped(service)
        && status.hasWaitingSince()
        && DisruptionBudget.missing(state, service) == 0;
  }

  /// Whether the update belongs to a group, and has replaced nothing. A rollback never counts.
  private static boolean awaitsFirstTurn(ClusterState state, Service service) {
    return WorkloadGroups.isGrouped(service)
        && !UpdateStates.isRestored(state, service)
        && !hasBegun(state, service);
  }

  /// Returns the services whose updates have begun while this one awaits its first turn.
  private static List<Service> findPreceding(ClusterState state, Service service) {
    return awaitsFirstTurn(state, service)
        ? WorkloadGroups.members(state, service).stream()
            .filter(other -> goesFirst(state, other, service))
            .toList()
        : List.of();
  }

  private static String describeUnfinished(Service other) {
    return describe(other, UpdateStates.isPaused(other) ? "is paused" : "has not finished");
  }

  private static @Nullable String earlierUpdate(ClusterState state, Service service) {
    for (var other : WorkloadGroups.members(state, service)) {
      if (goesFirst(state, other, service)) {
        return describeUnfinished(other);
      }
    }
    return null;
  }

  /// Words the state of another member's update.
  static String describe(Service other, String progress) {
    return "the update of %s, a member of the same cluster, %s"
        .formatted(other.getSpec().getName(), progress);
  }

  /// Describes an update that this one has waited for and that is paused or will never complete, or
  /// returns null. This one must then pause, or it would go ahead once the other is healthy again.
  static @Nullable String findInterruption(ClusterState state, Service service) {
    var follows = service.getUpdateStatus().getFollowsMap();
    if (follows.isEmpty() || !awaitsFirstTurn(state, service)) {
      return null;
    }
    for (var other : WorkloadGroups.members(state, service)) {
      var version = follows.get(other.getId());
      if (version != null && version != other.getSpecVersion()) {
        return describe(other, "was replaced before it had finished");
      } else if (version != null && UpdateStates.isPaused(other)) {
        return describeUnfinished(other);
      }
    }
    return null;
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

  /// Several updates can have begun, because a repair replaces members that are down at once.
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
