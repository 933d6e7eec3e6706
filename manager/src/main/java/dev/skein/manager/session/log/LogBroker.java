package dev.skein.manager.session.log;

import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.session.dispatch.DispatchListener;
import dev.skein.manager.session.feed.AssignmentBuilder;
import dev.skein.model.access.Principals;
import dev.skein.model.node.NodeStates;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.LogUnsubscription;
import dev.skein.proto.v1.LogsRequest;
import dev.skein.proto.v1.LogsResponse;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.PublishLogsMessage;
import dev.skein.proto.v1.PublishLogsResponse;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ClusterState;
import dev.skein.state.ClusterStore;
import dev.skein.state.Commit;
import dev.skein.state.IdSource;
import dev.skein.state.Kinds;
import dev.skein.state.ObjectChange;
import dev.skein.state.Resync;
import dev.skein.state.WatchEvent;
import io.grpc.Status;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Executor;
import java.util.function.BiPredicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Collects the logs of services, tasks and routes on the leader.
///
/// Each call asks every node that has tasks of it, and a search asks all nodes; missing logs become
/// warnings. A follower also gets tasks and nodes that appear later. The bookkeeping runs on the
/// dispatcher's thread; lines go straight from the agents' streams to the client.
public final class LogBroker implements DispatchListener {

  /// Maximum concurrent calls; further ones are refused.
  public static final int CALLS_MAX = 200;

  /// Maximum time for a node to begin publishing.
  static final Duration PATIENCE = Duration.ofSeconds(5);

  private final IdSource ids;
  private final InstantSource clock;
  // Owned by the dispatcher's thread; reset with each leadership.
  private final Set<LogCall> calls = new HashSet<>();
  private final Map<String, NodeLogs> subscriptions = new HashMap<>();
  private ClusterState state = ClusterState.empty();
  private volatile @Nullable Leadership leadership;

  /// A leadership's store and thread, and the function that sends to its nodes.
  private record Leadership(
      ClusterStore store, Executor loop, BiPredicate<String, DispatcherMessage> send) {}

  /// @param ids makes subscription ids
  public LogBroker(IdSource ids, InstantSource clock) {
    this.ids = ids;
    this.clock = clock;
  }

  /// Begins a leadership, before its thread runs.
  public void begin(
      ClusterStore store, Executor loop, BiPredicate<String, DispatcherMessage> send) {
    state = store.state();
    calls.clear();
    subscriptions.clear();
    leadership = new Leadership(store, loop, send);
  }

  /// Answers Control.Logs, SearchLogs and RouteLogs. The caller must have checked that this manager
  /// leads.
  public void logs(LogsRequest asked, StreamObserver<LogsResponse> observer) {
    var out = (ServerCallStreamObserver<LogsResponse>) observer;
    var current = leadership;
    if (current == null) {
      out.onError(
          Status.UNAVAILABLE.withDescription("this manager does not lead").asRuntimeException());
      return;
    }
    if (!asked.getOptions().getStdout() && !asked.getOptions().getStderr()) {
      out.onError(Rejection.invalid("choose stdout, stderr or both of the logs"));
      return;
    }
    var now = current.store.state();
    var scope = ReadScope.current(now);
    if (!scope.seesValues()) {
      out.onError(Rejection.denied(Principals.CURRENT.get(), UserRole.USER_ROLE_DEPLOYER));
      return;
    }
    LogTarget target;
    try {
      target = LogTarget.of(scope, asked);
    } catch (Rejection refused) {
      out.onError(refused);
      return;
    }
    var call = new LogCall(asked, new LogClient(out), target, clock);
    out.setOnCancelHandler(() -> current.loop.execute(() -> forget(current, call)));
    var requests = target.requests();
    if (requests != null && !call.resumes()) {
      requests.notices(asked.getOptions(), clock.instant()).forEach(call.client::notice);
    }
    current.loop.execute(() -> open(current, call, now));
  }

  private void open(Leadership current, LogCall call, ClusterState asSeen) {
    if (calls.size() == CALLS_MAX) {
      call.client.fail(
          Status.RESOURCE_EXHAUSTED.withDescription(
              "%d calls for logs are open already, the limit".formatted(CALLS_MAX)));
      return;
    }
    var now = state.index() > asSeen.index() ? state : asSeen;
    calls.add(call);
    if (call.target.exists()) {
      call.found();
    }
    var searched = now.nodes().values().stream().map(Node::getId).toList();
    subscribe(current, now, call, call.target.tasks(now), searched, false);
    endIfDone(call);
  }

  /// Asks the nodes of those of these tasks that the call wants and that were not asked for yet.
  ///
  /// @param searched the nodes that a search asks for the logs of other tasks
  /// @param later whether the client was already served: it wants all new lines, not a tail
  private void subscribe(
      Leadership current,
      ClusterState now,
      LogCall call,
      Iterable<Task> tasks,
      List<String> searched,
      boolean later) {
    var byNode = new TreeMap<String, List<Task>>();
    var searches = call.target.isSearch() ? Set.copyOf(searched) : Set.<String>of();
    searches.forEach(nodeId -> byNode.put(nodeId, new ArrayList<>()));
    for (var task : tasks) {
      if (call.target.wants(task) && AssignmentBuilder.isAssigned(task) && call.ask(task)) {
        byNode.computeIfAbsent(task.getNodeId(), ignored -> new ArrayList<>()).add(task);
      }
    }
    // Open all first, so that no node's lines come before those of a node asked later.
    var asked = new LinkedHashMap<NodeLogs, List<Task>>();
    var deadline = clock.instant().plus(PATIENCE);
    byNode.forEach((nodeId, ofNode) ->
        asked.put(new NodeLogs(ids.next(), call, nodeId, nodeName(now, nodeId), deadline), ofNode));
    for (var entry : asked.entrySet()) {
      var logs = entry.getKey();
      for (var task : entry.getValue()) {
        logs.sources.put(task.getId(), LogLineOrigin.of(now, task));
      }
      var message = call.subscription(logs, searches.contains(logs.nodeId), later);
      entry.getValue().forEach(task -> message.addTaskIds(task.getId()));
      var sent =
          current.send.test(
              logs.nodeId, DispatcherMessage.newBuilder().setLogSubscription(message).build());
      if (sent) {
        subscriptions.put(logs.id, logs);
        call.open.add(logs);
      } else {
        call.merge.end(logs.lines);
        away(now, logs);
      }
    }
  }

  /// Tells the client about the tasks of a node that can't be asked.
  private static void away(ClusterState now, NodeLogs logs) {
    var call = logs.call;
    var node = now.node(logs.nodeId);
    if (node == null) {
      var gone =
          "node %s was removed, and with it the logs of %s".formatted(logs.nodeId, logs.tasks());
      // The service's logs are as complete as they will ever be. A single task has none.
      if (call.target.hasWholeService()) {
        call.client.notice(gone);
      } else {
        call.client.warn(gone);
      }
      return;
    }
    // A follower gets them when the node returns, which after a change of leader is at once.
    call.askAgain(logs);
    if (!call.resumes() || !call.mayGrow(now) || NodeStates.isDown(node)) {
      logs.tellMissing("is not connected");
    }
  }

  private static String nodeName(ClusterState state, String nodeId) {
    var node = state.node(nodeId);
    var hostname = node == null ? "" : node.getDescription().getHostname();
    return hostname.isEmpty() ? nodeId : hostname;
  }

  // ---- Logs from agents

  /// Accepts one agent's stream of requested logs.
  ///
  /// @param nodeId the node of the caller's certificate
  public StreamObserver<PublishLogsMessage> publish(
      String nodeId, ServerCallStreamObserver<PublishLogsResponse> out) {
    var current = leadership;
    out.disableAutoRequest();
    out.request(1);
    return new LogPublication(this, current == null ? ignored -> {} : current.loop, nodeId, out);
  }

  /// The node's logs for a subscription; null when the subscription has ended.
  @Nullable NodeLogs asked(String subscriptionId) {
    return subscriptions.get(subscriptionId);
  }

  /// A node's stream has ended.
  void ended(NodeLogs logs, boolean broken) {
    if (!subscriptions.containsKey(logs.id)) {
      return;
    }
    if (broken) {
      lost(logs, "was lost");
    } else {
      close(logs);
    }
  }

  // ---- Bookkeeping, on the dispatcher's thread

  private void close(NodeLogs ended) {
    subscriptions.remove(ended.id);
    ended.close();
    ended.call.merge.end(ended.lines);
    if (ended.call.open.remove(ended)) {
      endIfDone(ended.call);
    }
  }

  private void endIfDone(LogCall call) {
    if (call.open.isEmpty() && calls.contains(call) && !call.mayGrow(state)) {
      calls.remove(call);
      call.complete();
    }
  }

  private void forget(Leadership current, LogCall call) {
    if (!calls.remove(call)) {
      return;
    }
    call.client.abandon();
    for (var logs : call.open) {
      subscriptions.remove(logs.id);
      // A node without a session has already stopped publishing.
      var _ =
          current.send.test(
              logs.nodeId,
              DispatcherMessage.newBuilder()
                  .setLogUnsubscription(LogUnsubscription.newBuilder().setSubscriptionId(logs.id))
                  .build());
    }
    call.open.clear();
  }

  @Override
  public void sessionOpened(String nodeId) {
    var current = leadership;
    if (current == null) {
      return;
    }
    // The node has ended what it published in its last session, even if no stream has said so yet.
    for (var logs : List.copyOf(subscriptions.values())) {
      if (logs.nodeId.equals(nodeId) && logs.call.mayGrow(state)) {
        logs.call.askAgain(logs);
        close(logs);
      }
    }
    for (var call : List.copyOf(calls)) {
      if (call.follows()) {
        subscribe(current, state, call, state.tasksOfNode(nodeId), List.of(nodeId), true);
      }
    }
  }

  @Override
  public void sessionClosed(String nodeId) {
    for (var logs : List.copyOf(subscriptions.values())) {
      // A publishing node has its own stream, which ends by itself.
      if (logs.nodeId.equals(nodeId) && !logs.publishing) {
        lost(logs, "was lost");
      }
    }
  }

  private void lost(NodeLogs logs, String how) {
    logs.tellMissing(how);
    logs.call.askAgain(logs);
    close(logs);
  }

  @Override
  public void changed(WatchEvent event) {
    state = event.after();
    var current = leadership;
    if (current == null || calls.isEmpty()) {
      return;
    }
    var appeared = new LinkedHashMap<String, List<Task>>();
    switch (event) {
      case Commit commit -> {
        for (var change : commit.changes()) {
          if (change.of(Kinds.TASK) instanceof ObjectChange<Task>(_, _, var after)
              && after != null
              && AssignmentBuilder.isAssigned(after)) {
            appeared.computeIfAbsent(after.getServiceId(), id -> new ArrayList<>()).add(after);
          } else if (change.of(Kinds.NODE) instanceof ObjectChange<Node>(_, var before, var after)
              && before != null
              && after != null
              && NodeStates.isDown(after)
              && !NodeStates.isDown(before)) {
            // A resumed call has waited for this node without a warning.
            for (var task : commit.after().tasksOfNode(after.getId())) {
              appeared.computeIfAbsent(task.getServiceId(), id -> new ArrayList<>()).add(task);
            }
          }
        }
      }
      case Resync resync -> {
        for (var call : calls) {
          for (var id : call.target.serviceIds()) {
            appeared.put(id, List.copyOf(resync.after().tasksOfService(id)));
          }
        }
      }
    }
    for (var call : List.copyOf(calls)) {
      var requests = call.target.requests();
      if (requests != null) {
        requests.update(state);
      }
      for (var id : call.target.serviceIds()) {
        var tasks = call.follows() ? appeared.get(id) : null;
        if (tasks != null) {
          subscribe(current, event.after(), call, tasks, List.of(), true);
        }
      }
      endIfDone(call);
    }
  }

  @Override
  public void tick(Instant now) {
    for (var logs : List.copyOf(subscriptions.values())) {
      if (!logs.publishing && !now.isBefore(logs.deadline)) {
        lost(logs, "did not answer");
      }
    }
    calls.forEach(call -> call.merge.tick(now));
  }

  @Override
  public @Nullable Instant wakeAt() {
    return Stream.concat(
            subscriptions.values().stream()
                .filter(logs -> !logs.publishing)
                .map(logs -> logs.deadline),
            calls.stream().map(call -> call.merge.wakeAt()).filter(Objects::nonNull))
        .min(Comparator.naturalOrder())
        .orElse(null);
  }

  @Override
  public void ended() {
    leadership = null;
    for (var call : calls) {
      call.client.fail(
          Status.UNAVAILABLE.withDescription("the leader changed; ask again for the logs"));
    }
    calls.clear();
    subscriptions.clear();
  }
}
