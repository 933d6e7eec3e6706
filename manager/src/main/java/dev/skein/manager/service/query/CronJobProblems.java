package dev.skein.manager.service.query;

import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_JOB_FAILED;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_JOB_STUCK;

import dev.skein.common.time.Times;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.plan.schedule.RequirementsCache;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.Problems;
import dev.skein.manager.service.cron.CronSchedule;
import dev.skein.manager.service.reconcile.CronJobPlanner;
import dev.skein.manager.service.reconcile.RunTimeouts;
import dev.skein.manager.service.state.JobRuns;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/// Finds the cron jobs that skip their runs because one hangs, or whose run has timed out. Pure.
public record CronJobProblems(ClusterState state, Service job, Instant now) {
  /// A run may overlap the next due time. It is stuck when it blocks a second one too, but no
  /// sooner than this after the first.
  private static final Duration OVERRUN_MIN = Duration.ofMinutes(2);

  /// The run of a rare schedule is stuck this long after the first due time that it blocks.
  private static final Duration OVERRUN_MAX = Duration.ofHours(1);

  public static List<Problem> of(Observation seen) {
    return seen.state().services().values().stream()
        .filter(CronJobPlanner::isOnSchedule)
        .flatMap(job -> new CronJobProblems(seen.state(), job, seen.now()).find().stream())
        .map(problem -> problem.setService(problem.getName()).build())
        .toList();
  }

  private Optional<Problem.Builder> find() {
    if (RunTimeouts.timeout(job).isPositive() && RunTimeouts.hasFailed(job, state)) {
      return Optional.of(timedOut());
    }
    // A timeout says how long a run may block the next ones.
    return job.getJobStatus().getTimedRunsCount() > 0 ? Optional.empty() : findStuck();
  }

  private Optional<Problem.Builder> findStuck() {
    var status = job.getJobStatus();
    if (Times.compare(status.getSkippedAt(), status.getLastExecution()) <= 0
        || CronJobPlanner.mayBegin(job, state)) {
      return Optional.empty();
    }
    var revisions = new RequirementsCache(job);
    return state.tasksOfService(job.getId()).stream()
        .filter(task ->
            SlotHistory.mayStillRun(task, state) || CronJobPlanner.isActive(task, revisions, state))
        .min(Comparator.comparing(Task::getCreatedAt, Times::compare))
        .filter(this::hasBlockedTooLong)
        .map(this::stuck);
  }

  private boolean hasBlockedTooLong(Task oldest) {
    var status = job.getJobStatus();
    var since =
        Collections.max(List.of(oldest.getCreatedAt(), status.getLastExecution()), Times::compare);
    var cron = CronSchedule.orNull(job.getSpec().getSchedule());
    var first = cron == null ? null : cron.next(Times.instant(since));
    if (cron == null || first == null || Times.compare(status.getSkippedAt(), since) <= 0) {
      return false;
    }
    var second = cron.next(first);
    return !now.isBefore(first.plus(OVERRUN_MAX))
        || (second != null && !now.isBefore(second) && !now.isBefore(first.plus(OVERRUN_MIN)));
  }

  private Problem.Builder stuck(Task oldest) {
    var cause =
        "Job %s skips its scheduled runs, because task %s, created at %s, has not finished."
            .formatted(name(), oldest.getId(), seconds(Times.instant(oldest.getCreatedAt())));
    var isFailing = new ServiceCondition(state, job, now).troubled().findAny().isPresent();
    return Problems.degraded(PROBLEM_TYPE_JOB_STUCK, "service", name(), cause, repair(oldest))
        .setCausedBy(isFailing ? Problems.id(PROBLEM_TYPE_JOB_FAILED, name()) : "");
  }

  private String repair(Task oldest) {
    var node = state.node(oldest.getNodeId());
    if (node != null && !TaskStates.wantsToRun(oldest)) {
      return "Node %s was told to stop the task: run \"skein doctor\" there."
          .formatted(NodeNames.of(node));
    }
    // A forced run stops no other where several may run.
    var restart =
        JobRuns.allowsSeveral(job)
            ? ""
            : " To stop the run and start a new one, run \"skein service update --detach --force %s\"."
                .formatted(name());
    return "Read \"skein service logs %1$s\".%2$s To stop every run that lasts too long, set a limit with \"skein service update --schedule-timeout DURATION %1$s\"."
        .formatted(name(), restart);
  }

  private Problem.Builder timedOut() {
    var cause =
        "A run of job %s exceeded its timeout and was stopped at %s. No run has succeeded since."
            .formatted(name(), seconds(Times.instant(job.getJobStatus().getTimedOut().getAt())));
    var repair =
        "Read \"skein service logs %1$s\". If the job needs more time, run \"skein service update --schedule-timeout DURATION %1$s\"."
            .formatted(name());
    return Problems.failing(PROBLEM_TYPE_JOB_FAILED, "service", name(), cause, repair);
  }

  private String name() {
    return job.getSpec().getName();
  }

  private static Instant seconds(Instant time) {
    return time.truncatedTo(ChronoUnit.SECONDS);
  }
}
