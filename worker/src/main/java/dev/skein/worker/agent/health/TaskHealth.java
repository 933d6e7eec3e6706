package dev.skein.worker.agent.health;

import dev.skein.proto.v1.Health;
import dev.skein.proto.v1.HealthState;
import java.time.Duration;
import java.time.Instant;

/// The health check state of a started task: the next probe's time and the last results. Pure;
/// follows the rules of Docker's engine.
///
/// @param since when the agent began to watch; the start period counts from here
/// @param passed whether a probe has ever passed
/// @param failures failures that count since the last probe that passed
/// @param output the last failed probe's message; "" after one that passed
/// @param probing whether a probe is under way
/// @param probeAt when the current probe was due, or else when the next one is
public record TaskHealth(
    Instant since, boolean passed, long failures, String output, boolean probing, Instant probeAt) {

  /// The state of a task that has just been started.
  public static TaskHealth starting(HealthCheck check, Instant now) {
    var first = check.startPeriod().isPositive() ? check.startInterval() : check.interval();
    return new TaskHealth(now, false, 0, "", false, now.plus(first));
  }

  /// The state of a task that was healthy under an earlier agent.
  public static TaskHealth resumed(HealthCheck check, Instant now) {
    return new TaskHealth(now, true, 0, "", false, now.plus(check.interval()));
  }

  public boolean isDue(Instant now) {
    return !probing && !now.isBefore(probeAt);
  }

  public TaskHealth begun() {
    return new TaskHealth(since, passed, failures, output, true, probeAt);
  }

  /// The state after the current probe's result.
  public TaskHealth probed(HealthCheck check, boolean healthy, String said, Instant now) {
    if (healthy) {
      return new TaskHealth(since, true, 0, "", false, now.plus(check.interval()));
    }
    var counts = passed || !isInStartPeriod(check, probeAt);
    return new TaskHealth(
        since, passed, counts ? failures + 1 : failures, said, false, now.plus(pause(check, now)));
  }

  /// The state after a probe that can't run. That is no failure, because a successor could not run
  /// the probe either.
  public TaskHealth unchecked(HealthCheck check, String reason, Instant now) {
    return new TaskHealth(since, passed, failures, reason, false, now.plus(pause(check, now)));
  }

  private Duration pause(HealthCheck check, Instant now) {
    return !passed && isInStartPeriod(check, now) ? check.startInterval() : check.interval();
  }

  private boolean isInStartPeriod(HealthCheck check, Instant at) {
    return at.isBefore(since.plus(check.startPeriod()));
  }

  boolean isUnhealthy(HealthCheck check) {
    return failures >= check.retries();
  }

  /// The status for the managers.
  public Health status(HealthCheck check) {
    var state =
        isUnhealthy(check)
            ? HealthState.HEALTH_STATE_UNHEALTHY
            : passed ? HealthState.HEALTH_STATE_HEALTHY : HealthState.HEALTH_STATE_STARTING;
    return Health.newBuilder()
        .setStatus(state)
        .setFailingStreak(failures)
        .setOutput(output)
        .build();
  }

  /// Why the task is not healthy, for the user; "" when its last probe passed or none has run.
  public String problem(HealthCheck check) {
    if (output.isEmpty() && failures == 0) {
      return output;
    }
    return "health check failed (%d of %d): %s".formatted(failures, check.retries(), output);
  }
}
