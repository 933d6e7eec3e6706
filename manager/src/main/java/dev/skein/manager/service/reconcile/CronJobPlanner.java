package dev.skein.manager.service.reconcile;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.DirtyKey;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.RecordedWait;
import dev.skein.manager.plan.schedule.RequirementsCache;
import dev.skein.manager.service.cron.CronSchedule;
import dev.skein.manager.service.state.JobRuns;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.service.state.SingleAttempts;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.Mode;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.ScheduleConcurrency;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashSet;
import java.util.Set;

/// Begins the runs of scheduled jobs when they are due, or skips them as the schedule's concurrency
/// requires. The job's status records the last due time handled, so no due time has two runs under
/// any leader. Of the due times missed without a leader or in a jump of its clock, only the last
/// begins a run, unless the schedule skips missed runs. [RunTimeouts] ends the runs that last too
/// long.
public final class CronJobPlanner implements Planner {
  /// Maximum concurrent runs of one job, if its schedule allows several.
  public static final int RUNS_MAX = 10;

  /// A run that is later than this was missed. An election of a leader takes far less.
  static final Duration MISSED_AFTER = Duration.ofMinutes(1);

  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    var plan = Plan.builder();
    for (var id : toLookAt(state, dirty)) {
      var service = state.service(id);
      if (service == null || service.getPendingDelete() || !JobRuns.isJob(service)) {
        continue;
      }
      var job = RunTimeouts.enforce(service, state, now);
      if (isOnSchedule(job)) {
        // The timeout of a new run starts in the same change.
        job = RunTimeouts.enforce(look(job, state, now, plan), state, now);
      }
      if (!job.equals(service)) {
        plan.update(job);
      }
      RunTimeouts.nextDeadline(job, state, now)
          .ifPresent(deadline -> plan.wake(new DirtyKey.OfService(id), deadline));
    }
    return plan.build();
  }

  /// The changed services, and the jobs whose changed tasks may start or end a timer, or let a
  /// queued run begin.
  private static Set<String> toLookAt(ClusterState state, DirtyKeys dirty) {
    var ids = new LinkedHashSet<>(dirty.services());
    for (var slot : dirty.slots()) {
      var service = state.service(slot.serviceId());
      if (service != null
          && (service.getSpec().getSchedule().hasTimeout()
              || service.getJobStatus().getQueued()
              || service.getJobStatus().hasTimedOut())) {
        ids.add(service.getId());
      }
    }
    return ids;
  }

  /// Whether the service is a job whose schedule is in force.
  public static boolean isOnSchedule(Service service) {
    return ServiceStates.getsTasks(service)
        && JobRuns.isScheduled(service)
        && !JobRuns.isSuspended(service.getSpec());
  }

  /// Returns the job with its due times handled.
  private Service look(Service job, ClusterState state, Instant now, Plan.Builder plan) {
    var cron = CronSchedule.orNull(job.getSpec().getSchedule());
    if (cron == null) {
      return job;
    }
    var handled = job;
    var seenTo = Times.instant(job.getJobStatus().getScheduledAt());
    var due = cron.last(seenTo, now);
    if (RecordedWait.isImpossible(seenTo, now)) {
      // Due times count from now on; otherwise the job would not run until that future time.
      var again = job.toBuilder();
      again.getJobStatusBuilder().setScheduledAt(Times.timestamp(now));
      handled = again.build();
      seenTo = now;
    } else if (due != null) {
      handled = handleDue(job, state, due, now);
      seenTo = due;
    }
    if (handled.getJobStatus().getQueued() && mayBegin(handled, state)) {
      handled = begun(handled, seenTo, now);
    }
    var next = cron.next(seenTo);
    if (next != null) {
      plan.wake(new DirtyKey.OfService(job.getId()), next);
    }
    return handled;
  }

  private static Service handleDue(Service job, ClusterState state, Instant due, Instant now) {
    var schedule = job.getSpec().getSchedule();
    var handled = job.toBuilder();
    var status = handled.getJobStatusBuilder().setScheduledAt(Times.timestamp(due));
    if (schedule.getSkipMissed() && now.isAfter(due.plus(MISSED_AFTER))) {
      return handled.build();
    }
    if (mayBegin(job, state)) {
      return begun(job, due, now);
    }
    if (schedule.getConcurrency() != ScheduleConcurrency.SCHEDULE_CONCURRENCY_QUEUE
        || status.getQueued()) {
      return skipped(job, due);
    }
    status.setQueued(true);
    return handled.build();
  }

  private static Service begun(Service job, Instant due, Instant now) {
    var begun = job.toBuilder();
    JobRuns.beginNext(begun, now);
    begun.getJobStatusBuilder().setScheduledAt(Times.timestamp(due));
    return begun.build();
  }

  private static Service skipped(Service job, Instant due) {
    var skipped = job.toBuilder();
    skipped
        .getJobStatusBuilder()
        .setScheduledAt(Times.timestamp(due))
        .setSkippedAt(Times.timestamp(due))
        .setSkipped(job.getJobStatus().getSkipped() + 1);
    return skipped.build();
  }

  /// Whether a run that is due now would begin, and not be skipped or queued.
  public static boolean mayBegin(Service job, ClusterState state) {
    return switch (Defaults.concurrency(job.getSpec().getSchedule())) {
      case SCHEDULE_CONCURRENCY_REPLACE -> true;
      case SCHEDULE_CONCURRENCY_ALLOW -> runs(job, state) < RUNS_MAX;
      case SCHEDULE_CONCURRENCY_FORBID,
          SCHEDULE_CONCURRENCY_QUEUE,
          SCHEDULE_CONCURRENCY_UNSPECIFIED,
          UNRECOGNIZED ->
          !goesOn(job, state);
    };
  }

  /// The number of iterations with unfinished tasks.
  private static long runs(Service job, ClusterState state) {
    var revisions = new RequirementsCache(job);
    return state.tasksOfService(job.getId()).stream()
        .filter(task -> isActive(task, revisions, state))
        .map(JobRuns::iteration)
        .distinct()
        .count();
  }

  /// Whether the last run is not over: tasks may still be running, even if asked to stop, or have
  /// yet to run.
  private static boolean goesOn(Service job, ClusterState state) {
    var revisions = new RequirementsCache(job);
    for (var task : state.tasksOfService(job.getId())) {
      if (SlotHistory.mayStillRun(task, state) || isActive(task, revisions, state)) {
        return true;
      }
    }
    return Mode.of(job.getSpec()) == Mode.REPLICATED_JOB && !isOver(job, state);
  }

  /// Whether the job's current run has nothing left to do: each task has completed, or ended and is
  /// not replaced. A task that no node may run is not waited for.
  public static boolean isOver(Service job, ClusterState state) {
    if (job.getJobStatus().getWaiting()) {
      return true;
    }
    var tasks = state.tasksOfService(job.getId());
    if (Mode.of(job.getSpec()) == Mode.REPLICATED_JOB) {
      return new JobSlots(job, tasks, JobRuns.iteration(job))
          .isOver(Defaults.totalCompletions(job.getSpec()));
    }
    var revisions = new RequirementsCache(job);
    for (var task : tasks) {
      if (JobRuns.isPresent(job, task)
          && isActive(task, revisions, state)
          && !(task.getNodeId().isEmpty() && !task.getStatus().getErr().isEmpty())) {
        return false;
      }
    }
    var slots = GlobalServiceSlots.of(job, state);
    return slots.unfilled().isEmpty()
        && (slots.any() || tasks.stream().anyMatch(task -> JobRuns.isPresent(job, task)));
  }

  /// Whether the task is unfinished. A global job does not wait for tasks on a node that is down,
  /// unless they must not be repeated.
  public static boolean isActive(Task task, RequirementsCache job, ClusterState state) {
    return TaskStates.wantsToRun(task)
        && JobSlots.isActive(task, job)
        && !(task.getSlot() == 0
            && SlotHistory.isLost(task, state)
            && !SingleAttempts.isUsed(job.service(), task));
  }
}
