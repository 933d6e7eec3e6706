package dev.skein.manager.stack.weakpoint;

import static dev.skein.proto.v1.RestartCondition.RESTART_CONDITION_NONE;
import static dev.skein.proto.v1.RestartCondition.RESTART_CONDITION_ON_FAILURE;
import static dev.skein.proto.v1.WeakPointKind.WEAK_POINT_KIND_NO_HEALTH_CHECK;
import static dev.skein.proto.v1.WeakPointKind.WEAK_POINT_KIND_NO_RESTART;
import static dev.skein.proto.v1.WeakPointKind.WEAK_POINT_KIND_ONE_REPLICA;
import static dev.skein.proto.v1.WeakPointKind.WEAK_POINT_KIND_RESTART_DELAY;

import dev.skein.common.time.GoDuration;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.model.network.Ports;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.RuntimeKind;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.RestartPolicy;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.WeakPoint;
import dev.skein.state.SpecRevisions;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/// Finds what the crash or the hang of one task costs a service.
final class TaskWeakPoints {
  private static final Duration SHORT_DELAY = Duration.ofSeconds(1);

  private TaskWeakPoints() {}

  static List<WeakPoint.Builder> of(ExaminedService service) {
    return Stream.of(
            oneReplica(service), noRestart(service), restartDelay(service), noHealthCheck(service))
        .flatMap(Optional::stream)
        .toList();
  }

  private static Optional<WeakPoint.Builder> oneReplica(ExaminedService service) {
    if (!service.isSingle() || !service.canBeDoubled()) {
      return Optional.empty();
    }
    var isScaled = service.spec.hasAutoscale();
    var nodes = service.nodes();
    var point =
        service
            .weakPoint(
                WEAK_POINT_KIND_ONE_REPLICA,
                "%s %s one replica, so it is down after a crash or the loss of its node until a new task has started."
                    .formatted(service.name, isScaled ? "scales down to" : "has"))
            .addAllNodes(nodes.size() == 1 ? nodes : List.of());
    if (!isScaled) {
      return Optional.of(point.addCompose(service.line("deploy.replicas", "2")));
    }
    point.addCompose(service.line("x-skein.autoscale.min", "2"));
    if (service.spec.getAutoscale().getMax() < 2) {
      point.addCompose(service.line("x-skein.autoscale.max", "2"));
    }
    return Optional.of(point.setAdvice(service.withSkeinsClient("")));
  }

  private static Optional<WeakPoint.Builder> noRestart(ExaminedService service) {
    var policy = policy(service);
    var isNever = policy.getCondition() == RESTART_CONDITION_NONE;
    if (!isNever && policy.getMaxAttempts() == 0) {
      return Optional.empty();
    }
    var cause =
        isNever
            ? "is never restarted, so a task that crashes"
            : "has a limit of %s on its restarts, so a task that crashes more often"
                .formatted(Long.toUnsignedString(policy.getMaxAttempts()));
    var point =
        service.weakPoint(
            WEAK_POINT_KIND_NO_RESTART,
            "%s %s stays down until a person steps in.".formatted(service.name, cause));
    if (isNever) {
      // An exit with 0 may be the end of a script, or a machine's power-off.
      var mayEnd =
          !ServiceStates.hasVisitors(service.service) || ServiceStates.isMachine(service.service);
      point.addCompose(restartLine(service, "condition", mayEnd ? "on-failure" : "any"));
    } else {
      point.addAllCompose(keptCondition(service));
    }
    if (policy.getMaxAttempts() != 0) {
      point.addCompose(restartLine(service, "max_attempts", "0"));
    }
    if (isNever && waitsLong(service)) {
      point.addCompose(delayLine(service));
    }
    return Optional.of(point);
  }

  private static Optional<WeakPoint.Builder> restartDelay(ExaminedService service) {
    var policy = policy(service);
    if (policy.getCondition() == RESTART_CONDITION_NONE || !waitsLong(service)) {
      return Optional.empty();
    }
    var text =
        "%s can't have a second replica, and waits %s after each crash before it starts again."
            .formatted(service.name, format(Defaults.restartDelay(policy)));
    return Optional.of(
        service
            .weakPoint(WEAK_POINT_KIND_RESTART_DELAY, text)
            .addAllCompose(keptCondition(service))
            .addCompose(delayLine(service)));
  }

  private static boolean waitsLong(ExaminedService service) {
    return service.isSingle()
        && !service.canBeDoubled()
        && Defaults.restartDelay(policy(service)).compareTo(SHORT_DELAY) > 0;
  }

  /// Any key of `restart_policy` overrides all of the file's `restart`.
  private static List<String> keptCondition(ExaminedService service) {
    return policy(service).getCondition() == RESTART_CONDITION_ON_FAILURE
        ? List.of(restartLine(service, "condition", "on-failure"))
        : List.of();
  }

  private static String delayLine(ExaminedService service) {
    return restartLine(service, "delay", format(SHORT_DELAY));
  }

  private static String restartLine(ExaminedService service, String key, String value) {
    return service.line("deploy.restart_policy." + key, value);
  }

  private static RestartPolicy policy(ExaminedService service) {
    return service.task.getRestartPolicy();
  }

  static String format(Duration duration) {
    return GoDuration.format(TimeUnit.NANOSECONDS.convert(duration));
  }

  private static Optional<WeakPoint.Builder> noHealthCheck(ExaminedService service) {
    var container = service.task.getContainerSpec();
    // Only a task shows whether the image brings a check.
    var witnesses = service.placed().stream().filter(each -> isWitness(service, each)).toList();
    if (Defaults.hasHealthcheck(container)
        || witnesses.stream().anyMatch(each -> each.getStatus().hasHealth())) {
      return Optional.empty();
    }
    var isUnknown =
        RuntimeKind.of(service.task).hasImage()
            && container.getHealthcheck().getTestCount() == 0
            && witnesses.stream().noneMatch(TaskStates::isRunning);
    var point =
        service.weakPoint(
            WEAK_POINT_KIND_NO_HEALTH_CHECK,
            "%s has no health check%s, so a new task gets requests before it is ready, and a task that hangs is not replaced."
                .formatted(service.name, isUnknown ? " unless its image brings one" : ""));
    var port = port(service);
    if (port.isEmpty()) {
      return Optional.of(
          point.setAdvice(
              "Add a healthcheck whose test fails when the service can't do its work, such as"
                  + " [CMD, pg_isready] or [TCP, \"6379\"]."));
    }
    var check =
        "{test: [TCP, \"%d\"], interval: 5s, start_period: 1m, start_interval: 1s}"
            .formatted(port.get());
    return Optional.of(
        point
            .addCompose(service.line("healthcheck", check))
            .setAdvice(
                "This test only opens port %1$d. Adapt it so that it needs an answer, such as [HTTP, /health, \"%1$d\"], and raise start_period if a start can take longer."
                    .formatted(port.get())));
  }

  private static boolean isWitness(ExaminedService service, Task task) {
    var wanted = service.task.getContainerSpec();
    var own = SpecRevisions.template(service.service, task.getSpecVersion()).getContainerSpec();
    return own.getImage().equals(wanted.getImage())
        && own.getHealthcheck().equals(wanted.getHealthcheck());
  }

  /// The target of its first route, or else of its first published TCP port.
  private static Optional<Integer> port(ExaminedService service) {
    var published =
        service.spec.getEndpointSpec().getPortsList().stream()
            .filter(port -> Ports.protocol(port) == Protocol.PROTOCOL_TCP)
            .map(PortConfig::getTargetPort);
    return Stream.concat(service.spec.getRoutesList().stream().map(Route::getTargetPort), published)
        .filter(port -> port > 0)
        .findFirst();
  }
}
