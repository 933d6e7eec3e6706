package dev.skein.manager.route.state;

import dev.skein.common.text.UserText;
import dev.skein.common.time.Times;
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

/// The readiness check of a task without a health check: it must answer on the ports of its
/// service's routes. Only updates and deployments ask, and no result stops a task. Pure.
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
    if (routes.isEmpty() || task.getStatus().hasHealth()) {
      return Stream.empty();
    }
    var spec = SpecRevisions.template(service, task.getSpecVersion());
    return Vms.isVm(spec) || spec.getContainerSpec().getHealthcheck().getTestCount() > 0
        ? Stream.empty()
        : routes.stream().filter(route -> !route.hasRedirect() && !route.hasMaintenance());
  }
}
