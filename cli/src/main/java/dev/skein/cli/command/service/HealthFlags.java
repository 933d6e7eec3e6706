package dev.skein.cli.command.service;

import com.google.gson.JsonObject;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.HealthTests;
import dev.skein.cli.framework.UsageException;
import java.util.List;

/// The options for a service's health check, and their effect on its spec.
final class HealthFlags {
  private static final String CHECK = "TaskTemplate.ContainerSpec.Healthcheck";
  private static final List<String> TESTS =
      List.of("health-cmd", "health-http", "health-tcp", "no-healthcheck");

  private HealthFlags() {}

  static List<Flag> flags() {
    return List.of(
        Flag.string(
            "health-cmd",
            "string",
            "A line for the shell, run beside a task: the task is healthy when it exits with 0"),
        Flag.of(
            "health-http",
            "[port]/path",
            "A task is healthy when it answers this with a status of 200 to 399; the port is a"
                + " target port, by default the first",
            HealthTests::http),
        Flag.of(
            "health-tcp",
            "port",
            "A task is healthy when it takes a connection to this target port",
            HealthTests::tcp),
        Flag.duration("health-interval", "Time between two probes").byDefault("30s"),
        Flag.duration("health-timeout", "How long a probe may take").byDefault("30s"),
        Flag.uint("health-retries", "Consecutive failures that make a task unhealthy")
            .byDefault("3"),
        Flag.duration("health-start-period", "How long failures after the start do not count")
            .byDefault("0s"),
        Flag.duration("health-start-interval", "Time between two probes in the start period")
            .byDefault("5s"),
        Flag.bool("no-healthcheck", "Disable health checks, also the image's own"));
  }

  /// Applies the given options. A new test replaces the old one and keeps its times.
  static void apply(JsonObject spec, Arguments arguments) {
    List<String> given =
        TESTS.stream()
            .filter(
                name -> name.equals("no-healthcheck") ? arguments.is(name) : arguments.has(name))
            .toList();
    if (given.size() > 1) {
      throw new UsageException(
          "--" + given.get(0) + " conflicts with --" + given.get(1) + ": a task has one check");
    }
    if (arguments.is("no-healthcheck")) {
      for (Flag flag : flags()) {
        if (!flag.isSwitch() && arguments.has(flag.name())) {
          arguments.warn("--" + flag.name() + " has no effect with --no-healthcheck");
        }
      }
      Json.set(spec, CHECK, new JsonObject());
      Json.set(spec, CHECK + ".Test", List.of("NONE"));
      return;
    }
    String command = arguments.text("health-cmd");
    if (command != null) {
      Json.set(
          spec, CHECK + ".Test", command.isEmpty() ? List.of() : List.of("CMD-SHELL", command));
    }
    arguments.copy("health-http", spec, CHECK + ".Test");
    arguments.copy("health-tcp", spec, CHECK + ".Test");
    number(spec, arguments, "health-interval", "Interval");
    number(spec, arguments, "health-timeout", "Timeout");
    number(spec, arguments, "health-retries", "Retries");
    number(spec, arguments, "health-start-period", "StartPeriod");
    number(spec, arguments, "health-start-interval", "StartInterval");
  }

  private static void number(JsonObject spec, Arguments arguments, String flag, String field) {
    if (arguments.has(flag) && Json.texts(spec, CHECK + ".Test").equals(List.of("NONE"))) {
      arguments.warn(
          "--"
              + flag
              + " has no effect, because the service has --no-healthcheck: give it a check"
              + " too, with --health-cmd, --health-http or --health-tcp");
    }
    arguments.copy(flag, spec, CHECK + "." + field);
  }
}
