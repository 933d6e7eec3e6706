package dev.skein.manager.service.state;

import dev.skein.model.route.Routes;
import dev.skein.model.service.Defaults;
import dev.skein.proto.v1.RouteTls;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.UpdateCode;
import dev.skein.proto.v1.UpdateConfig;
import dev.skein.proto.v1.UpdateOrder;
import dev.skein.proto.v1.UpdateState;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;

/// The state of a service's update or rollback, and the spec that a rollback restores.
public final class UpdateStates {
  private UpdateStates() {}

  /// Whether the last update has failed, and its failure action has rolled it back.
  public static boolean hasRolledBackByItself(Service service) {
    return service.getUpdateStatus().getMessageCode() == UpdateCode.UPDATE_CODE_AUTOMATIC_ROLLBACK;
  }

  /// Whether an update or a rollback replaces tasks now.
  public static boolean isReplacing(Service service) {
    var state = service.getUpdateStatus().getState();
    return state == UpdateState.UPDATE_STATE_UPDATING
        || state == UpdateState.UPDATE_STATE_ROLLBACK_STARTED;
  }

  /// Whether an update or a rollback is in progress. Waiting after canaries counts, but a pause
  /// doesn't.
  public static boolean isRolling(Service service) {
    return isReplacing(service)
        || service.getUpdateStatus().getState() == UpdateState.UPDATE_STATE_CANARY;
  }

  /// Whether an old task goes on until its successor of the current revision runs.
  public static boolean isStartFirst(Service service) {
    var spec = service.getSpec();
    var config = isRollingBack(service) ? spec.getRollbackConfig() : spec.getUpdateConfig();
    return isStartFirst(config);
  }

  public static boolean isStartFirst(UpdateConfig config) {
    return Defaults.updateOrder(config) == UpdateOrder.UPDATE_ORDER_START_FIRST;
  }

  /// Returns the spec that a rollback restores, whether a user or a failure asks for it. If that
  /// spec and the current spec are autoscaled, it gets the current number of replicas. Firewall
  /// exceptions are no version of a service, so it gets the current ones.
  public static ServiceSpec previousSpec(Service service) {
    var exceptions =
        ServiceExceptions.of(service.getSpec())
            .filter(each -> ServiceExceptions.applies(each, service.getPreviousSpec(), service));
    var previous =
        ServiceExceptions.with(
            withMaintenanceOf(service.getSpec(), service.getPreviousSpec()), exceptions);
    if (!previous.hasAutoscale() || !service.getSpec().hasAutoscale()) {
      return previous;
    }
    var spec = previous.toBuilder();
    spec.getModeBuilder().getReplicatedBuilder().setReplicas(Defaults.replicas(service.getSpec()));
    return spec.build();
  }

  /// Returns a spec whose routes are in maintenance exactly if those of another spec are.
  /// Maintenance is no version of a service. A route from a label stays as its label says.
  public static ServiceSpec withMaintenanceOf(ServiceSpec model, ServiceSpec spec) {
    var changed = spec.toBuilder();
    for (var route : changed.getRoutesBuilderList()) {
      if (route.getFromLabel()
          || route.hasRedirect()
          || route.getTls() == RouteTls.ROUTE_TLS_PASSTHROUGH) {
        continue;
      }
      var address = Routes.address(route.build());
      route.clearMaintenance();
      model.getRoutesList().stream()
          .filter(other -> other.hasMaintenance() && Routes.address(other).equals(address))
          .forEach(other -> route.setMaintenance(other.getMaintenance()));
    }
    return changed.build();
  }

  /// Whether an update or a rollback is paused.
  public static boolean isPaused(Service service) {
    var state = service.getUpdateStatus().getState();
    return state == UpdateState.UPDATE_STATE_PAUSED
        || state == UpdateState.UPDATE_STATE_ROLLBACK_PAUSED;
  }

  /// Whether the current revision comes from a rollback of the service or of its stack.
  public static boolean isRestored(ClusterState state, Service service) {
    if (isRollingBack(service)
        || service.getUpdateStatus().getState() == UpdateState.UPDATE_STATE_ROLLBACK_COMPLETED) {
      return true;
    }
    var mark = service.getDeployment();
    var stack = state.objects(Kinds.STACK).get(mark.getStackId());
    return stack != null
        && mark.getSpecVersion() == service.getSpecVersion()
        && stack.getRevisionsList().stream()
            .anyMatch(each -> each.getNumber() == mark.getRevision() && each.getRestores() > 0);
  }

  /// Whether a rollback goes on or is paused.
  public static boolean isRollingBack(Service service) {
    var state = service.getUpdateStatus().getState();
    return state == UpdateState.UPDATE_STATE_ROLLBACK_STARTED
        || state == UpdateState.UPDATE_STATE_ROLLBACK_PAUSED;
  }
}
