package dev.skein.api.backend;

import dev.skein.common.time.Times;
import dev.skein.model.access.Principals;
import dev.skein.model.container.ContainerRefs;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import dev.skein.state.Tenant;
import java.util.Comparator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Finds a deployer's task, on any node, by the host name that its slot keeps. [ContainerRefs] does
/// the same for the containers of this node.
public final class TaskHostnames {
  private TaskHostnames() {}

  /// Returns the id of the slot's current task, or else the reference. The leader still checks the
  /// caller's rights.
  ///
  /// @param state null on a worker
  public static String running(@Nullable ClusterState state, String ref) {
    if (state == null || !ContainerRefs.isShortId(ref) || state.serviceByName(ref) != null) {
      return ref;
    }
    var tenant = new Tenant(Principals.CURRENT.get(), state);
    var tasks =
        state.services().values().stream()
            .filter(it -> tenant.hasStack(it.getSpec().getLabelsOrDefault(Tenant.LABEL, "")))
            .flatMap(service -> tasks(state, service, ref))
            .toList();
    // Only the slot's own first task gives way to a successor, and only if that runs.
    var prefixed = state.tasks().valuesWithPrefix(ref);
    if (!tasks.containsAll(prefixed)) {
      return ref;
    }
    return tasks.stream()
        .filter(task -> prefixed.isEmpty() || hasProcess(task))
        .max(
            Comparator.comparing(TaskHostnames::hasProcess)
                .thenComparing(Task::getCreatedAt, Times::compare))
        .map(Task::getId)
        .orElse(ref);
  }

  /// A task that has yet to pass its health check can already look itself up.
  private static boolean hasProcess(Task task) {
    return task.getStatus().hasContainerStatus()
        && !TaskStates.isTerminal(task.getStatus().getState());
  }

  private static Stream<Task> tasks(ClusterState state, Service service, String hostname) {
    return service.getIdentitiesList().stream()
        .filter(identity -> identity.getHostname().equals(hostname))
        .flatMap(identity ->
            (identity.getNodeId().isEmpty()
                    ? state.tasksOfSlot(service.getId(), identity.getSlot())
                    : state.tasksOfServiceOnNode(service.getId(), identity.getNodeId()))
                .stream());
  }
}
