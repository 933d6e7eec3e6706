package dev.skein.manager.session.log;

import dev.skein.model.log.LogPositions;
import dev.skein.proto.v1.LogOptions;
import dev.skein.proto.v1.LogSubscription;
import dev.skein.proto.v1.LogsRequest;
import dev.skein.proto.v1.LogsResponse;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import io.grpc.Status;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/// One client's call for logs. Owned by the dispatcher's thread, except where a method says
/// otherwise.
final class LogCall {

  /// So many positions fit into a message of a node's session.
  private static final int SEARCH_POSITIONS_MAX = 20_000;

  final LogClient client;
  final LogMerge merge;

  final LogTarget target;

  /// The node that was asked for each task, by their ids.
  private final Map<String, String> known = new HashMap<>();

  final Set<NodeLogs> open = new HashSet<>();

  /// How far the client was served: a follower continues there when a lost node returns.
  final LogPositions positions = new LogPositions();

  private final LogOptions options;
  private final boolean resumes;

  // Written on the threads of the nodes' streams.
  private final Set<String> heardNodes = ConcurrentHashMap.newKeySet();
  private boolean found;

  LogCall(LogsRequest asked, LogClient client, LogTarget target, InstantSource clock) {
    options = asked.getOptions();
    options.getPositionsList().forEach(positions::add);
    resumes = asked.getResumed() || options.getPositionsCount() > 0;
    this.client = client;
    this.merge = new LogMerge(client, !options.getFollow(), clock);
    this.target = target;
  }

  /// Tells a searching client, once, that there is a service, a task or a route. Thread-safe.
  void found() {
    synchronized (this) {
      if (!found && target.isSearch()) {
        client.add(LogsResponse.newBuilder().setFound(true).build(), () -> {});
      }
      found = true;
    }
    client.flush();
  }

  /// Notes that a node has answered. Thread-safe.
  void heard(String nodeId) {
    heardNodes.add(nodeId);
  }

  /// Ends the call after its last line, and tells what a search has not found.
  void complete() {
    var missing = String.join(", ", target.missing());
    var requests = target.requests();
    if (requests != null && !isFound()) {
      client.complete(Status.NOT_FOUND.withDescription(requests.notFoundMessage()));
    } else if (missing.isEmpty() || resumes()) {
      client.complete(Status.OK);
    } else if (isFound()) {
      client.warn("no such task or service: " + missing);
      client.complete(Status.OK);
    } else {
      client.complete(Status.NOT_FOUND.withDescription("no such task or service: " + missing));
    }
  }

  private synchronized boolean isFound() {
    return found;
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
    return resumes;
  }

  /// Whether a follower may still get more.
  boolean mayGrow(ClusterState now) {
    return follows() && target.mayGrow(now);
  }

  /// What to ask of a node, without the ids of the tasks.
  ///
  /// @param searches whether the node adds the logs of other tasks
  /// @param later whether the client was already served: it wants all new lines, not a tail
  LogSubscription.Builder subscription(NodeLogs logs, boolean searches, boolean later) {
    var message = LogSubscription.newBuilder().setSubscriptionId(logs.id);
    var stopped = positions.of(logs.sources::containsKey);
    var search = target.search();
    if (searches && search != null) {
      // A node that comes later is asked for no tail, and must not give all that it keeps instead.
      var resumed =
          resumes || heardNodes.contains(logs.nodeId) || (later && options.getTail() >= 0);
      // Only the nodes know which of them has the log of a task that is gone.
      var possible =
          positions.of(id -> resumed && logs.nodeId.equals(known.getOrDefault(id, logs.nodeId)));
      if (possible.size() <= SEARCH_POSITIONS_MAX) {
        stopped = possible;
        message.setSearch(search).setResumed(resumed);
      } else {
        client.notice("node %s continues only with its present tasks".formatted(logs.nodeName));
      }
    }
    var requests = target.requests();
    if (requests != null) {
      message.setRequests(requests.filter());
      stopped = positions.of(id -> RouteLogTarget.isLogOf(logs.nodeId, id));
    }
    var asked = options.toBuilder().clearPositions().addAllPositions(stopped);
    if (later) {
      asked.setTail(-1);
    }
    return message.setOptions(asked);
  }
}
