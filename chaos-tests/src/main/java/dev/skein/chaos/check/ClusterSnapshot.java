package dev.skein.chaos.check;

import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/// Services and tasks as one manager reported them at one moment.
///
/// @param nanos time of the request, by the caller's monotonic clock
public record ClusterSnapshot(long nanos, List<ServiceView> services, List<TaskView> tasks) {
  public ClusterSnapshot {
    services = List.copyOf(services);
    tasks = List.copyOf(tasks);
  }

  /// The snapshot of some of the services.
  public ClusterSnapshot only(Predicate<ServiceView> included) {
    var kept = services.stream().filter(included).toList();
    var ids = kept.stream().map(ServiceView::id).collect(Collectors.toSet());
    var theirs = tasks.stream().filter(task -> ids.contains(task.service())).toList();
    return new ClusterSnapshot(nanos, kept, theirs);
  }

  /// A service.
  ///
  /// @param desired number of tasks that should run
  /// @param startFirst whether an update may briefly run two tasks in a slot
  public record ServiceView(String id, String name, long desired, boolean startFirst) {}

  /// A task.
  ///
  /// @param service the service's id
  /// @param slot from 1; 0 for a global service
  /// @param node empty until the task is placed
  /// @param state observed state, in Docker's spelling
  /// @param desired desired state, in Docker's spelling
  /// @param endpoints endpoints that no other task may have: `NODE:PORT/PROTOCOL` for a host port,
  ///   else an address
  /// @param yielding the tasks that may be wanted beside another: the one that this task replaces
  ///   in a move, and this task itself if it was lost and has returned
  public record TaskView(
      String id,
      String service,
      int slot,
      String node,
      String state,
      String desired,
      Set<String> endpoints,
      Set<String> yielding) {
    public TaskView {
      endpoints = Set.copyOf(endpoints);
      yielding = Set.copyOf(yielding);
    }

    /// A task that names none as yielding.
    public TaskView(
        String id,
        String service,
        int slot,
        String node,
        String state,
        String desired,
        Set<String> endpoints) {
      this(id, service, slot, node, state, desired, endpoints, Set.of());
    }

    boolean isWanted() {
      return desired.equals("running");
    }

    boolean runs() {
      return state.equals("running");
    }

    boolean hasEnded() {
      return switch (state) {
        case "complete", "shutdown", "failed", "rejected", "remove", "orphaned" -> true;
        default -> false;
      };
    }

    /// The place that only one task may fill at a time: a replica's slot, or a global service's
    /// node.
    String place() {
      return service + (slot > 0 ? "." + slot : " on " + node);
    }
  }
}
