package dev.skein.manager.service.state;

import dev.skein.model.service.Defaults;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.RestartCondition;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;

/// Says which services get no new tasks, and names their replicas. Pure.
public final class ServiceStates {
  private ServiceStates() {}

  /// Whether the service is to run nothing for now: a user has stopped it, or it is [#isSkipped].
  public static boolean isHalted(Service service) {
    return service.getStopped() || isSkipped(service);
  }

  /// Whether a rollback has restored a spec whose tasks have completed before.
  public static boolean isSkipped(Service service) {
    return service.getCompletedVersion() > 0
        && service.getCompletedVersion() == service.getSpecVersion();
  }

  /// Whether planners may create tasks for the service. A one-off run has its only task from the
  /// start.
  public static boolean getsTasks(Service service) {
    return !service.getPendingDelete() && !isHalted(service) && !service.hasOneOff();
  }

  /// Whether the task has exited with 0, and its service's restart policy does not restart it.
  public static boolean hasCompleted(Service service, Task task) {
    var policy = service.getSpec().getTaskTemplate().getRestartPolicy();
    return JobRuns.isComplete(task)
        && Defaults.restartCondition(policy) != RestartCondition.RESTART_CONDITION_ANY;
  }

  /// Whether clients ask for the service, at a route or a published port.
  public static boolean hasVisitors(Service service) {
    var spec = service.getSpec();
    return spec.getEndpointSpec().getPortsCount() > 0
        || !spec.getRoutesList().stream().allMatch(Route::hasRedirect);
  }

  /// Whether the task has completed, and nobody misses it. A service that clients ask for is not
  /// healthy without a running task, unless it is a machine that its owner has powered off.
  public static boolean isDone(Service service, Task task) {
    return hasCompleted(service, task) && (!hasVisitors(service) || isMachine(service));
  }

  /// Whether the task has exited with 0, although it was meant to keep running.
  public static boolean isMissed(Service service, Task task) {
    return JobRuns.isComplete(task) && !isDone(service, task);
  }

  /// Whether its tasks are whole systems, for which an exit with 0 is a power-off.
  public static boolean isMachine(Service service) {
    var task = service.getSpec().getTaskTemplate();
    return Vms.isVm(task) || task.getContainerSpec().getSystem();
  }

  /// Returns the name of a task's replica, such as `erp.1`, or the id if the task is forgotten.
  public static String replicaName(ClusterState state, String taskId) {
    var task = state.task(taskId);
    var service = task == null ? null : state.service(task.getServiceId());
    return task == null || service == null
        ? taskId
        : service.getSpec().getName() + (task.getSlot() == 0 ? "" : "." + task.getSlot());
  }
}
