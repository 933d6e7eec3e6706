package dev.skein.manager.floating.plan;

import dev.skein.common.time.Times;
import dev.skein.manager.floating.state.ClusterFloating;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.service.state.JobRuns;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.Comparator;

/// Ties the job of the floating address to the holder, and begins a run for each new holder. The
/// planners of jobs then stop the earlier run, and apply the restart policy.
public final class FloatingJobPlanner implements Planner {
  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    var plan = Plan.builder();
    var job = ClusterFloating.job(state);
    if (job != null) {
      var next = followed(state, job, now);
      if (!next.equals(job)) {
        plan.update(next);
      }
    }
    for (var id : dirty.cluster() ? state.services().keys() : dirty.services()) {
      var former = state.service(id);
      if (former != null
          && former.getJobStatus().getFloatingHolder().getEpoch() != 0
          && !former.equals(job)) {
        // It stays tied, to no node: an update or a schedule would otherwise run it on all of them.
        var freed = former.toBuilder();
        freed.getJobStatusBuilder().setWaiting(true).getFloatingHolderBuilder().clear();
        plan.update(freed.build());
      }
    }
    return plan.build();
  }

  private static Service followed(ClusterState state, Service job, Instant now) {
    var holder = ClusterFloating.holder(state);
    var tie = job.getJobStatus().getFloatingHolder();
    var next = job.toBuilder();
    if (tie.getEpoch() != holder.getEpoch() || !tie.getAddress().equals(holder.getAddress())) {
      JobRuns.beginNext(next, now);
      tie = holder.toBuilder().clearNodeId().clearNodeName().build();
    } else {
      // Another leader's clock may have dated the task, which must not be late for this run too.
      state.tasksOfService(job.getId()).stream()
          .filter(task -> isLate(job, task))
          .map(task -> Times.instant(task.getUpdatedAt()))
          .max(Comparator.naturalOrder())
          .ifPresent(end -> JobRuns.beginNext(next, end.isAfter(now) ? end : now));
    }
    // The provider sends visitors to a node only once that node has the address.
    next.getJobStatusBuilder().setFloatingHolder(ClusterFloating.isHeld(state) ? holder : tie);
    return next.build();
  }

  /// Whether a task on another node has ended after the present run began, as on a former holder
  /// that was cut off. It may have had the last word with the provider.
  private static boolean isLate(Service job, Task task) {
    var status = job.getJobStatus();
    return !task.getNodeId().equals(status.getFloatingHolder().getNodeId())
        && task.getDesiredState() == TaskState.TASK_STATE_SHUTDOWN
        && TaskStates.isTerminal(task.getStatus().getState())
        && Times.compare(task.getUpdatedAt(), status.getLastExecution()) > 0;
  }
}
