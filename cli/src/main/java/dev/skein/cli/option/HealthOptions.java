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
              .flag("health-cmd", "Shell command to check health; exit code 0 means healthy"),
          row(
                  HEALTH,
                  "Test",
                  COMMAND.named("[port]/path").parsed(HealthCheckSyntax::http),
                  NONE,
                  NONE)
              .flag(
                  "health-http",
                  "HTTP path to check; status 200 to 399 means healthy. The port defaults to"
                      + " the first target port"),
          row(HEALTH, "Test", COMMAND.named("port").parsed(HealthCheckSyntax::tcp), NONE, NONE)
              .flag("health-tcp", "Target port to check with a TCP connection"),
          row(HEALTH, "Interval", POSITIVE_DURATION, "healthcheck.interval", "Interval")
              .flag("health-interval", "Time between health checks")
              .byDefault("30s"),
          row(HEALTH, "Timeout", POSITIVE_DURATION, "healthcheck.timeout", "Timeout")
              .flag("health-timeout", "Timeout for each health check")
              .byDefault("30s"),
          row(HEALTH, "Retries", COUNT, "healthcheck.retries", "Retries")
              .flag("health-retries", "Consecutive failures that make a task unhealthy")
              .byDefault("3"),
          row(HEALTH, "StartPeriod", POSITIVE_DURATION, "healthcheck.start_period", "Start Period")
              .flag("health-start-period", "Startup period during which failed checks do not count")
              .byDefault("0s"),
          row(
                  HEALTH,
                  "StartInterval",
                  POSITIVE_DURATION,
                  "healthcheck.start_interval",
                  "Start Interval")
              .flag("health-start-interval", "Time between checks during the start period")
              .byDefault("5s"));

  private HealthOptions() {}
}
