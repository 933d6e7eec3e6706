package dev.skein.manager.service.query;

import dev.skein.common.time.Times;
import dev.skein.manager.service.reconcile.CronJobPlanner;
import dev.skein.manager.service.reconcile.GlobalServiceSlots;
import dev.skein.manager.service.state.JobRuns;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.ManualJobs;
import dev.skein.model.service.Mode;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;

/// Explains the progress of a job's current run, and when the next run begins.
final class JobExplanation {
  private final Service job;
  private final ClusterState state;
  private final Instant now;
  private final List<Task> toExplain = new ArrayList<>();
  private final TreeSet<Long> earlierRuns = new TreeSet<>();
  private int running;
  private int completed;
  private int failed;
  private int filled;

  JobExplanation(ClusterState state, Service job, Instant now) {
    this.job = job;
    this.state = state;
    this.now = now;
    for (var task : state.tasksOfService(job.getId())) {
      if (TaskStates.wantsToRun(task) && JobRuns.goesOn(job, task)) {
        count(task);
      }
    }
  }

  private void count(Task task) {
    var status = task.getStatus().getState();
    var isOver = TaskStates.isTerminal(status);
    if (!JobRuns.isPresent(job, task)) {
      if (!isOver) {
        earlierRuns.add(JobRuns.iteration(task));
      }
    } else {
      filled += GlobalServiceSlots.isStranded(task, state) ? 0 : 1;
      if (status == TaskState.TASK_STATE_COMPLETE) {
        completed++;
      } else if (isOver) {
        failed++;
      } else if (status == TaskState.TASK_STATE_RUNNING) {
        running++;
      }
    }
    if (!SlotStatusText.isWell(task, state) && status != TaskState.TASK_STATE_COMPLETE) {
      toExplain.add(task);
    }
  }

  /// Returns the tasks that are neither complete nor running well.
  List<Task> toExplain() {
    return toExplain;
  }

  boolean isAsDesired() {
    return toExplain.isEmpty();
  }

  /// Whether the current run is over.
  boolean isOver() {
    return CronJobPlanner.isOver(job, state);
  }

  /// Number of tasks that the current run must complete.
  long total() {
    return Mode.of(job.getSpec()) == Mode.REPLICATED_JOB
        ? Defaults.totalCompletions(job.getSpec())
        : filled
            + (job.getJobStatus().getWaiting()
                ? 0
                : GlobalServiceSlots.of(job, state).unfilled().size());
  }

  int completed() {
    return completed;
  }

  List<String> sentences() {
    var sentences = new ArrayList<String>();
    sentences.add(
        "Job %s is %s: %s."
            .formatted(
                job.getSpec().getName(), isAsDesired() ? "as desired" : "not as desired", run()));
    if (!earlierRuns.isEmpty()) {
      sentences.add(
          earlierRuns.size() == 1
              ? "An earlier run goes on beside it, iteration %d.".formatted(earlierRuns.first())
              : "%d earlier runs go on beside it, the first of them iteration %d."
                  .formatted(earlierRuns.size(), earlierRuns.first()));
    }
    if (JobRuns.isScheduled(job)) {
      sentences.add(schedule());
    }
    if (job.getJobStatus().getQueued()) {
      sentences.add("The next run is queued, and begins when this one has ended.");
    }
    if (job.getJobStatus().getSkipped() > 0) {
      sentences.add(skipped());
    }
    return sentences;
  }

  private String run() {
    var status = job.getJobStatus();
    if (status.getWaiting()) {
      return status.hasLastExecution()
          ? "no run goes on; the last one, iteration %d, began at %s"
              .formatted(JobRuns.iteration(job), seconds(Times.instant(status.getLastExecution())))
          : "it has not run yet";
    }
    return "of its run that began at %s, iteration %d, %d of %d tasks have completed%s%s"
        .formatted(
            seconds(Times.instant(status.getLastExecution())),
            JobRuns.iteration(job),
            completed,
            total(),
            running == 0 ? "" : ", %d %s".formatted(running, running == 1 ? "runs" : "run"),
            failed == 0 ? "" : ", %d ended without completing".formatted(failed));
  }

  private String schedule() {
    if (ManualJobs.isManual(job.getSpec())) {
      return "It is a manual job, which runs only on request.";
    }
    var schedule = job.getSpec().getSchedule();
    var text =
        "It is scheduled by \"%s\" (%s)"
            .formatted(
                schedule.getExpression(),
                schedule.getTimezone().isEmpty() ? "UTC" : schedule.getTimezone());
    if (JobRuns.isSuspended(job.getSpec())) {
      return text
          + " but suspended, because 0 tasks shall complete: go on with"
          + " 'skein service scale %s=1'.".formatted(job.getSpec().getName());
    }
    var next = JobRuns.nextDue(job);
    if (next == null) {
      return text + " and never runs again.";
    }
    return text
        + ": the next run is due at %s, %s."
            .formatted(
                next,
                next.isAfter(now)
                    ? "in %d s".formatted(Math.max(1, Duration.between(now, next).toSeconds()))
                    : "now");
  }

  private String skipped() {
    var status = job.getJobStatus();
    return "%d due %s skipped so far, the last at %s, because %s."
        .formatted(
            status.getSkipped(),
            status.getSkipped() == 1 ? "run was" : "runs were",
            Times.instant(status.getSkippedAt()),
            JobRuns.allowsSeveral(job)
                ? "%d runs, as many as may, went on".formatted(CronJobPlanner.RUNS_MAX)
                : "the run before went on");
  }

  private static Instant seconds(Instant time) {
    return time.truncatedTo(ChronoUnit.SECONDS);
  }
}
