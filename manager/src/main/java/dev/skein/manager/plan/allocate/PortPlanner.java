package dev.skein.manager.plan.allocate;

import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.TaskFactory;
import dev.skein.manager.service.state.ServicePorts;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.LinkedHashSet;
import java.util.Set;

/// Allocates published ports to services, then releases their tasks for scheduling. Until then, the
/// status of a service's first task says what it waits for. [AddressPlanner] releases the tasks in
/// overlay networks.
public final class PortPlanner implements Planner {
  /// Tasks of a service released per round.
  private static final int RELEASED_PER_ROUND = 4_000;

  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    var plan = Plan.builder();
    var ports = new PublishedPortAllocator(state);
    for (var id : toLookAt(state, dirty)) {
      var service = state.service(id);
      if (service != null && !service.getPendingDelete()) {
        allocate(service, ports, state, now, plan);
      }
    }
    return plan.build();
  }

  /// The services to examine. A changed service may have freed ports, so all that wait for ports
  /// are examined with it. A new task of a waiting service must be told the reason, and a service
  /// with ports may have more tasks to release than fit into one round.
  private static Set<String> toLookAt(ClusterState state, DirtyKeys dirty) {
    var ids = new LinkedHashSet<>(dirty.services());
    var histories = dirty.histories(state);
    for (var slot : dirty.slots()) {
      var service = ids.contains(slot.serviceId()) ? null : state.service(slot.serviceId());
      if (service != null
          && (!ServicePorts.isAllocated(service) || hasNewTask(histories.of(slot)))) {
        ids.add(service.getId());
      }
    }
    if (!dirty.services().isEmpty() && !dirty.everything()) {
      for (var service : state.services().values()) {
        if (!ServicePorts.isAllocated(service)) {
          ids.add(service.getId());
        }
      }
    }
    return ids;
  }

  static boolean hasNewTask(SlotHistory slot) {
    for (var task : slot.tasks()) {
      if (task.getStatus().getState() == TaskState.TASK_STATE_NEW) {
        return true;
      }
    }
    return false;
  }

  private static void allocate(
      Service service,
      PublishedPortAllocator ports,
      ClusterState state,
      Instant now,
      Plan.Builder plan) {
    if (ServicePorts.isAllocated(service)) {
      release(service, state, now, plan);
      return;
    }
    switch (ports.allocate(service)) {
      case PublishedPortAllocator.Allocated(var allocated) -> {
        var endpoint = service.getEndpoint().toBuilder().clearPorts().addAllPorts(allocated);
        endpoint.setSpec(service.getSpec().getEndpointSpec());
        plan.update(service.toBuilder().setEndpoint(endpoint).build());
        release(service, state, now, plan);
      }
      case PublishedPortAllocator.Refused(var reason) -> explain(service, reason, state, now, plan);
    }
  }

  private static void release(Service service, ClusterState state, Instant now, Plan.Builder plan) {
    var released = 0;
    for (var task : state.tasksOfService(service.getId())) {
      if (task.getStatus().getState() == TaskState.TASK_STATE_NEW
          && ServicePorts.overlays(service, task.getSpecVersion()).isEmpty()) {
        if (released++ == RELEASED_PER_ROUND) {
          plan.goOn(Slot.of(task));
          return;
        }
        plan.observe(task, TaskFactory.pending(now).build());
      }
    }
  }

  private static void explain(
      Service service, String reason, ClusterState state, Instant now, Plan.Builder plan) {
    for (var task : state.tasksOfService(service.getId())) {
      if (task.getStatus().getState() == TaskState.TASK_STATE_NEW && TaskStates.wantsToRun(task)) {
        if (!task.getStatus().getErr().equals(reason)) {
          plan.observe(
              task,
              TaskFactory.status(TaskState.TASK_STATE_NEW, "waiting for its published ports", now)
                  .setErr(reason)
                  .build());
        }
        return;
      }
    }
  }
}
