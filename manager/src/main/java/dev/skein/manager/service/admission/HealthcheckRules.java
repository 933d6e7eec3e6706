package dev.skein.manager.service.admission;

import static dev.skein.manager.rpc.Rejection.invalid;

import dev.skein.manager.mutation.DurationRules;
import dev.skein.manager.mutation.SpecLimits;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.RuntimeKind;
import dev.skein.proto.v1.EndpointSpec;
import dev.skein.proto.v1.Healthcheck;
import dev.skein.proto.v1.ServiceSpec;
import java.util.List;
import java.util.regex.Pattern;

/// Validates health checks.
final class HealthcheckRules {
  private static final String KINDS = "CMD, CMD-SHELL, HTTP, TCP or NONE";
  private static final Pattern PATH = Pattern.compile("/[!-~]{0,2047}");
  private static final Pattern PORT = Pattern.compile("[0-9]{1,5}");
  private static final int PORT_MAX = 65_535;

  private HealthcheckRules() {}

  /// A container may leave the test to its image. As in Docker, a test that names no kind never
  /// runs.
  static void check(ServiceSpec spec) throws Rejection {
    var container = spec.getTaskTemplate().getContainerSpec();
    var check = container.getHealthcheck();
    var runtime = RuntimeKind.of(spec.getTaskTemplate());
    if (!runtime.has(RuntimeKind.Trait.EXEC)
        && check.getTestCount() > 0
        && check.getTest(0).startsWith("CMD")) {
      throw invalid("Healthcheck: %s can't run commands: use HTTP or TCP", runtime.plural());
    }
    if (!Defaults.hasHealthcheck(container) && runtime.hasImage()) {
      checkTimes(check);
    } else {
      check(check, spec.getEndpointSpec());
    }
  }

  /// @param endpoint the service's ports; a probe without a port uses the first
  /// @throws Rejection naming the first problem
  static void check(Healthcheck check, EndpointSpec endpoint) throws Rejection {
    checkTimes(check);
    if (check.getTestCount() == 0) {
      if (!check.equals(Healthcheck.getDefaultInstance())) {
        throw invalid("Healthcheck: there is no test to make: give one of %s", KINDS);
      }
      return;
    }
    checkTest(check.getTest(0), check.getTestList().subList(1, check.getTestCount()), endpoint);
  }

  private static void checkTimes(Healthcheck check) throws Rejection {
    DurationRules.checkZeroOrAtLeast("health-interval", check.getInterval(), SpecLimits.PROBE_MIN);
    DurationRules.checkZeroOrAtLeast("health-timeout", check.getTimeout(), SpecLimits.PROBE_MIN);
    DurationRules.checkZeroOrAtLeast(
        "health-start-interval", check.getStartInterval(), SpecLimits.PROBE_MIN);
    DurationRules.check("health-start-period", check.getStartPeriod());
    if (check.getRetries() < 0 || check.getRetries() > SpecLimits.PROBE_RETRIES) {
      throw invalid(
          "health-retries %d must be between 0 (for the default of 3) and %d",
          check.getRetries(), SpecLimits.PROBE_RETRIES);
    }
  }

  private static void checkTest(String kind, List<String> words, EndpointSpec endpoint)
      throws Rejection {
    switch (kind) {
      case "NONE" -> requireCount(kind, words, 0, 0);
      case "CMD", "CMD-SHELL" -> requireCommand(kind, words);
      case "HTTP" -> {
        requireCount(kind, words, 1, 2);
        if (!PATH.matcher(words.getFirst()).matches()) {
          throw invalid(
              "Healthcheck: invalid path '%s': must begin with / and have no blanks",
              words.getFirst());
        }
        checkPort(words.subList(1, words.size()), endpoint);
      }
      case "TCP" -> {
        requireCount(kind, words, 0, 1);
        checkPort(words, endpoint);
      }
      default -> throw invalid("Healthcheck: unknown kind of test '%s': use %s", kind, KINDS);
    }
  }

  private static void requireCommand(String kind, List<String> words) throws Rejection {
    requireCount(kind, words, 1, SpecLimits.ARGUMENTS);
    if (words.getFirst().isBlank()) {
      throw invalid("Healthcheck: the command of the test %s is empty", kind);
    }
    for (var word : words) {
      if (word.indexOf(0) >= 0) {
        throw invalid("Healthcheck: the command of the test %s holds a zero byte", kind);
      }
    }
  }

  private static void requireCount(String kind, List<String> words, int least, int most)
      throws Rejection {
    if (words.size() < least || words.size() > most) {
      throw invalid(
          "Healthcheck: the test %s takes %s words, got %d: %s",
          kind, least == most ? least : least + " to " + most, words.size(), words);
    }
  }

  private static void checkPort(List<String> words, EndpointSpec endpoint) throws Rejection {
    if (words.isEmpty()) {
      if (endpoint.getPortsCount() == 0 && endpoint.getRoutePortsCount() == 0) {
        throw invalid(
            "Healthcheck: the test names no port and the service has none: publish one or name it,"
                + " as in --health-http 8080/health");
      }
      return;
    }
    var port = words.getFirst();
    if (!PORT.matcher(port).matches()
        || Integer.parseInt(port) < 1
        || Integer.parseInt(port) > PORT_MAX) {
      throw invalid("Healthcheck: invalid port '%s': must be between 1 and %d", port, PORT_MAX);
    }
  }
}
