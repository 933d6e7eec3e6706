package dev.skein.system.sim;

import static dev.skein.system.sim.CommitInvariants.require;

import dev.skein.common.time.Times;
import dev.skein.manager.service.cron.CronException;
import dev.skein.manager.service.cron.CronSchedule;
import dev.skein.manager.service.reconcile.CronJobPlanner;
import dev.skein.manager.service.state.JobRuns;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.model.service.Defaults;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.ScheduleConcurrency;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import dev.skein.state.Commit;
import dev.skein.state.Kinds;
import dev.skein.state.ObjectChange;
import java.time.Duration;
import java.time.Instant;
import java.util.TreeSet;

/// No due time of a job has two runs, no run begins before it is due, and runs that must not
/// overlap don't.
final class ScheduleInvariants {
  /// Leaders' clocks differ, and a leader may count ahead of its own clock to allow for that.
  private static final Duration CLOCKS_APART_MAX = Duration.ofSeconds(3);

  private ScheduleInvariants() {}

  static void check(Commit commit, Instant now) {
    for (var change : commit.changes()) {
      if (change.of(Kinds.SERVICE) instanceof ObjectChange<Service>(_, var before, var after)
          && before != null
          && after != null
          && JobRuns.isScheduled(before)
          && before.getSpec().equals(after.getSpec())) {
        byItsScheduleAlone(before, after, commit, now);
      }
    }
  }

  private static void byItsScheduleAlone(
      Service before, Service after, Commit commit, Instant now) {
    var isBegun = JobRuns.iteration(before) != JobRuns.iteration(after);
    var isSkipped = before.getJobStatus().getSkipped() != after.getJobStatus().getSkipped();
    if (!isBegun && !isSkipped) {
      return;
    }
    var name = after.getSpec().getName();
    var due = Times.instant(after.getJobStatus().getScheduledAt());
    require(
        Times.instant(before.getJobStatus().getScheduledAt()).isBefore(due),
        "job %s saw twice to what was due at %s",
        name,
        due);
    require(
        isDue(after, due) && !due.isAfter(now.plus(CLOCKS_APART_MAX)),
        "job %s saw at %s to what was due at %s",
        name,
        now,
        due);
    if (isBegun) {
      require(
          JobRuns.iteration(after) == JobRuns.iteration(before) + 1,
          "job %s went from iteration %d to %d",
          name,
          JobRuns.iteration(before),
          JobRuns.iteration(after));
      mayBegin(before, commit.before(), Times.instant(after.getUpdatedAt()));
    }
  }

  private static boolean isDue(Service job, Instant due) {
    try {
      return due.equals(
          CronSchedule.of(job.getSpec().getSchedule()).last(due.minusSeconds(1), due));
    } catch (CronException notUnderstood) {
      return false;
    }
  }

  private static void mayBegin(Service job, ClusterState state, Instant planned) {
    var going = new TreeSet<Long>();
    for (var task : state.tasksOfService(job.getId())) {
      var node = state.node(task.getNodeId());
      // The planner can't know a node that came back while it planned.
      var isBack =
          node != null
              && Times.instant(node.getUpdatedAt()).plus(CommitInvariants.RACE).isAfter(planned);
      if (SlotHistory.mayStillRun(task, state) && !isBack) {
        going.add(JobRuns.iteration(task));
      }
      var isForbidden =
          Defaults.concurrency(job.getSpec().getSchedule())
              == ScheduleConcurrency.SCHEDULE_CONCURRENCY_FORBID;
      require(
          !isForbidden || going.isEmpty(),
          "job %s, whose runs may not overlap, begins one while task %s is %s",
          job.getSpec().getName(),
          task.getId(),
          task.getStatus().getState());
      going.removeIf(
          iteration -> !TaskStates.wantsToRun(task) && iteration == JobRuns.iteration(task));
    }
    require(
        !JobRuns.allowsSeveral(job) || going.size() < CronJobPlanner.RUNS_MAX,
        "job %s begins a run while iterations %s go on",
        job.getSpec().getName(),
        going);
  }
}
