package dev.skein.manager.route.state;

import dev.skein.common.text.UserText;
import dev.skein.common.time.Times;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.model.route.Routes;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The readiness check of a task: it must answer on the ports of its service's routes. A health
/// check is no substitute, because it usually asks localhost. Only updates and deployments ask, and
/// no result stops a task. Pure.
///
/// A disabled health check disables this check too. Virtual machines have none, because a guest's
/// software is often installed after its first start.
public record RouteReadiness(ClusterState state, Service service, Instant now) {
  /// A route's port at which a task does not answer.
  ///
  /// @param isMistake whether waiting won't help: the task listens only on a loopback address, or
  ///   speaks another protocol
  public record Failure(String route, RouteFault fault, boolean isMistake) {
    /// Says what the wait is for.
    public String waiting() {
      return UserText.oneLine("waits for route %s: %s".formatted(route, fault.cause()));
    }

    /// Names the cause and the repair, as the end of "due to".
    public String cause() {
      return UserText.oneLine(
          "a failed readiness check of route %s: %s %s"
              .formatted(route, fault.cause(), fault.repair()));
    }
  }

  /// Returns what the task's node has found wrong, preferably a mistake; null if nothing.
  public @Nullable Failure failure(Task task) {
    return routes(task)
        .flatMap(route -> Stream.ofNullable(failure(task, route)))
        .max(Comparator.comparing(Failure::isMistake))
        .orElse(null);
  }

  private @Nullable Failure failure(Task task, Route route) {
    var probe = RouteReplicas.probe(task, route);
    var fault = new RouteReplicas(state, service, List.of(task), now).faultOfReplicas(route);
    return probe == null || fault == null
        ? null
        : new Failure(Routes.address(route), fault, RouteReplicas.isMistake(probe));
  }

  /// Returns the failure of a task that has exited with 0 for good, or null if no route needs it.
  public @Nullable Failure exit(Task task) {
    var fault =
        new RouteFault(
            "Its task has exited with code 0.",
            "Keep the server in the foreground, or remove the route.",
            false);
    return ServiceStates.isMissed(service, task) && ServiceStates.hasCompleted(service, task)
        ? routes(task)
            .findFirst()
            .map(route -> new Failure(Routes.address(route), fault, true))
            .orElse(null)
        : null;
  }

  /// Returns until when the first probe of a running task is awaited; null if it is not.
  public @Nullable Instant probeDue(Task task) {
    if (routes(task).allMatch(route -> RouteReplicas.probe(task, route) != null)) {
      return null;
    }
    var left = RouteWait.left(Times.instant(task.getRunningSince()), RouteWait.FIRST_PROBE, now);
    return left.isZero() ? null : now.plus(left);
  }

  /// Returns when the monitor period of a running task began: when it passed this check, or else
  /// when it began to run.
  public Instant readySince(Task task) {
    var isLater = Times.compare(task.getAnsweringSince(), task.getRunningSince()) > 0;
    return Times.instant(
        isLater && routes(task).findAny().isPresent()
            ? task.getAnsweringSince()
            : task.getRunningSince());
  }

  private Stream<Route> routes(Task task) {
    var routes = RouteReferences.of(service);
    if (routes.isEmpty()) {
      return Stream.empty();
    }
    var spec = SpecRevisions.template(service, task.getSpecVersion());
    var test = spec.getContainerSpec().getHealthcheck().getTestList();
    return Vms.isVm(spec) || (!test.isEmpty() && test.getFirst().equals("NONE"))
        ? Stream.empty()
        : routes.stream().filter(route -> !route.hasRedirect() && !route.hasMaintenance());
  }
}
