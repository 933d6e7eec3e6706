package dev.skein.system.sim;

import static dev.skein.system.sim.CommitInvariants.require;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.schedule.RequirementsCache;
import dev.skein.manager.service.restart.RestartDecision;
import dev.skein.manager.service.state.JobRuns;
import dev.skein.manager.service.state.Slot;
import dev.skein.model.service.Defaults;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.RestartCondition;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import dev.skein.state.Commit;
import dev.skein.state.Kinds;
import dev.skein.state.ObjectChange;
import java.util.Set;
import java.util.TreeSet;

/// Within one iteration, a job never repeats completed work, nor started work if its restart
/// condition is `none`. It never runs more tasks at once than allowed.
final class JobInvariants {
  private JobInvariants() {}

  static void check(Commit commit) {
    for (var change : commit.changes()) {
      if (change.of(Kinds.TASK) instanceof ObjectChange<Task>(_, var before, var after)
          && before == null
          && after != null) {
        var job = commit.after().service(after.getServiceId());
        if (job != null && JobRuns.isJob(job) && JobRuns.goesOn(job, after)) {
          whatCompletedIsNotRunAgain(after, job, commit.before());
          whatMustNotBeRepeatedIsNot(after, job, commit.before());
          noMoreRunThanMay(job, JobRuns.iteration(after), commit.after());
        }
      }
    }
  }

  private static void whatCompletedIsNotRunAgain(Task task, Service job, ClusterState before) {
    for (var other : Slot.of(task).tasks(before)) {
      // The planner can't know what completed while it planned.
      var known =
          Times.instant(other.getUpdatedAt())
              .plus(CommitInvariants.RACE)
              .isBefore(Times.instant(task.getCreatedAt()));
      require(
          !(JobRuns.isComplete(other)
              && TaskStates.wantsToRun(other)
              && JobRuns.iteration(other) == JobRuns.iteration(task)
              && known),
          "task %s runs again what task %s of job %s has completed",
          task.getId(),
          other.getId(),
          job.getSpec().getName());
    }
  }

  private static void whatMustNotBeRepeatedIsNot(Task task, Service job, ClusterState before) {
    if (TaskStates.isTerminal(task.getStatus().getState())
        || task.getSpecVersion() != job.getSpecVersion()
        || job.getSpec().getTaskTemplate().getRestartPolicy().getCondition()
            != RestartCondition.RESTART_CONDITION_NONE
        // The planner can't know a policy that changed while it planned.
        || Times.instant(job.getUpdatedAt())
            .plus(CommitInvariants.RACE)
            .isAfter(Times.instant(task.getCreatedAt()))) {
      return;
    }
    for (var other : Slot.of(task).tasks(before)) {
      require(
          !(other.hasRunningSince()
              && TaskStates.wantsToRun(other)
              && JobRuns.iteration(other) == JobRuns.iteration(task)),
          "task %s repeats task %s of job %s, whose restart condition is none",
          task.getId(),
          other.getId(),
          job.getSpec().getName());
    }
  }

  private static void noMoreRunThanMay(Service job, long iteration, ClusterState state) {
    if (!job.getSpec().getMode().hasReplicatedJob()) {
      return;
    }
    var active = slots(job, iteration, state, true);
    require(
        active.size() <= Defaults.maxConcurrent(job.getSpec()),
        "job %s has slots %s active at once, more than %d",
        job.getSpec().getName(),
        active,
        Defaults.maxConcurrent(job.getSpec()));
  }

  /// Checks a job when the planners have nothing left to do: its current run is filled, and no run
  /// continues that should not.
  static void runsAsManyAsItMay(Service job, ClusterState state) {
    for (var task : state.tasksOfService(job.getId())) {
      require(
          !TaskStates.wantsToRun(task) || JobRuns.goesOn(job, task),
          "task %s of iteration %d of job %s is desired %s, though that run does not go on",
          task.getId(),
          JobRuns.iteration(task),
          job.getSpec().getName(),
          task.getDesiredState());
    }
    if (job.getJobStatus().getWaiting()) {
      return;
    }
    var iteration = JobRuns.iteration(job);
    var filled = slots(job, iteration, state, false);
    var total = Defaults.totalCompletions(job.getSpec());
    require(
        filled.size() == total
            || (filled.size() < total
                && slots(job, iteration, state, true).size()
                    >= Defaults.maxConcurrent(job.getSpec())),
        "job %s has slots %s, of which %s are active; %d shall complete, %d at once",
        job.getSpec().getName(),
        filled,
        slots(job, iteration, state, true),
        total,
        Defaults.maxConcurrent(job.getSpec()));
  }

  private static Set<Integer> slots(
      Service job, long iteration, ClusterState state, boolean activeOnly) {
    var slots = new TreeSet<Integer>();
    for (var task : state.tasksOfService(job.getId())) {
      if (TaskStates.wantsToRun(task)
          && JobRuns.iteration(task) == iteration
          && !(activeOnly && isOver(task, job))) {
        slots.add(task.getSlot());
      }
    }
    return slots;
  }

  /// Whether a task has ended for good. One that will be retried keeps its place during its delay.
  private static boolean isOver(Task task, Service job) {
    var policy =
        Defaults.restartPolicy(
            job.getSpec(), new RequirementsCache(job).of(task).getTask().getRestartPolicy());
    return TaskStates.isTerminal(task.getStatus().getState())
        && RestartDecision.of(task, policy) instanceof RestartDecision.Stay;
  }
}
