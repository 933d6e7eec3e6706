package dev.skein.worker.agent.health;

import dev.skein.common.time.Times;
import dev.skein.model.service.Defaults;
import dev.skein.proto.v1.ContainerSpec;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// The schedule and the limits of a task's health check.
///
/// @param interval between two probes
/// @param timeout a longer probe has failed
/// @param retries consecutive failures that make the task unhealthy
/// @param startPeriod failures this soon after the start do not count, unless a probe passed
/// @param startInterval between two probes in the start period
public record HealthCheck(
    Duration interval,
    Duration timeout,
    long retries,
    Duration startPeriod,
    Duration startInterval) {

  /// The health check of a specification; null when it has none.
  public static @Nullable HealthCheck of(ContainerSpec spec) {
    if (!Defaults.hasHealthcheck(spec)) {
      return null;
    }
    var check = Defaults.healthcheck(spec.getHealthcheck());
    return new HealthCheck(
        Times.duration(check.getInterval()),
        Times.duration(check.getTimeout()),
        check.getRetries(),
        Times.duration(check.getStartPeriod()),
        Times.duration(check.getStartInterval()));
  }
}
