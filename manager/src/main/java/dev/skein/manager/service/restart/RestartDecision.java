package dev.skein.manager.service.restart;

import com.google.protobuf.Timestamp;
import dev.skein.common.time.Backoff;
import dev.skein.common.time.Times;
import dev.skein.model.service.Defaults;
import dev.skein.proto.v1.RestartPolicy;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import java.time.Duration;
import java.util.Collections;
import java.util.List;

/// A restart policy's decision about a task that ended by itself. It depends only on the task and
/// the policy, so every leader decides the same at any time.
public sealed interface RestartDecision {
  /// The task is not replaced; the slot keeps it.
  record Stay() implements RestartDecision {}

  /// The task is replaced.
  ///
  /// @param delay how long the replacement waits before it starts
  /// @param restarts the replacement's restarts since the last one that succeeded by the policy's
  ///   window
  /// @param streak the replacement's restarts in a row without a stable run
  record Replace(Duration delay, int restarts, int streak) implements RestartDecision {}

  /// The first back-off when the restart delay itself is 0.
  Duration BACKOFF_FIRST = Duration.ofSeconds(1);

  /// How far a node's clock may be behind the leader's without shortening a delay.
  Duration CLOCK_SKEW = Duration.ofSeconds(5);

  static RestartDecision of(Task ended, RestartPolicy policy) {
    if (ended.getStatus().getState() == TaskState.TASK_STATE_SHUTDOWN) {
      // The node stopped the task without the managers, as when the host shuts down, so this end
      // does not count as an attempt.
      return new Replace(Duration.ZERO, ended.getRestarts(), ended.getRestartStreak());
    }
    return switch (Defaults.restartCondition(policy)) {
      case RESTART_CONDITION_NONE -> new Stay();
      case RESTART_CONDITION_ON_FAILURE ->
          ended.getStatus().getState() == TaskState.TASK_STATE_COMPLETE
              ? new Stay()
              : attempt(ended, policy);
      case RESTART_CONDITION_ANY, RESTART_CONDITION_UNSPECIFIED, UNRECOGNIZED ->
          attempt(ended, policy);
    };
  }

  /// When the window began in which a replacement of this task counts. Only the tasks of a service
  /// with the defaults of level 1 store that time.
  static Timestamp windowStart(Task ended, RestartPolicy policy) {
    return ended.hasRestartWindowStart() && !isWindowOver(ended, policy)
        ? ended.getRestartWindowStart()
        : ended.getUpdatedAt();
  }

  private static boolean isWindowOver(Task ended, RestartPolicy policy) {
    return ended.hasRestartWindowStart()
        && Times.instant(ended.getRestartWindowStart())
            .plus(Times.duration(policy.getWindow()))
            .isBefore(Times.instant(ended.getUpdatedAt()));
  }

  /// A task that ran for the policy's window resets the count of attempts, and so does the end of a
  /// stored window. A task that ran for the longest delay resets the back-off.
  private static RestartDecision attempt(Task ended, RestartPolicy policy) {
    var succeeded =
        Times.duration(policy.getWindow()).isPositive()
            && (ranFor(ended, policy.getWindow()) || isWindowOver(ended, policy));
    var restarts = succeeded ? 0 : ended.getRestarts();
    if (policy.getMaxAttempts() > 0 && restarts >= policy.getMaxAttempts()) {
      return new Stay();
    }
    var streak = ranFor(ended, policy.getMaxDelay()) ? 0 : ended.getRestartStreak();
    var rest = delay(policy, streak).minus(unreportedFor(ended));
    return new Replace(rest.isNegative() ? Duration.ZERO : rest, restarts + 1, streak + 1);
  }

  /// For how long the task had been over when the managers learnt of it, as after an outage. A
  /// task's own run is the most, so a node whose clock is far behind can't speed up a crash loop.
  private static Duration unreportedFor(Task ended) {
    if (!ended.hasRunningSince() || !ended.getStatus().hasTimestamp()) {
      return Duration.ZERO;
    }
    var endedAt = Times.instant(ended.getStatus().getTimestamp());
    var from = Collections.max(List.of(endedAt, Times.instant(ended.getRunningSince())));
    var late = Duration.between(from, Times.instant(ended.getUpdatedAt())).minus(CLOCK_SKEW);
    return late.isNegative() ? Duration.ZERO : late;
  }

  /// Compares the managers' commit times, because the worker's clock may differ.
  private static boolean ranFor(Task ended, com.google.protobuf.Duration time) {
    return ended.hasRunningSince()
        && !Times.instant(ended.getRunningSince())
            .plus(Times.duration(time))
            .isAfter(Times.instant(ended.getUpdatedAt()));
  }

  /// The delay after `streak` restarts in a row: doubled each time, up to the policy's longest.
  static Duration delay(RestartPolicy policy, int streak) {
    var delay = Defaults.restartDelay(policy);
    if (!policy.hasMaxDelay() || streak == 0) {
      return delay;
    }
    var longest = Times.duration(policy.getMaxDelay());
    return delay.isZero()
        ? new Backoff(BACKOFF_FIRST, longest).delay(streak - 1)
        : new Backoff(delay, longest).delay(streak);
  }
}
