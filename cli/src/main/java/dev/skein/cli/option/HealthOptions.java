package dev.skein.cli.option;

import static dev.skein.cli.option.OptionType.COMMAND;
import static dev.skein.cli.option.OptionType.COUNT;
import static dev.skein.cli.option.OptionType.POSITIVE_DURATION;
import static dev.skein.cli.option.ServiceOption.NONE;
import static dev.skein.cli.option.ServiceOption.row;
import static dev.skein.cli.option.SpecPart.HEALTH;

import dev.skein.cli.framework.HealthCheckSyntax;

/// The rows of [ServiceOptions] for a service's health check.
public final class HealthOptions {
  public static final OptionGroup ROWS =
      new OptionGroup(
          row(
                  HEALTH,
                  "Test",
                  COMMAND.named("string").parsed(HealthCheckSyntax::shell),
                  NONE,
                  "Test")
              .flag(
                  "health-cmd",
                  "A line for the shell, run beside a task: the task is healthy when it exits with"
                      + " 0"),
          row(
                  HEALTH,
                  "Test",
                  COMMAND.named("[port]/path").parsed(HealthCheckSyntax::http),
                  NONE,
                  NONE)
              .flag(
                  "health-http",
                  "A task is healthy when it answers this with a status of 200 to 399; the port is"
                      + " a target port, by default the first"),
          row(HEALTH, "Test", COMMAND.named("port").parsed(HealthCheckSyntax::tcp), NONE, NONE)
              .flag(
                  "health-tcp", "A task is healthy when it takes a connection to this target port"),
          row(HEALTH, "Interval", POSITIVE_DURATION, "healthcheck.interval", "Interval")
              .flag("health-interval", "Time between two probes")
              .byDefault("30s"),
          row(HEALTH, "Timeout", POSITIVE_DURATION, "healthcheck.timeout", "Timeout")
              .flag("health-timeout", "How long a probe may take")
              .byDefault("30s"),
          row(HEALTH, "Retries", COUNT, "healthcheck.retries", "Retries")
              .flag("health-retries", "Consecutive failures that make a task unhealthy")
              .byDefault("3"),
          row(HEALTH, "StartPeriod", POSITIVE_DURATION, "healthcheck.start_period", "Start Period")
              .flag("health-start-period", "How long failures after the start do not count")
              .byDefault("0s"),
          row(
                  HEALTH,
                  "StartInterval",
                  POSITIVE_DURATION,
                  "healthcheck.start_interval",
                  "Start Interval")
              .flag("health-start-interval", "Time between two probes in the start period")
              .byDefault("5s"));

  private HealthOptions() {}
}
