package dev.skein.manager.singleton.lease;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.DirtyKey;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.RecordedWait;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.singleton.state.LeaseHolders;
import dev.skein.manager.singleton.state.ShareWriters;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.cluster.WatchedTime;
import dev.skein.model.node.NodeStates;
import dev.skein.model.service.Defaults;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.LostWriter;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;
import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Records on a node that is down which [ShareWriters] it may still run, until each is known to
/// have stopped. The record outlives the task and its service, and ends with the node's removal.
///
/// Runs before the planners that replace or forget the tasks of that node.
public final class LostWriterPlanner implements Planner {
  /// For a node that has returned to learn that a task is gone, and to kill it.
  private static final Duration STOP_MARGIN = Duration.ofSeconds(10);

  /// The nodes with such records, which any change may release. Derived from the state.
  private final Set<String> watched = new TreeSet<>();

  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    var plan = Plan.builder();
    if (FeatureLevels.level(state.cluster()) < Feature.FEATURE_SAFE_DEFAULTS_VALUE) {
      return plan.build();
    }
    var ids = new TreeSet<>(watched);
    ids.addAll(dirty.nodes());
    watched.clear();
    for (var id : ids) {
      var node = state.node(id);
      if (node != null && (NodeStates.isDown(node) || node.getLostWritersCount() > 0)) {
        new Round(state, node, now, plan).update(dirty.nodes().contains(id));
      }
    }
    return plan.build();
  }

  private final class Round {
    private final ClusterState state;
    private final Node node;
    private final Instant now;
    private final Plan.Builder plan;

    Round(ClusterState state, Node node, Instant now, Plan.Builder plan) {
      this.state = state;
      this.node = node;
      this.now = now;
      this.plan = plan;
    }

    void update(boolean hasChanged) {
      var writers = new LinkedHashMap<String, LostWriter>();
      node.getLostWritersList().forEach(writer -> writers.put(writer.getTaskId(), writer));
      if (hasChanged && NodeStates.isDown(node)) {
        for (var task : state.tasksOfNode(node.getId())) {
          writers.computeIfAbsent(task.getId(), _ -> mayHaveStarted(task) ? writerOf(task) : null);
        }
      }
      var kept = writers.values().stream().filter(writer -> !isReleased(writer)).toList();
      if (!kept.isEmpty()) {
        watched.add(node.getId());
      }
      if (!kept.equals(node.getLostWritersList())) {
        plan.update(node.toBuilder().clearLostWriters().addAllLostWriters(kept).build());
      }
    }

    /// The node's last reports may be missing, so what it was told counts. A task that was only to
    /// be ready, and was given up after the node went down, never got the order to start.
    private boolean mayHaveStarted(Task task) {
      var observed = task.getStatus().getState();
      if (SlotHistory.wasNeverAssigned(task) || TaskStates.isTerminal(observed)) {
        return false;
      }
      return TaskStates.wantsToRun(task)
          ? task.getDesiredState() == TaskState.TASK_STATE_RUNNING
          : !TaskStates.isBefore(observed, TaskState.TASK_STATE_STARTING)
              || Times.compare(task.getUpdatedAt(), node.getStatus().getSince()) < 0;
    }

    private @Nullable LostWriter writerOf(Task task) {
      var service = state.service(task.getServiceId());
      if (service == null || ShareWriters.ownFiles(service, task).isEmpty()) {
        return null;
      }
      var grace = Defaults.stopGracePeriod(SpecRevisions.template(service, task.getSpecVersion()));
      return LostWriter.newBuilder()
          .setTaskId(task.getId())
          .setService(service.getSpec().getName())
          .addAllFiles(ShareWriters.ownFiles(service, task))
          .setLeased(task.getSingleton())
          .setStopGracePeriod(Times.proto(grace))
          .build();
    }

    private boolean isReleased(LostWriter writer) {
      var task = state.task(writer.getTaskId());
      var hasStopped =
          (task == null || task.getStatus().getState() == TaskState.TASK_STATE_ORPHANED)
              ? hasHadTimeToStop(writer)
              : isAccountedFor(task);
      return hasStopped
          || isFenced(writer)
          || isSuperseded(writer)
          // A machine stops its tasks when it leaves the cluster.
          || VolumeClaimHolders.heir(state, node) != null;
    }

    private boolean isFenced(LostWriter writer) {
      return writer.getLeased()
          && !LeaseHolders.isIncomplete(state.clusterOrEmpty())
          && LeaseHolders.all(state).stream()
              .noneMatch(lease -> lease.getTaskId().equals(writer.getTaskId()));
    }

    /// Whether another task already writes to the files, because the user has allowed that.
    private boolean isSuperseded(LostWriter writer) {
      var service = state.serviceByName(writer.getService());
      return service != null
          && state.tasksOfService(service.getId()).stream()
              .filter(task -> TaskStates.isLive(task) && TaskStates.isRunning(task))
              .filter(task -> !SlotHistory.isLost(task, state))
              .anyMatch(task -> ShareWriters.sharesFiles(service, task, writer));
    }

    /// Whether the task has ended, or continues, or a failover or restore has declared it lost.
    private boolean isAccountedFor(Task task) {
      return TaskStates.isTerminal(task.getStatus().getState())
          || task.getVolumesMoved()
          || (TaskStates.wantsToRun(task) && !NodeStates.isDown(node));
    }

    /// No report tells the end of a task that the managers have given up. The drain of its
    /// connections and the stop itself may each take the grace period.
    private boolean hasHadTimeToStop(LostWriter writer) {
      if (!NodeStates.isReady(node)) {
        return false;
      }
      var since = WatchedTime.since(state.cluster(), Times.instant(node.getStatus().getSince()));
      var stop = Times.duration(writer.getStopGracePeriod()).multipliedBy(2).plus(STOP_MARGIN);
      var due = new RecordedWait(since, stop).end(now);
      if (now.isBefore(due)) {
        plan.wake(new DirtyKey.OfNode(node.getId()), due);
      }
      return !now.isBefore(due);
    }
  }
}
