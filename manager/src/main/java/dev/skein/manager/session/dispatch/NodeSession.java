package dev.skein.manager.session.dispatch;

import dev.skein.proto.v1.AssignedTask;
import dev.skein.proto.v1.Assignments;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/// One agent's open session and the changes still to be sent to it.
///
/// Not thread-safe: owned by the dispatcher's core.
final class NodeSession {

  final long key;
  final String nodeId;
  final String id;

  /// Whether the node's mesh table has the routes.
  boolean hasRoutes;

  private long sequence;
  private final Map<String, AssignedTask> updated = new LinkedHashMap<>();
  private final List<String> removed = new ArrayList<>();
  private final List<String> drained = new ArrayList<>();

  /// @param key the session's number in the dispatcher
  /// @param id the session id sent to the agent
  NodeSession(long key, String nodeId, String id) {
    this.key = key;
    this.nodeId = nodeId;
    this.id = id;
  }

  /// All tasks of the node, to begin a session.
  Assignments complete(List<AssignedTask> tasks) {
    updated.clear();
    removed.clear();
    return next(Assignments.Type.TYPE_COMPLETE).addAllUpdated(tasks).build();
  }

  /// Adds a task to the next increment. Keeps a spec that was not sent yet.
  void update(AssignedTask task) {
    updated.merge(
        task.getTask().getId(),
        task,
        (before, after) -> before.hasSpec() && !after.hasSpec() ? refreshed(before, after) : after);
  }

  private static AssignedTask refreshed(AssignedTask full, AssignedTask brief) {
    var merged = full.toBuilder().setTask(brief.getTask());
    if (brief.hasFirewall()) {
      merged.setFirewall(brief.getFirewall());
    }
    return merged.build();
  }

  /// The task no longer exists, or has left the node.
  void remove(String taskId) {
    updated.remove(taskId);
    removed.add(taskId);
  }

  /// The task may be signalled.
  void drained(String taskId) {
    drained.add(taskId);
  }

  /// Whether the next increment has any content.
  boolean hasIncrement() {
    return !updated.isEmpty() || !removed.isEmpty();
  }

  /// The changes since the last assignments.
  Assignments increment() {
    var assignments =
        next(Assignments.Type.TYPE_INCREMENTAL)
            .addAllUpdated(updated.values())
            .addAllRemoved(removed)
            .build();
    updated.clear();
    removed.clear();
    return assignments;
  }

  private Assignments.Builder next(Assignments.Type type) {
    var from = sequence++;
    return Assignments.newBuilder().setType(type).setAppliesTo(from).setResultsIn(sequence);
  }

  /// Removes and returns the tasks that may be signalled.
  List<String> takeDrained() {
    var taken = List.copyOf(drained);
    drained.clear();
    return taken;
  }
}
