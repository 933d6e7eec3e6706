package dev.skein.cli.command.service;

import com.google.gson.JsonObject;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.UsageException;
import dev.skein.cli.option.HealthOptions;
import dev.skein.cli.option.SpecPart;
import java.util.ArrayList;
import java.util.List;

/// The rules that span the flags of a service's health check.
final class HealthFlags {
  static final Flag DISABLE =
      Flag.bool("no-healthcheck", "Disable health checks, including any defined in the image");

  private static final String TEST = SpecPart.HEALTH.path("Test");
  private static final List<String> NONE = List.of("NONE");

  private HealthFlags() {}

  /// Applies the given options. A new test replaces the old one and keeps its times.
  static void apply(JsonObject spec, Arguments arguments) {
    boolean disable = arguments.is(DISABLE.name());
    List<String> tests = new ArrayList<>(List.of("health-cmd", "health-http", "health-tcp"));
    tests.removeIf(name -> !arguments.has(name));
    if (disable) {
      tests.add(DISABLE.name());
    }
    if (tests.size() > 1) {
      throw new UsageException(
          "--" + tests.get(0) + " conflicts with --" + tests.get(1) + ": a task has one check");
    }
    HealthOptions.ROWS.edit(spec, arguments);
    if (disable) {
      SpecPart.HEALTH.in(spec).asMap().clear();
      Json.set(spec, TEST, NONE);
    }
    if (Json.texts(spec, TEST).equals(NONE)) {
      String why =
          disable
              ? " with --no-healthcheck"
              : ", because the service has --no-healthcheck: give it a check too, with"
                  + " --health-cmd, --health-http or --health-tcp";
      for (String flag : HealthOptions.ROWS.given(arguments)) {
        arguments.warn("--" + flag + " has no effect" + why);
      }
    }
  }
}
