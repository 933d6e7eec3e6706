package dev.skein.manager.service.query;

import static dev.skein.proto.v1.ConvergenceState.CONVERGENCE_STATE_CONVERGED;
import static dev.skein.proto.v1.ConvergenceState.CONVERGENCE_STATE_FAILED;
import static dev.skein.proto.v1.ConvergenceState.CONVERGENCE_STATE_IDLE;
import static dev.skein.proto.v1.ConvergenceState.CONVERGENCE_STATE_PROGRESSING;
import static dev.skein.proto.v1.ConvergenceState.CONVERGENCE_STATE_VERIFYING;

import dev.skein.common.time.Times;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.ManualJobs;
import dev.skein.model.service.Mode;
import dev.skein.model.service.RuntimeKind;
import dev.skein.proto.v1.ConvergenceRequest;
import dev.skein.proto.v1.ConvergenceState;
import dev.skein.proto.v1.ExplainServiceResponse;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceConvergence;
import dev.skein.proto.v1.SlotExplanation;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.UpdateCode;
import dev.skein.proto.v1.UpdateState;
import java.time.Duration;
import java.util.regex.Pattern;

/// Decides whether a service has converged, once its tasks are counted.
///
/// Rules and wording are Docker's, with two exceptions: a rollback that the user did not request is
/// a failure, and process services are watched for one second by default.
///
/// @param service as readers see it, with a scheduled job's next run
/// @param answer has the achieved tasks and the slots already, and takes the rest
record ConvergenceRules(
    Service service,
    ConvergenceRequest request,
    ExplainServiceResponse explanation,
    ServiceConvergence.Builder answer) {

  /// Maximum slots in an answer; the rest are only counted.
  static final int SLOTS_MAX = 20;

  /// The default monitoring period of process services, which start at once or not at all.
  private static final Duration MONITOR_PROCESS = Duration.ofSeconds(1);

  private static final Pattern REPEATED_OUTCOME =
      Pattern.compile(
          "^(rollback completed: )?((update rolled back|(update|rollback) paused) due to )?");

  /// The iteration of a job that a request waits for.
  static long awaitedRun(Service job, ConvergenceRequest request) {
    return job.getSpec().hasSchedule() && request.hasAfterRun()
        ? request.getAfterRun() + 1
        : presentRun(job);
  }

  private static long presentRun(Service job) {
    return job.getJobStatus().getJobIteration().getIndex();
  }

  /// Completes the answer.
  ///
  /// @param stableFor how long the tasks that run have been running
  ServiceConvergence decide(Duration stableFor) {
    return Mode.of(service.getSpec()).isJob() ? ofJob() : ofService(stableFor);
  }

  private ServiceConvergence ofService(Duration stableFor) {
    var update = service.getUpdateStatus();
    var wanted = explanation.getWantedTasks();
    answer.setWantedTasks(wanted);
    answer.setRollingBack(update.getState() == UpdateState.UPDATE_STATE_ROLLBACK_STARTED);
    var nowhere = wanted == 0 && Mode.of(service.getSpec()).isPerNode();
    return switch (update.getState()) {
      case UPDATE_STATE_PAUSED -> updateFailed("service update paused");
      case UPDATE_STATE_ROLLBACK_PAUSED -> updateFailed("service rollback paused");
      case UPDATE_STATE_CANARY -> end(CONVERGENCE_STATE_IDLE, update.getMessage());
      default -> answer.getAchievedTasks() == wanted && !nowhere ? whole(stableFor) : lacking();
    };
  }

  private ServiceConvergence whole(Duration stableFor) {
    var left = answer.getWantedTasks() == 0 ? Duration.ZERO : monitor().minus(stableFor);
    // All tasks may run before the rollback is marked complete.
    if (left.isPositive() || answer.getRollingBack()) {
      answer.setStableIn(Times.proto(left.isPositive() ? left : Duration.ZERO));
      return end(CONVERGENCE_STATE_VERIFYING, "");
    }
    // An update that was rolled back has failed. A rollback uses up the previous spec, while a
    // change of a rollback's options keeps it.
    // A user's rollback fails only for somebody who has been watching another change.
    var update = service.getUpdateStatus();
    return update.getState() == UpdateState.UPDATE_STATE_ROLLBACK_COMPLETED
            && !request.getRollback()
            && (request.hasObserved()
                || update.getMessageCode() != UpdateCode.UPDATE_CODE_MANUAL_ROLLBACK)
            && !service.hasPreviousSpec()
        ? updateFailed("service rolled back")
        : end(CONVERGENCE_STATE_CONVERGED, "");
  }

  private Duration monitor() {
    var config = service.getSpec().getUpdateConfig();
    var hasImage = RuntimeKind.of(service.getSpec().getTaskTemplate()).hasImage();
    return !hasImage && !config.hasMonitor() ? MONITOR_PROCESS : Defaults.updateMonitor(config);
  }

  private ServiceConvergence lacking() {
    var reason = reason(false);
    var isOver = explanation.getSettled() && explanation.getSlotsCount() > 0;
    if (!explanation.getSettled() || (explanation.getAsDesired() && !isOver)) {
      return end(CONVERGENCE_STATE_PROGRESSING, reason);
    }
    var wanted = answer.getWantedTasks();
    if (wanted == 0) {
      return end(CONVERGENCE_STATE_IDLE, "no node may run it now: " + reason);
    }
    var count = (wanted - answer.getAchievedTasks()) + " out of " + wanted;
    return reason.isEmpty()
        ? end(CONVERGENCE_STATE_IDLE, count + " tasks have completed: " + reason(true))
        : failed("service failed: " + count + " tasks ended for good: " + reason);
  }

  private ServiceConvergence ofJob() {
    var status = service.getJobStatus();
    var run = awaitedRun(service, request);
    if (service.getSpec().hasSchedule() && (!request.hasAfterRun() || run > presentRun(service))) {
      return noRun(
          status.hasNextExecution()
              ? "job scheduled: the next run is due at " + Times.instant(status.getNextExecution())
              : ManualJobs.isManual(service.getSpec())
                  ? "manual job: it runs only on request"
                  : "job suspended: no task shall complete");
    }
    if (status.hasTimedOut() && status.getTimedOut().getIteration() == run) {
      return failed("job failed: the run exceeded its timeout and was stopped");
    }
    if (status.getWaiting()) {
      return noRun("no run goes on: the job runs when it is updated or forced to");
    }
    var present = run == presentRun(service);
    var total = explanation.getWantedTasks();
    var completed = present ? explanation.getAchievedTasks() : answer.getAchievedTasks();
    var job = service.getSpec().getMode().getReplicatedJob();
    var concurrent = job.hasMaxConcurrent() ? job.getMaxConcurrent() : total;
    answer.setWantedTasks(total).setAchievedTasks(completed);
    answer.setConcurrentTasks(Math.max(0, Math.min(concurrent, total - completed)));
    var reason = reason(false);
    if (present ? !explanation.getSettled() : answer.getSlotCount() > 0) {
      return end(CONVERGENCE_STATE_PROGRESSING, reason);
    }
    if (!present) {
      // Only the present run is explained, and this one's tasks may have been removed.
      return completed >= total
          ? end(CONVERGENCE_STATE_CONVERGED, "job complete: the schedule has begun the next run")
          : failed("the schedule has begun the next run before this one was seen to end");
    }
    if (total == 0 && !reason.isEmpty()) {
      return end(CONVERGENCE_STATE_IDLE, "no node may run it now: " + reason);
    }
    return completed < total
        ? failed(
            "job failed: %d of %d tasks did not complete: %s"
                .formatted(total - completed, total, reason))
        : end(
            CONVERGENCE_STATE_CONVERGED, "job complete" + (reason.isEmpty() ? "" : ": " + reason));
  }

  private ServiceConvergence noRun(String why) {
    answer.clear();
    return end(CONVERGENCE_STATE_IDLE, why);
  }

  /// The sentence about the first task that is not as desired, or empty.
  ///
  /// @param completed whether to look for a completed task, or for one that isn't
  private String reason(boolean completed) {
    return explanation.getSlotsList().stream()
        .filter(slot -> (slot.getState() == TaskState.TASK_STATE_COMPLETE) == completed)
        .map(SlotExplanation::getSentence)
        .findFirst()
        .orElse("");
  }

  /// Reports an outcome with its cause. The update's message begins with the same outcome.
  private ServiceConvergence updateFailed(String outcome) {
    var message = service.getUpdateStatus().getMessage();
    return failed(outcome + ": " + REPEATED_OUTCOME.matcher(message).replaceFirst(""));
  }

  private ServiceConvergence failed(String why) {
    return end(CONVERGENCE_STATE_FAILED, why);
  }

  private ServiceConvergence end(ConvergenceState state, String message) {
    return answer.setState(state).setMessage(message).build();
  }
}
