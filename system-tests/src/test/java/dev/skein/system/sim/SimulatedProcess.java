package dev.skein.system.sim;

import dev.skein.proto.v1.TaskSpec;
import dev.skein.worker.agent.task.TaskEvent;
import java.time.Duration;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// A task's process, until it is removed, with its health. It becomes healthy some time after its
/// start. A sick one becomes unhealthy again, or is never healthy.
final class SimulatedProcess {
  /// The argument that makes a task's process unhealthy.
  static final String SICK = "sick";

  /// The argument that makes a task's process need [#SLOW_START] to become healthy.
  static final String SLOW = "slow";

  static final Duration SLOW_START = Duration.ofSeconds(10);

  /// The longest time until any other process that is not sick becomes healthy.
  static final Duration WARM_UP_MAX = Duration.ofSeconds(3);

  private final TaskEvent.Started started;
  private final Instant healthyFrom;
  private final Instant healthyUntil;
  private @Nullable Integer exitCode;

  SimulatedProcess(TaskEvent.Started started, TaskSpec spec, Instant now, Chance chance) {
    this.started = started;
    var args = spec.getContainerSpec().getArgsList();
    var sick = args.contains(SICK);
    if (args.contains(SLOW)) {
      healthyFrom = now.plus(SLOW_START);
    } else {
      healthyFrom =
          sick && chance.in(2) ? Instant.MAX : now.plus(chance.millis(0, WARM_UP_MAX.toMillis()));
    }
    healthyUntil = sick ? now.plus(chance.millis(1_000, 10_000)) : Instant.MAX;
  }

  private SimulatedProcess(TaskEvent.Started started, SimulatedProcess former) {
    this.started = started;
    healthyFrom = former.healthyFrom;
    healthyUntil = former.healthyUntil;
  }

  /// The process that continues this one's guest on another node.
  SimulatedProcess continued(TaskEvent.Started there) {
    return new SimulatedProcess(there, this);
  }

  TaskEvent.Started started() {
    return started;
  }

  @Nullable Integer exitCode() {
    return exitCode;
  }

  boolean isRunning() {
    return exitCode == null;
  }

  void end(int code) {
    if (exitCode == null) {
      exitCode = code;
    }
  }

  /// Whether a probe finds the process healthy at this time. One in a hundred fails for no reason.
  boolean probe(Instant now, Chance chance) {
    return isHealthy(now) && !chance.in(100);
  }

  boolean isHealthy(Instant now) {
    return isRunning() && !now.isBefore(healthyFrom) && now.isBefore(healthyUntil);
  }

  /// How long a probe takes.
  static Duration probeTime(Chance chance) {
    return chance.millis(1, 300);
  }
}
