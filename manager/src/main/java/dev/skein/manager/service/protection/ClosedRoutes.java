package dev.skein.manager.service.protection;

import dev.skein.manager.route.state.ClusterRoutes;
import dev.skein.model.route.AuthAddress;
import dev.skein.model.route.Routes;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.ConvergenceState;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceConvergence;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.List;

/// Finds the routes that refuse all clients, because nothing answers their login checks. Pure.
public final class ClosedRoutes {
  private ClosedRoutes() {}

  /// Returns a clause for each such route of the spec.
  public static List<String> of(ClusterState state, ServiceSpec spec) {
    var closed = new ArrayList<String>();
    for (var route : spec.getRoutesList()) {
      var reason = route.hasForwardAuth() ? reason(state, route) : "";
      if (!reason.isEmpty()) {
        closed.add(
            "%s stays closed until its login works, because %s (to open it without the login, run \"skein service update %s %s\")"
                .formatted(
                    Routes.address(route),
                    reason,
                    KeptRoutes.removal(route, LossType.LOSS_TYPE_LOGIN),
                    spec.getName()));
      }
    }
    return closed;
  }

  /// Fails the rollback of a service whose tasks have converged, if it leaves a route closed.
  public static ServiceConvergence afterRollback(
      ClusterState state, Service service, ServiceConvergence found) {
    var closed = of(state, service.getSpec());
    return closed.isEmpty() || found.getState() != ConvergenceState.CONVERGENCE_STATE_CONVERGED
        ? found
        : found.toBuilder()
            .setState(ConvergenceState.CONVERGENCE_STATE_FAILED)
            .setMessage("the service is rolled back, but " + String.join(", and ", closed))
            .build();
  }

  /// Names no other service, because the user may not be allowed to see it.
  private static String reason(ClusterState state, Route route) {
    var address = AuthAddress.of(route);
    var entry = ClusterRoutes.authenticator(state, address);
    var login = address.host() + address.path();
    if (entry == null) {
      return "no open route serves " + login;
    }
    var service = entry.service();
    // A request wakes a service that has scaled itself to zero.
    var tasks =
        state.tasksOfService(service.getId()).stream().filter(TaskStates::wantsToRun).toList();
    var isAsleep = tasks.isEmpty() && service.getSpec().hasAutoscale() && !service.getStopped();
    return isAsleep || tasks.stream().anyMatch(TaskStates::isRunning)
        ? ""
        : "no task runs behind " + login;
  }
}
