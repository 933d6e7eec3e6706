package dev.skein.manager.service.state;

import dev.skein.common.time.Times;
import dev.skein.manager.service.cron.CronSchedule;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.Mode;
import dev.skein.proto.v1.JobStatus;
import dev.skein.proto.v1.ScheduleConcurrency;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.Version;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// The runs of a job. Each run is an iteration, which begins with none of its tasks done. Tasks of
/// earlier iterations are history, unless the job's schedule allows concurrent runs.
///
/// A job without a schedule runs when it is created and whenever the content of its tasks changes.
/// A scheduled job runs at its due times and when it is forced to; a changed spec applies to later
/// runs, and to tasks that the current one has yet to begin.
public final class JobRuns {
  private JobRuns() {}

  public static boolean isJob(Service service) {
    return Mode.of(service.getSpec()).isJob();
  }

  public static boolean isScheduled(Service service) {
    return isJob(service) && service.getSpec().hasSchedule();
  }

  /// Whether the schedule is suspended: no completions are wanted.
  public static boolean isSuspended(ServiceSpec spec) {
    return spec.hasSchedule()
        && Mode.of(spec) == Mode.REPLICATED_JOB
        && Defaults.totalCompletions(spec) == 0;
  }

  /// Begins a new job, whose spec is set: with its first iteration, numbered 0, or by waiting for
  /// its schedule.
  public static void begin(Service.Builder job, Instant now) {
    var status = JobStatus.newBuilder().setJobIteration(Version.getDefaultInstance());
    if (job.getSpec().hasSchedule()) {
      status.setWaiting(true).setScheduledAt(Times.timestamp(now));
    } else {
      status.setLastExecution(Times.timestamp(now));
    }
    job.setJobStatus(status);
  }

  /// Begins the next iteration. Tasks of the current one are stopped, unless the schedule allows
  /// concurrent runs.
  public static void beginNext(Service.Builder job, Instant now) {
    var status = job.getJobStatusBuilder();
    var iteration = status.getJobIteration().getIndex() + 1;
    status
        .setJobIteration(Version.newBuilder().setIndex(iteration))
        .setLastExecution(Times.timestamp(now))
        .clearWaiting()
        .clearQueued();
  }

  /// Applies a changed spec to the runs of a job.
  ///
  /// @param before the job as it was
  /// @param job the job with its new spec and, if that changes what tasks run, its new revision
  public static void respecify(Service before, Service.Builder job, Instant now) {
    if (!job.getSpec().hasSchedule()) {
      job.getJobStatusBuilder().clearScheduledAt().clearQueued();
      if (before.getSpecVersion() != job.getSpecVersion()) {
        beginNext(job, now);
      }
      return;
    }
    var schedule = job.getSpec().getSchedule();
    var earlier = before.getSpec().getSchedule();
    if (!before.getSpec().hasSchedule()
        || !earlier.getExpression().equals(schedule.getExpression())
        || !earlier.getTimezone().equals(schedule.getTimezone())
        || isSuspended(before.getSpec())) {
      // Skip the runs that a new or formerly suspended schedule would have begun by now.
      job.getJobStatusBuilder().setScheduledAt(Times.timestamp(now)).clearQueued();
    }
    if (isSuspended(job.getSpec())) {
      job.getJobStatusBuilder().setWaiting(true);
    } else if (before.getSpec().getTaskTemplate().getForceUpdate()
        != job.getSpec().getTaskTemplate().getForceUpdate()) {
      beginNext(job, now);
    }
  }

  /// Whether a job's task belongs to the current iteration. True for all tasks of other services.
  public static boolean isPresent(Service service, Task task) {
    return !isJob(service) || iteration(task) == iteration(service);
  }

  /// Whether a job's task belongs to an iteration that continues: the current one, or an earlier
  /// one if the schedule allows concurrent runs and it has not timed out.
  public static boolean goesOn(Service job, Task task) {
    var status = job.getJobStatus();
    var hasTimedOut =
        status.hasTimedOut() && iteration(task) <= status.getTimedOut().getIteration();
    return !status.getWaiting() && (isPresent(job, task) || (allowsSeveral(job) && !hasTimedOut));
  }

  /// Whether a run may continue beside the next one.
  public static boolean allowsSeveral(Service job) {
    return Defaults.concurrency(job.getSpec().getSchedule())
        == ScheduleConcurrency.SCHEDULE_CONCURRENCY_ALLOW;
  }

  /// The number of a job's current iteration; 0 for other services.
  public static long iteration(Service job) {
    return job.getJobStatus().getJobIteration().getIndex();
  }

  /// The number of a task's iteration; 0 if it belongs to no job.
  public static long iteration(Task task) {
    return task.getJobIteration().getIndex();
  }

  public static boolean isComplete(Task task) {
    return task.getStatus().getState() == TaskState.TASK_STATE_COMPLETE;
  }

  /// A scheduled job's next due time after the last one handled; null if there is none.
  public static @Nullable Instant nextDue(Service job) {
    var cron = isSuspended(job.getSpec()) ? null : CronSchedule.orNull(job.getSpec().getSchedule());
    return cron == null ? null : cron.next(Times.instant(job.getJobStatus().getScheduledAt()));
  }
}
