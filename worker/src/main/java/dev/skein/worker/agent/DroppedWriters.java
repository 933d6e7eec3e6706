package dev.skein.worker.agent;

import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.DataMount;
import dev.skein.model.volume.NodePaths;
import dev.skein.worker.agent.task.WorkerTask;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Holds a new task back while a task that the managers have given up still writes to its data.
/// They give up the tasks of a node that is down, so only the node knows when those have stopped.
/// Not thread-safe.
final class DroppedWriters {
  private final Map<String, WorkerTask> dropped = new HashMap<>();
  private final Set<String> held = new TreeSet<>();

  /// Takes note of a task's next state.
  void keep(WorkerTask task) {
    var isGivenUp =
        task.gone() || TaskStates.isTerminal(task.assignment().getTask().getStatus().getState());
    if (isGivenUp && task.isUnwanted() && !TaskStates.isTerminal(task.state())) {
      dropped.put(task.id(), task);
    } else {
      dropped.remove(task.id());
    }
  }

  /// Whether the task's preparation has to wait. If so, [#held] lists the task.
  boolean holdsPreparation(WorkerTask task) {
    if (findWriter(task) != null) {
      held.add(task.id());
    }
    return held.contains(task.id());
  }

  List<String> held() {
    return List.copyOf(held);
  }

  void release(String id) {
    held.remove(id);
  }

  /// Returns a dropped task that may still write to this task's data, or null if there is none.
  @Nullable WorkerTask findWriter(WorkerTask task) {
    return dropped.values().stream()
        .filter(other -> writesToSameData(other, task))
        .min(Comparator.comparing(WorkerTask::id))
        .orElse(null);
  }

  private static boolean writesToSameData(WorkerTask one, WorkerTask other) {
    // The tasks of a replica have the same anonymous volumes.
    var replica = one.assignment().getReplica();
    if (!replica.isEmpty() && replica.equals(other.assignment().getReplica())) {
      return true;
    }
    var files = DataMount.written(one.spec()).stream().map(DataMount::files).toList();
    return DataMount.written(other.spec()).stream()
        .anyMatch(mount -> files.stream().anyMatch(it -> NodePaths.overlap(it, mount.files())));
  }
}
