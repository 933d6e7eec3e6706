package dev.skein.manager.route.state;

import dev.skein.common.text.UserText;
import dev.skein.common.time.Times;
import dev.skein.model.node.NodeStates;
import dev.skein.model.route.RouteText;
import dev.skein.model.route.Routes;
import dev.skein.model.task.TaskStates;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.RouteProbe;
import dev.skein.proto.v1.RouteProbeResult;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Says which running replicas of a service do not answer its routes, by their nodes' probes. Pure.
///
/// @param tasks the tasks to which the proxies send requests
public record RouteReplicas(ClusterState state, Service service, List<Task> tasks, Instant now) {
  /// How long a task may refuse a route's port if it seems to be up: it listens on another port, or
  /// has passed its health check. Deployments wait as long for a task that has no [RouteReadiness]
  /// check.
  public static final Duration PATIENCE = Duration.ofSeconds(30);

  /// How long a task may refuse a route's port if nothing says that it is up.
  private static final Duration START = Duration.ofSeconds(90);

  public static RouteReplicas of(ClusterState state, Service service, Instant now) {
    var tasks =
        state.tasksOfService(service.getId()).stream()
            .filter(task -> TaskStates.isRunning(task) && TaskStates.wantsToRun(task))
            .filter(task -> isUp(state, task))
            .toList();
    return new RouteReplicas(state, service, tasks, now);
  }

  private static boolean isUp(ClusterState state, Task task) {
    var node = state.node(task.getNodeId());
    return node != null && !NodeStates.isDown(node);
  }

  /// What the task's node has found at the route's port; null if it has not told.
  public static @Nullable RouteProbe probe(Task task, Route route) {
    var target = Routes.target(route);
    for (var probe : task.getStatus().getRouteProbesList()) {
      if (probe.getPort() == target.getPort() && probe.getTls() == target.getTls()) {
        return probe;
      }
    }
    return null;
  }

  /// The tasks that are known not to answer. A backup's freeze is no fault. No task answers while
  /// the route's authenticator does not.
  public List<Task> silent(Route route) {
    return AuthenticatorFault.of(this, route) != null ? tasks : failingProbe(route);
  }

  private List<Task> failingProbe(Route route) {
    return tasks.stream()
        .filter(task -> !task.hasFrozenUntil() && isFault(probe(task, route)))
        .toList();
  }

  private static boolean isFault(@Nullable RouteProbe probe) {
    return probe != null && probe.getResult() != RouteProbeResult.ROUTE_PROBE_RESULT_ANSWERS;
  }

  /// Describes one of the [#silent] tasks, if possible one whose start is over; null without any.
  public @Nullable RouteFault fault(Route route) {
    if (route.hasRedirect()) {
      return RedirectLoops.fault(state, route);
    }
    var ofAuthenticator = AuthenticatorFault.of(this, route);
    return ofAuthenticator != null ? ofAuthenticator : faultOfReplicas(route);
  }

  /// As [#fault], but only for what the probes of the tasks have found.
  @Nullable RouteFault faultOfReplicas(Route route) {
    var silent = failingProbe(route);
    var first =
        silent.stream()
            .min(
                Comparator.comparing((Task task) -> isStarting(task, probe(task, route)))
                    .thenComparingInt(Task::getSlot)
                    .thenComparing(Task::getId))
            .orElse(null);
    var probe = first == null ? null : probe(first, route);
    if (first == null || probe == null) {
      return null;
    }
    var cause =
        "Replica %s.%s %s.%s"
            .formatted(
                service.getSpec().getName(),
                first.getSlot() == 0 ? first.getNodeId() : first.getSlot(),
                finding(route, probe),
                tasks.size() == 1
                    ? ""
                    : " Of %d replicas, %s."
                        .formatted(
                            tasks.size(),
                            UserText.count(tasks.size() - silent.size(), "answers", "answer")));
    return new RouteFault(cause, repair(route, probe), isStarting(first, probe));
  }

  /// Describes the faults that are no problems yet.
  public List<String> starting() {
    return RouteReferences.of(service).stream()
        .map(this::fault)
        .filter(fault -> fault != null && fault.isStarting())
        .map(fault -> Objects.requireNonNull(fault).cause() + " It may still be starting.")
        .distinct()
        .toList();
  }

  private boolean isStarting(Task task, @Nullable RouteProbe probe) {
    if (probe == null || isMistake(probe)) {
      return false;
    }
    var seemsUp = probe.getListeningCount() > 0 || task.getStatus().hasHealth();
    var limit = seemsUp ? PATIENCE : task.getStatus().hasVm() ? Vms.BOOT_MAX : START;
    // A time that is far ahead comes from a wrong clock, and excuses nothing.
    return Times.instant(task.getRunningSince()).until(now).abs().compareTo(limit) < 0;
  }

  /// Whether a failed probe has found something that no slow start explains.
  static boolean isMistake(RouteProbe probe) {
    return !refuses(probe) || isOnLoopback(probe);
  }

  private static boolean refuses(RouteProbe probe) {
    return probe.getResult() == RouteProbeResult.ROUTE_PROBE_RESULT_REFUSES;
  }

  private static boolean isOnLoopback(RouteProbe probe) {
    var port = probe.getAssignedPort() == 0 ? probe.getPort() : probe.getAssignedPort();
    return probe.getLoopbackList().contains(port);
  }

  private static String finding(Route route, RouteProbe probe) {
    if (!refuses(probe)) {
      var demand = route.getHttps() ? "sends HTTPS" : "passes TLS through";
      return (probe.getTls()
              ? "does not speak TLS on port %d, where the route " + demand
              : "speaks TLS on port %d, where the route sends plain HTTP")
          .formatted(probe.getPort());
    }
    var text = "refuses port " + probe.getPort();
    if (probe.getAssignedPort() != 0) {
      text += ", which is port %d on its node".formatted(probe.getAssignedPort());
    }
    if (isOnLoopback(probe)) {
      return text + ": it listens there only on a loopback address";
    }
    if (probe.getListeningCount() > 0) {
      return text + ": it listens on " + ports(probe.getListeningList());
    }
    return probe.getLoopbackCount() == 0
        ? text
        : text + ": it listens only on a loopback address, on " + ports(probe.getLoopbackList());
  }

  private static String ports(List<Integer> ports) {
    return (ports.size() == 1 ? "port " : "the ports ")
        + ports.stream().map(String::valueOf).collect(Collectors.joining(", "));
  }

  private String repair(Route route, RouteProbe probe) {
    var name = service.getSpec().getName();
    var logs = " See \"skein service logs %s\".".formatted(name);
    if (!refuses(probe)) {
      var option = route.getHttps() ? "the option https" : "tls=passthrough";
      return (probe.getTls()
              ? "Turn its TLS on, or take %s from the route.".formatted(option)
              : "Turn its TLS off, or give the route the option https or tls=passthrough.")
          + logs;
    }
    if (probe.getAssignedPort() != 0) {
      return "Make it listen on $SKEIN_ADDR:$SKEIN_PORT_%d.".formatted(probe.getPort()) + logs;
    }
    var listen = "Make it listen on 0.0.0.0:" + probe.getPort();
    if (isOnLoopback(probe)) {
      return listen + "." + logs;
    }
    if (probe.getListeningCount() != 1
        || route.getFromLabel()
        || Routes.hasAdvancedOptions(route)) {
      return listen + ", or change the route's port." + logs;
    }
    // The command replaces the route, so it must repeat options such as a password.
    var changed = RouteText.format(route.toBuilder().setTargetPort(probe.getListening(0)).build());
    return listen
        + ", or change the route in the stack's file or with \"skein service update --route-add %s %s\"."
            .formatted(changed, name);
  }
}
