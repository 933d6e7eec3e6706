package dev.skein.worker.agent;

import dev.skein.model.service.SharedNamespaces;
import dev.skein.model.task.TaskStates;
import dev.skein.worker.agent.task.WorkerTask;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Orders the stops of the tasks that share namespaces, also without managers: a joiner stops
/// before its owner, or as soon as that has ended. Not thread-safe.
final class SharedNamespaceStops {
  private final Map<String, WorkerTask> tasks;
  private final Set<String> joiners = new TreeSet<>();
  private final Set<String> heldStops = new TreeSet<>();

  /// @param tasks the node's, as they are at each call
  SharedNamespaceStops(Map<String, WorkerTask> tasks) {
    this.tasks = tasks;
  }

  /// Takes note of a task's next state.
  void keep(WorkerTask task) {
    if (task.assignment().getTask().hasNamespaceOwners() && !hasEnded(task)) {
      joiners.add(task.id());
    } else {
      joiners.remove(task.id());
    }
  }

  /// Whether the task's stop has to wait for its joiners. [#released] then returns it later.
  boolean holdsStop(String id) {
    if (isJoined(id)) {
      heldStops.add(id);
    }
    return heldStops.contains(id);
  }

  /// A joiner that has yet to be stopped because of its owner; null if there is none.
  @Nullable WorkerTask orphan() {
    for (var id : joiners) {
      var task = tasks.get(id);
      if (task != null && !task.isUnwanted() && owners(task).stream().anyMatch(this::isLeaving)) {
        return task;
      }
    }
    return null;
  }

  /// The owners whose stops no joiner holds any longer.
  List<WorkerTask> released() {
    var ids = heldStops.stream().filter(id -> !isJoined(id)).toList();
    ids.forEach(heldStops::remove);
    return ids.stream()
        .flatMap(id -> Stream.ofNullable(tasks.get(id)))
        .filter(task -> !hasEnded(task))
        .toList();
  }

  private boolean isJoined(String id) {
    return joiners.stream()
        .flatMap(joiner -> Stream.ofNullable(tasks.get(joiner)))
        .anyMatch(joiner -> owners(joiner).contains(id));
  }

  private boolean isLeaving(String id) {
    var owner = tasks.get(id);
    return owner == null || hasEnded(owner) || owner.operation() == WorkerTask.Operation.STOP;
  }

  private static List<String> owners(WorkerTask task) {
    return SharedNamespaces.owners(task.assignment().getTask().getNamespaceOwners());
  }

  private static boolean hasEnded(WorkerTask task) {
    return TaskStates.isTerminal(task.state());
  }
}
