package dev.skein.cli.command.service;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.UsageException;
import java.util.ArrayList;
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
            HealthFlags::http),
        Flag.of(
            "health-tcp",
            "port",
            "A task is healthy when it takes a connection to this target port",
            HealthFlags::tcp),
        duration("health-interval", "Time between two probes", "30s"),
        duration("health-timeout", "How long a probe may take", "30s"),
        Flag.uint("health-retries", "Consecutive failures that make a task unhealthy")
            .byDefault("3"),
        duration("health-start-period", "How long failures after the start do not count", "0s"),
        duration("health-start-interval", "Time between two probes in the start period", "5s"),
        Flag.bool("no-healthcheck", "Disable health checks, also the image's own"));
  }

  private static Flag duration(String name, String description, String unset) {
    return Flag.duration(name, description).byDefault(unset);
  }

  private static List<String> http(String text) {
    int slash = text.indexOf('/');
    if (slash < 0) {
      throw new IllegalArgumentException("want [PORT]/PATH, such as /health or 8080/health");
    }
    List<String> test = new ArrayList<>(List.of("HTTP", text.substring(slash)));
    if (slash > 0) {
      test.add(Long.toString(Flag.readUnsigned(text.substring(0, slash))));
    }
    return test;
  }

  private static List<String> tcp(String text) {
    return List.of("TCP", Long.toString(Flag.readUnsigned(text)));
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
      JsonObject none = new JsonObject();
      none.add("Test", array(List.of("NONE")));
      Json.make(spec, "TaskTemplate.ContainerSpec").add("Healthcheck", none);
      return;
    }
    String command = arguments.text("health-cmd");
    if (command != null) {
      set(spec, command.isEmpty() ? List.of() : List.of("CMD-SHELL", command));
    }
    for (String flag : List.of("health-http", "health-tcp")) {
      List<?> test = arguments.get(flag, List.class);
      if (test != null) {
        set(spec, test);
      }
    }
    number(spec, arguments, "health-interval", "Interval");
    number(spec, arguments, "health-timeout", "Timeout");
    number(spec, arguments, "health-retries", "Retries");
    number(spec, arguments, "health-start-period", "StartPeriod");
    number(spec, arguments, "health-start-interval", "StartInterval");
  }

  private static void set(JsonObject spec, List<?> test) {
    Json.make(spec, CHECK).add("Test", array(test));
  }

  private static JsonArray array(List<?> words) {
    JsonArray array = new JsonArray();
    words.forEach(word -> array.add(String.valueOf(word)));
    return array;
  }

  private static void number(JsonObject spec, Arguments arguments, String flag, String field) {
    Long value = arguments.get(flag, Long.class);
    if (value != null) {
      if (array(List.of("NONE")).equals(Json.at(spec, CHECK + ".Test"))) {
        arguments.warn(
            "--"
                + flag
                + " has no effect, because the service has --no-healthcheck: give it a check"
                + " too, with --health-cmd, --health-http or --health-tcp");
      }
      Json.make(spec, CHECK).addProperty(field, value);
    }
  }
}
