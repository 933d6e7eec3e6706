package dev.skein.manager.plan.reap;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.DirtyKey;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.manager.stack.StackRuns;
import dev.skein.manager.upgrade.state.Reboots;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.model.cluster.WatchedTime;
import dev.skein.model.node.NodeStates;
import dev.skein.model.service.Defaults;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ClusterState;
import dev.skein.state.StateLimits;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Removes what is over: stopped tasks that were to be removed, history beyond its limit, revisions
/// that no task runs, and deleted services once their last task is gone. Tasks whose node is gone
/// for good become ORPHANED.
public final class ReapPlanner implements Planner {
  /// How long a node is down before its tasks are orphaned. SwarmKit's value.
  public static final Duration ORPHAN_AFTER = Duration.ofHours(24);

  /// How much of that a leader must have watched without a break. If it had to be all, a manager
  /// that restarts daily would never orphan a task.
  public static final Duration ORPHAN_WATCHED = Duration.ofHours(1);

  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    var round = new Round(state, now);
    for (var id : dirty.nodes()) {
      round.reapNode(id);
    }
    var histories = dirty.histories(state);
    for (var slot : slotsToReap(state, dirty)) {
      round.reapSlot(slot, histories.of(slot));
    }
    for (var id : round.servicesToReap(dirty)) {
      var service = state.service(id);
      if (service != null) {
        round.reapService(service);
      }
    }
    if (round.cluster != null && !round.cluster.equals(state.cluster())) {
      round.plan.update(round.cluster);
    }
    return round.plan.build();
  }

  /// The slots to examine. A changed cluster may have a new history limit for all slots; a changed
  /// service may have ended an update of its own.
  private static Set<Slot> slotsToReap(ClusterState state, DirtyKeys dirty) {
    var slots = LinkedHashSet.<Slot>newLinkedHashSet(dirty.slots().size());
    // The iterations of a job share the history of their place.
    dirty.slots().forEach(slot -> slots.add(slot.place()));
    if (dirty.everything()) {
      return slots;
    }
    if (dirty.cluster()) {
      addThoseWithHistory(state.tasks().values(), slots);
    } else {
      dirty.services().forEach(id -> addThoseWithHistory(state.tasksOfService(id), slots));
    }
    return slots;
  }

  private static void addThoseWithHistory(Iterable<Task> tasks, Set<Slot> slots) {
    for (var task : tasks) {
      if (!TaskStates.wantsToRun(task)) {
        slots.add(Slot.of(task).place());
      }
    }
  }

  private static final class Round {
    private final ClusterState state;
    private final Instant now;
    private final long history;
    private final Plan.Builder plan = Plan.builder();
    private final Set<String> removed = new HashSet<>();
    private final Map<String, Integer> removedOfService = new HashMap<>();
    // With the volume claims of the nodes that this round removes.
    private @Nullable Cluster cluster;

    Round(ClusterState state, Instant now) {
      this.state = state;
      this.now = now;
      this.cluster = state.cluster();
      var asked = Defaults.taskHistory(state.clusterOrEmpty());
      // Once the cluster is half full, history must not take the place of tasks that are to run.
      this.history = state.tasks().size() > StateLimits.TASKS / 2 ? 1 : asked;
    }

    /// Removes an ephemeral node that was down for long enough, which orphans its tasks too.
    /// Examines other down nodes again when their tasks are to be orphaned.
    void reapNode(String id) {
      var node = state.node(id);
      if (node == null || !NodeStates.isDown(node)) {
        return;
      }
      if (isEphemeral(node) && !now.isBefore(removeAt(node))) {
        if (cluster != null && VolumeClaimHolders.leavesClaims(state, node)) {
          cluster = VolumeClaimHolders.withRemoved(state, cluster, node);
        }
        plan.remove(node);
        return;
      }
      if (now.isBefore(orphanAt(node))) {
        plan.wake(new DirtyKey.OfNode(id), orphanAt(node));
      }
      if (isEphemeral(node)) {
        plan.wake(new DirtyKey.OfNode(id), removeAt(node));
      }
    }

    /// Managers are never removed: they count for the quorum until someone demotes them. Nor is a
    /// node that may still write to a share, because its removal would start a second writer.
    private static boolean isEphemeral(Node node) {
      return node.getSpec().getEphemeral()
          && node.getLostWritersCount() == 0
          && !node.hasManagerStatus()
          && node.getSpec().getRole() != NodeRole.NODE_ROLE_MANAGER;
    }

    /// A node whose turn it is to reboot is expected back until that step's time is over.
    private Instant removeAt(Node node) {
      var due = downSince(node).plus(Defaults.ephemeralAfter(node.getSpec()));
      var reboot = Reboots.of(state);
      var expected = reboot.getNodeId().equals(node.getId()) ? Reboots.deadline(reboot) : due;
      return expected.isAfter(due) ? expected : due;
    }

    private Instant orphanAt(Node node) {
      var due = Times.instant(node.getStatus().getSince()).plus(ORPHAN_AFTER);
      var watched = downSince(node).plus(ORPHAN_WATCHED);
      return due.isAfter(watched) ? due : watched;
    }

    private Instant downSince(Node node) {
      return WatchedTime.since(state.cluster(), Times.instant(node.getStatus().getSince()));
    }

    void reapSlot(Slot slot, SlotHistory lineage) {
      var kept = lineage.tasks().size();
      for (var task : lineage.tasks()) {
        if (isToForget(task)) {
          remove(task);
          kept--;
        } else {
          orphanIfGivenUp(task);
        }
      }
      var limit = historyLimit(state.service(slot.serviceId()));
      for (var task : lineage.tasks()) {
        if (kept > limit && isHistory(task) && !removed.contains(task.getId())) {
          remove(task);
          kept--;
        }
      }
    }

    /// During an update, more history is kept: it shows how the update's tasks ended.
    private long historyLimit(@Nullable Service service) {
      if (history < 0) {
        return Long.MAX_VALUE;
      }
      return service != null && UpdateStates.isRolling(service) ? Math.max(history, 2) : history;
    }

    /// Whether the task is no history: no node ever had it, or it is to be removed and has stopped
    /// as far as the managers know.
    private boolean isToForget(Task task) {
      if (TaskStates.wantsToRun(task)) {
        return false;
      }
      return SlotHistory.wasNeverAssigned(task)
          || (task.getDesiredState() == TaskState.TASK_STATE_REMOVE
              && !SlotHistory.mayStillRun(task, state));
    }

    private static boolean isHistory(Task task) {
      return !TaskStates.wantsToRun(task) && TaskStates.isTerminal(task.getStatus().getState());
    }

    private void orphanIfGivenUp(Task task) {
      if (task.getNodeId().isEmpty() || TaskStates.isTerminal(task.getStatus().getState())) {
        return;
      }
      var node = state.node(task.getNodeId());
      if (node == null) {
        orphan(task, "the node was removed from the cluster");
      } else if (NodeStates.isDown(node) && !now.isBefore(orphanAt(node))) {
        orphan(task, "the node has been down for " + ORPHAN_AFTER.toHours() + " hours");
      }
    }

    private void orphan(Task task, String why) {
      plan.observe(
          task,
          task.getStatus().toBuilder()
              .setState(TaskState.TASK_STATE_ORPHANED)
              .setTimestamp(Times.timestamp(now))
              .setMessage("orphaned")
              .setErr(why)
              .clearErrCode()
              .build());
    }

    private void remove(Task task) {
      plan.remove(task);
      removed.add(task.getId());
      removedOfService.merge(task.getServiceId(), 1, Integer::sum);
    }

    /// The services that may be finished: those that changed, lost a task or are being removed.
    Set<String> servicesToReap(DirtyKeys dirty) {
      var ids = new HashSet<>(removedOfService.keySet());
      ids.addAll(dirty.services());
      for (var slot : dirty.slots()) {
        var service = state.service(slot.serviceId());
        if (service != null && service.getPendingDelete()) {
          ids.add(service.getId());
        }
      }
      return new TreeSet<>(ids);
    }

    void reapService(Service service) {
      var left =
          state.taskCountOfService(service.getId())
              - removedOfService.getOrDefault(service.getId(), 0);
      if (service.getPendingDelete()) {
        if (left == 0) {
          plan.remove(service);
        }
      } else if (service.hasOneOff()) {
        // A run whose client has gone is not renewed. Without a leader, no client can renew.
        var renewedAt = Times.instant(service.getOneOff().getExpiresAt()).minus(StackRuns.LEASE);
        var end = WatchedTime.since(state.cluster(), renewedAt).plus(StackRuns.LEASE);
        if (now.isBefore(end)) {
          plan.wake(new DirtyKey.OfService(service.getId()), end);
        } else {
          plan.update(service.toBuilder().setPendingDelete(true).build());
        }
      } else if (service.getRevisionsCount() > 0) {
        pruneRevisions(service);
      }
    }

    private void pruneRevisions(Service service) {
      var used = new HashSet<Long>();
      for (var task : state.tasksOfService(service.getId())) {
        if (!removed.contains(task.getId())) {
          used.add(task.getSpecVersion());
        }
      }
      var pruned = service.toBuilder().clearRevisions();
      for (var revision : service.getRevisionsList()) {
        if (used.contains(revision.getVersion())
            && revision.getVersion() != service.getSpecVersion()) {
          pruned.addRevisions(revision);
        }
      }
      if (pruned.getRevisionsCount() != service.getRevisionsCount()) {
        plan.update(pruned.build());
      }
    }
  }
}
