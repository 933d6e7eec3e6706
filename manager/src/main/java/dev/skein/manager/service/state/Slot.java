package dev.skein.manager.service.state;

import dev.skein.manager.node.NodeNames;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import java.util.Collection;
import org.jspecify.annotations.Nullable;

/// A place that successive tasks fill: a numbered slot of a replicated service, or a global
/// service's slot on a node.
///
/// A job's slot belongs to one iteration: concurrent iterations each have their own tasks in the
/// same place.
///
/// @param number from 1 for replicated services and jobs; 0 for global ones
/// @param nodeId the node of a global service's or job's slot; empty for replicated ones, and for
///   the slot that a global service has while no node may run it
/// @param iteration a job's iteration; 0 for other services
public record Slot(String serviceId, int number, String nodeId, long iteration)
    implements Comparable<Slot> {
  /// Keeps the hash codes of different services' slots apart: 2^32 divided by the golden ratio.
  private static final int SPREAD = 0x9E3779B9;

  public static Slot of(Task task) {
    return new Slot(
        task.getServiceId(),
        task.getSlot(),
        task.getSlot() == 0 ? task.getNodeId() : "",
        task.getJobIteration().getIndex());
  }

  public static Slot numbered(String serviceId, int number) {
    return new Slot(serviceId, number, "", 0);
  }

  public static Slot ofNode(String serviceId, String nodeId) {
    return new Slot(serviceId, 0, nodeId, 0);
  }

  /// The same slot in an iteration of its job.
  public Slot inIteration(long number) {
    return iteration == number ? this : new Slot(serviceId, this.number, nodeId, number);
  }

  /// The slot without its iteration: all iterations of a job share this place and its history.
  public Slot place() {
    return inIteration(0);
  }

  /// Whether a task of this slot's place belongs to its iteration.
  public boolean isIterationOf(Task task) {
    return task.getJobIteration().getIndex() == iteration;
  }

  public boolean isOfGlobalService() {
    return number == 0;
  }

  /// The tasks of the slot's place, including history and a job's other iterations.
  public Collection<Task> tasks(ClusterState state) {
    if (isNowhere()) {
      return state.tasksOfSlot(serviceId, number).stream()
          .filter(task -> task.getNodeId().isEmpty())
          .toList();
    }
    return isOfGlobalService()
        ? state.tasksOfServiceOnNode(serviceId, nodeId)
        : state.tasksOfSlot(serviceId, number);
  }

  /// Whether this is the slot of a global service that no node may run. Its task waits forever and
  /// says why.
  public boolean isNowhere() {
    return isOfGlobalService() && nodeId.isEmpty();
  }

  // This method is explicit, because planners look up every slot several times, and the derived
  // methods are slow without the optimizing compiler.
  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof Slot slot
        && number == slot.number
        && iteration == slot.iteration
        && serviceId.equals(slot.serviceId)
        && nodeId.equals(slot.nodeId);
  }

  @Override
  public int hashCode() {
    return serviceId.hashCode() * SPREAD + nodeId.hashCode() + number + Long.hashCode(iteration);
  }

  @Override
  public int compareTo(Slot other) {
    var byService = serviceId.compareTo(other.serviceId);
    if (byService != 0) {
      return byService;
    }
    if (number != other.number) {
      return Integer.compare(number, other.number);
    }
    var byNode = nodeId.compareTo(other.nodeId);
    return byNode != 0 ? byNode : Long.compare(iteration, other.iteration);
  }

  /// The slot's name for users: `web.3`, or `agent.HOSTNAME` in a global service.
  public String name(ClusterState state, Service service) {
    var place = isOfGlobalService() ? NodeNames.ofId(state, nodeId) : Integer.toString(number);
    return service.getSpec().getName() + (place.isEmpty() ? "" : "." + place);
  }

  /// A task's name as in Docker: `web.1.TASK`, or `agent.NODE.TASK` for a global service.
  public static String taskName(String serviceName, Task task) {
    var place = task.getSlot() == 0 ? task.getNodeId() : Integer.toString(task.getSlot());
    return serviceName + "." + place + "." + task.getId();
  }
}
