package dev.skein.manager.stack;

import dev.skein.common.time.Times;
import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.state.Canary;
import dev.skein.manager.service.state.JobRuns;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.manager.stack.state.StackCopies;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.model.task.TaskStates;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Dependency;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.StackServiceState;
import dev.skein.proto.v1.StackServiceStatus;
import dev.skein.proto.v1.StopStartOrder;
import dev.skein.proto.v1.StopStartRequest;
import dev.skein.proto.v1.StopStartResponse;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.StateLimits;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/// The next step of a stop or a start. A service stops after those that depend on it, and starts
/// once its dependencies hold. All progress is in the services, so any leader continues an order or
/// a repeated request. Pure.
final class StopStartSteps {
  private final ClusterState state;
  private final StopStartRequest request;
  private final Instant now;

  /// A rerun spares the tasks that were created since then.
  private final Instant requestedAt;

  private final Map<String, Service> chosen = new TreeMap<>();
  private final Map<String, List<Dependency>> dependencies = new HashMap<>();
  private final List<Change> changes = new ArrayList<>();
  private final StopStartResponse.Builder answer = StopStartResponse.newBuilder();

  StopStartSteps(ReadScope scope, StopStartRequest request, Instant now) throws Rejection {
    this(scope, request, now, now);
  }

  /// The next step of the services that have an order.
  StopStartSteps(ClusterState state, StopStartOrder order, List<Service> services, Instant now)
      throws Rejection {
    this(
        ReadScope.all(state),
        StopStartRequest.newBuilder()
            .setStack(order.getStack())
            .addAllServices(services.stream().map(Service::getId).toList())
            .setStart(!order.getStop())
            .setRerun(order.getRerun())
            .build(),
        Times.instant(order.getSince()),
        now);
  }

  private StopStartSteps(
      ReadScope scope, StopStartRequest request, Instant requestedAt, Instant now)
      throws Rejection {
    this.state = scope.state();
    this.requestedAt = requestedAt;
    this.request = request;
    this.now = now;
    var name = request.getStack();
    if (request.getServicesCount() == 0 && !name.isEmpty() && scope.seesStack(name)) {
      chosen.putAll(Stacks.members(state, Kinds.SERVICE, name));
      if (!chosen.values().stream().allMatch(service -> StackCopies.isPaused(state, service))) {
        chosen.values().removeIf(service -> StackCopies.isPaused(state, service));
      }
    }
    for (var ref : request.getServicesList()) {
      var service = ObjectLookup.service(scope, ref);
      if (service.hasOneOff()) {
        throw Rejection.precondition("service %s is a one-off run: it can only be removed", ref);
      }
      chosen.put(service.getSpec().getName(), service);
    }
    if (chosen.isEmpty()) {
      throw Rejection.notFound("stack %s not found", name);
    }
    var stack = scope.seesStack(name) ? state.byName(Kinds.STACK, name) : null;
    if (stack != null) {
      for (var each : Stacks.definition(state, Stacks.latest(stack)).getServicesList()) {
        dependencies.put(each.getSpec().getName(), each.getDependsOnList());
      }
    }
    answer.setHaveStopped(
        request.getWatch() && chosen.values().stream().noneMatch(it -> it.getOrder().getStop()));
    for (var service : chosen.values()) {
      if (request.getWatch() && service.getOrder().getStop()) {
        // A restart is not done when its services have stopped.
        var waiting = StackServiceState.STACK_SERVICE_STATE_WAITING;
        answer.addServices(stop(service).toBuilder().setState(waiting));
      } else {
        answer.addServices(request.getStart() ? start(service) : stop(service));
      }
    }
  }

  /// Returns the changes that let the leader finish the request by itself. They replace the orders
  /// of earlier requests. One service needs no order, unless it is restarted.
  List<Change> orders() {
    var starts = request.getStart();
    var isOpen = chosen.values().stream().anyMatch(service -> service.getStopped() == starts);
    if (!request.getRestart() && (!isOpen || chosen.size() == 1)) {
      return StopStartPlanner.reorder(chosen.values(), null);
    }
    var order =
        StopStartOrder.newBuilder()
            .setStack(request.getStack())
            .setStop(!starts)
            .setStart(starts || request.getRestart())
            .setRerun(request.getRerun() && request.getRestart());
    // A client repeats its request until all services are done.
    var present = chosen.values().iterator().next().getOrder();
    var isRepeated = order.setSince(present.getSince()).build().equals(present);
    return StopStartPlanner.reorder(
        chosen.values(), isRepeated ? present : order.setSince(Times.timestamp(now)).build());
  }

  /// Returns the changes for one service, or none if only waiting is left.
  List<Change> changes() {
    return changes;
  }

  StopStartResponse.Builder answer() {
    return answer;
  }

  private StackServiceStatus stop(Service service) throws Rejection {
    var name = service.getSpec().getName();
    if (service.getStopped()) {
      return isDown(state, service)
          ? status(name, StackServiceState.STACK_SERVICE_STATE_DONE, "stopped")
          : waiting(name, "its tasks to end");
    }
    if (Canary.isInForce(service) && UpdateStates.isRolling(service)) {
      throw Rejection.precondition(
          "service %s has canaries, and a start would give all replicas their version: promote it"
              + " or roll it back first",
          name);
    }
    for (var other : chosen.values()) {
      var user = other.getSpec().getName();
      if (!isDown(state, other) && needs(user).anyMatch(each -> each.getService().equals(name))) {
        return waiting(name, user + " to stop");
      }
    }
    if (changes.isEmpty()) {
      var stopped = stopped(state, service);
      var ordered = service.hasOrder() ? stopped.toBuilder().setOrder(service.getOrder()) : null;
      changes.add(ChangeSets.update(ordered == null ? stopped : ordered.build()));
      changes.addAll(Stacks.interruption(state, stopped));
    }
    return waiting(name, "its tasks to end");
  }

  /// Returns a service that runs as stopped, and without an order.
  static Service stopped(ClusterState state, Service service) {
    var stopped =
        service.toBuilder().setStopped(true).clearUpdateStatus().clearStoppedSlots().clearOrder();
    tasks(state, service)
        .map(Task::getSlot)
        .filter(slot -> slot > 0 && slot <= VolumeLocator.SLOT_MAX)
        .distinct()
        .sorted()
        .forEach(stopped::addStoppedSlots);
    return stopped.build();
  }

  static boolean isDown(ClusterState state, Service service) {
    return service.getStopped()
        && state.tasksOfService(service.getId()).stream()
            .noneMatch(task -> SlotHistory.mayStillRun(task, state));
  }

  private StackServiceStatus start(Service service) {
    var name = service.getSpec().getName();
    if (request.getRerun() && !JobRuns.isJob(service) && changes.isEmpty()) {
      tasks(state, service)
          .filter(task -> ServiceStates.hasCompleted(service, task))
          .filter(task -> Times.instant(task.getCreatedAt()).isBefore(requestedAt))
          .limit(StateLimits.CHANGES_PER_SET - 1)
          .forEach(
              task -> changes.add(ChangeSets.desire(task.getId(), TaskState.TASK_STATE_SHUTDOWN)));
      if (ServiceStates.isSkipped(service)) {
        changes.add(ChangeSets.update(service.toBuilder().clearCompletedVersion().build()));
      }
    }
    if (!service.getStopped()) {
      var health = new DependencyHealth(state, service, now);
      return health.state() == StackServiceState.STACK_SERVICE_STATE_VERIFYING
              && !health.hasFailedReadiness()
          ? waiting(
              name,
              health.awaitsAnswer()
                  ? (Vms.isVm(service.getSpec().getTaskTemplate()) ? "its guests" : "its routes")
                  : "the end of its monitoring period")
          : health.status().build();
    }
    var unmet = needs(name).filter(each -> !holds(each)).findFirst();
    if (unmet.isPresent()) {
      return waiting(name, DeploymentTracker.awaited(unmet.get()));
    }
    if (changes.isEmpty()) {
      changes.add(ChangeSets.update(resume(service.toBuilder(), now).build()));
    }
    return waiting(name, "its tasks to start");
  }

  /// Ends a stop. A scheduled job skips the runs that were due meanwhile.
  static Service.Builder resume(Service.Builder service, Instant now) {
    if (service.getStopped() && service.getSpec().hasSchedule()) {
      service.getJobStatusBuilder().setScheduledAt(Times.timestamp(now)).clearQueued();
    }
    return service.clearStopped();
  }

  /// As in Compose, services that the request does not name are not waited for.
  private boolean holds(Dependency dependency) {
    var other = chosen.get(dependency.getService());
    if (other == null || other.getStopped()) {
      return other == null;
    }
    var health = new DependencyHealth(state, other, now);
    return DeploymentTracker.holds(dependency, health, health.state());
  }

  private Stream<Dependency> needs(String service) {
    return dependencies.getOrDefault(service, List.of()).stream();
  }

  private static Stream<Task> tasks(ClusterState state, Service service) {
    return state.tasksOfService(service.getId()).stream().filter(TaskStates::wantsToRun);
  }

  private static StackServiceStatus waiting(String name, String awaited) {
    return status(name, StackServiceState.STACK_SERVICE_STATE_WAITING, "waits for " + awaited);
  }

  private static StackServiceStatus status(String name, StackServiceState state, String message) {
    return StackServiceStatus.newBuilder()
        .setName(name)
        .setState(state)
        .setMessage(message)
        .build();
  }
}
