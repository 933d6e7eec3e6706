package dev.skein.manager.session.log;

import com.google.protobuf.Timestamp;
import dev.skein.model.LogPositions;
import dev.skein.model.TaskStates;
import dev.skein.model.Times;
import dev.skein.proto.v1.LogOptions;
import dev.skein.proto.v1.LogsRequest;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/// One client's call for logs. Owned by the dispatcher's thread.
final class LogCall {

  final LogClient client;
  final LogMerge merge;

  /// Of the service that was asked for, or whose task was.
  final String serviceId;

  /// Id of the requested task, or "".
  final String taskId;

  /// The node that was asked for each task, by their ids.
  private final Map<String, String> known = new HashMap<>();

  final Set<NodeLogs> open = new HashSet<>();
  /// How far the client was served: a follower continues there when a lost node returns.
  final LogPositions positions = new LogPositions();

  private final LogOptions options;
  // Time of the last line of each lost node that sends no positions.
  private final Map<String, Timestamp> seenOfNode = new HashMap<>();

  LogCall(
      LogsRequest asked, LogClient client, String serviceId, String taskId, InstantSource clock) {
    options = asked.getOptions();
    options.getPositionsList().forEach(positions::add);
    this.client = client;
    this.merge = new LogMerge(client, !options.getFollow(), clock);
    this.serviceId = serviceId;
    this.taskId = taskId;
  }

  boolean wants(Task task) {
    return taskId.isEmpty() ? task.getServiceId().equals(serviceId) : task.getId().equals(taskId);
  }

  /// Notes that the task's node is asked; false if it was already. A machine that has migrated has
  /// a new log.
  boolean ask(Task task) {
    var before = known.put(task.getId(), task.getNodeId());
    if (before != null && !before.equals(task.getNodeId())) {
      positions.forget(task.getId());
    }
    return !task.getNodeId().equals(before);
  }

  /// The node is asked again for those of the tasks that it still has.
  void askAgain(NodeLogs logs) {
    logs.sources.keySet().forEach(id -> known.remove(id, logs.nodeId));
  }

  boolean follows() {
    return options.getFollow();
  }

  /// Whether the client continues a call that an earlier leader began.
  boolean resumes() {
    return options.getPositionsCount() > 0;
  }

  /// Whether a follower may still get more.
  boolean mayGrow(ClusterState now) {
    if (!follows()) {
      return false;
    }
    if (taskId.isEmpty()) {
      return now.service(serviceId) != null;
    }
    var task = now.task(taskId);
    return task != null && !TaskStates.isTerminal(task.getStatus().getState());
  }

  /// The options to send to a node.
  ///
  /// @param later whether the client was already served: it wants all new lines, not a tail
  LogOptions options(NodeLogs logs, boolean later) {
    var asked =
        options.toBuilder()
            .clearPositions()
            .addAllPositions(positions.of(logs.sources::containsKey));
    if (later) {
      asked.setTail(-1);
      var seen = seenOfNode.get(logs.nodeId);
      if (seen != null) {
        asked.setSince(Times.timestamp(Times.instant(seen).plusNanos(1)));
      }
    }
    return asked.build();
  }

  /// The node's lines were lost; it is asked for them again when it returns.
  void lost(NodeLogs logs) {
    askAgain(logs);
    var last = logs.last();
    if (last != null) {
      seenOfNode.put(logs.nodeId, last);
    }
  }
}
