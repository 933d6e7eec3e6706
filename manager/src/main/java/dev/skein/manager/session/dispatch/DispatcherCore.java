package dev.skein.manager.session.dispatch;

import dev.skein.manager.fact.Upgrades;
import dev.skein.manager.session.network.NetworkFeed;
import dev.skein.model.Defaults;
import dev.skein.model.Features;
import dev.skein.model.Roots;
import dev.skein.model.TaskStates;
import dev.skein.model.Times;
import dev.skein.proto.v1.AgentHello;
import dev.skein.proto.v1.AgentMessage;
import dev.skein.proto.v1.Assignments;
import dev.skein.proto.v1.ChangeSet;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.Heartbeat;
import dev.skein.proto.v1.ManagerList;
import dev.skein.proto.v1.MeshUpdate;
import dev.skein.proto.v1.NetworkUpdate;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.NodeStats;
import dev.skein.proto.v1.SessionAccepted;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.TaskStatus;
import dev.skein.proto.v1.TaskStatusAck;
import dev.skein.proto.v1.TaskStatusChange;
import dev.skein.proto.v1.TaskStatusReport;
import dev.skein.proto.v1.TaskStatusUpdate;
import dev.skein.proto.v1.TasksDrained;
import dev.skein.state.ClusterState;
import dev.skein.state.Commit;
import dev.skein.state.IdSource;
import dev.skein.state.Kinds;
import dev.skein.state.ObjectChange;
import dev.skein.state.Resync;
import dev.skein.state.WatchEvent;
import dev.skein.state.seal.UnlockKey;
import io.grpc.Status;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// The leader's decisions about worker sessions: `(event, now)` to effects. It has no thread, clock
/// or I/O, so it runs in a simulator as on a manager.
///
/// A commit costs only what it changes: unaffected nodes and services are not examined. `now` must
/// come from a clock that never jumps, or live nodes would count as dead. Not thread-safe: one
/// thread owns it.
public final class DispatcherCore {

  /// Maximum items in one report or hello; more end the session.
  static final int REPORT_UPDATES_MAX = 20_000;

  private final String selfNodeId;
  private final IdSource ids;
  private final Map<Long, NodeSession> sessions = new HashMap<>();
  private final Map<String, NodeSession> byNode = new HashMap<>();
  private final Set<NodeSession> touched = new LinkedHashSet<>();
  private final StatusBatch statuses = new StatusBatch();
  private final DetailWrites details = new DetailWrites();
  private final Drains drains;
  private final MeshTable mesh;
  private final NetworkFeed networks;
  private final Presence presence;
  private final List<DispatchEffect> effects = new ArrayList<>();
  private ClusterState state;
  private DispatcherTiming timing;
  private ManagerList managers;
  private long statusProposal;
  private long proposals;

  /// Begins a leadership.
  ///
  /// @param selfNodeId the leader's node; agents get its address first
  /// @param ids makes session ids
  /// @param standstill whether the cluster had no leader for long, or has just started
  public DispatcherCore(
      String selfNodeId, IdSource ids, ClusterState state, boolean standstill, Instant now) {
    this.selfNodeId = selfNodeId;
    this.ids = ids;
    this.state = state;
    timing = timing(state);
    presence = new Presence(state, timing, standstill, this::warn, now);
    mesh = new MeshTable(state);
    networks = new NetworkFeed(state, this::sendNetworks);
    drains = new Drains(state, mesh, networks, this::mayBeSignalled, now);
    managers = managers(state);
  }

  private static DispatcherTiming timing(ClusterState state) {
    var cluster = state.cluster();
    return DispatcherTiming.of(
        cluster == null ? Defaults.HEARTBEAT_PERIOD : Defaults.heartbeatPeriod(cluster),
        state.nodes().size());
  }

  /// An agent opened a session. An earlier session of its node ends.
  ///
  /// @param session a number not used before
  /// @param nodeId the node of the caller's certificate
  public List<DispatchEffect> opened(long session, String nodeId, AgentHello hello, Instant now) {
    var node = state.node(nodeId);
    if (node == null) {
      effects.add(
          new DispatchEffect.End(
              session,
              Status.Code.PERMISSION_DENIED,
              "node %s is not a member of this swarm (any more)".formatted(nodeId)));
      return finish(now);
    }
    var problem = ReportedAddress.problem(state, hello.getAddr(), node.getStatus().getAddr());
    if (problem != null) {
      effects.add(new DispatchEffect.End(session, Status.Code.INVALID_ARGUMENT, problem));
      return finish(now);
    }
    if (!presence.admits(nodeId, now)) {
      var reason =
          "the node has opened %d sessions in a row: wait %s for the next"
              .formatted(Presence.SESSIONS_AT_ONCE, timing.period());
      effects.add(new DispatchEffect.End(session, Status.Code.RESOURCE_EXHAUSTED, reason));
      return finish(now);
    }
    var earlier = byNode.get(nodeId);
    if (earlier != null) {
      end(earlier, Status.Code.ABORTED, "the node has opened another session", now);
    }
    var opened = new NodeSession(session, nodeId, ids.next());
    sessions.put(session, opened);
    byNode.put(nodeId, opened);
    presence.opened(nodeId, hello.getAddr(), now);
    if (hello.getShutdown()) {
      presence.shutsDown(nodeId);
    }
    described(nodeId, hello.getDescription());
    accept(opened);
    networks.subscribe(nodeId, hello.getDescription());
    send(opened, DispatcherMessage.newBuilder().setNode(node));
    send(opened, DispatcherMessage.newBuilder().setManagers(managers));
    var assigned =
        state.tasksOfNode(nodeId).stream()
            .filter(Assignment::isAssigned)
            .map(task -> Assignment.full(state, task))
            .toList();
    assign(opened, opened.complete(assigned));
    sendMesh(opened, mesh.complete());
    drains.opened(state, nodeId);
    touched.add(opened);
    report(opened, hello.getTasksList(), now);
    return finish(now);
  }

  /// An agent sent a message. Ignored if its session has ended.
  public List<DispatchEffect> received(long session, AgentMessage message, Instant now) {
    var from = sessions.get(session);
    if (from == null) {
      return List.of();
    }
    presence.heard(from.nodeId, now);
    switch (message.getMessageCase()) {
      case HEARTBEAT ->
          send(from, DispatcherMessage.newBuilder().setHeartbeat(Heartbeat.getDefaultInstance()));
      case TASK_STATUSES -> report(from, message.getTaskStatuses(), now);
      // No limit: the list may name every task of the cluster.
      case MESH_DRAINED -> drains.letGo(from.nodeId, message.getMeshDrained().getTaskIdsList());
      case NETWORKS_APPLIED ->
          drains.applied(from.nodeId, message.getNetworksApplied().getSequence());
      case STATS -> measured(from, message.getStats(), now);
      case MESH_WAITING -> wanted(from, message.getMeshWaiting().getServiceIdsList(), now);
      case DESCRIPTION -> {
        described(from.nodeId, message.getDescription());
        networks.subscribe(from.nodeId, message.getDescription());
      }
      case LEAVING -> {
        if (message.getLeaving().getShutdown()) {
          presence.shutsDown(from.nodeId);
        } else {
          presence.left(from.nodeId);
          drains.gone(from.nodeId);
        }
      }
      case HELLO, MESSAGE_NOT_SET ->
          end(from, Status.Code.INVALID_ARGUMENT, "not a message of an open session", now);
    }
    return finish(now);
  }

  /// A session ended.
  ///
  /// @param inOrder whether the agent closed it; false when it broke
  public List<DispatchEffect> closed(long session, boolean inOrder, Instant now) {
    var ended = sessions.get(session);
    if (ended != null) {
      drop(ended);
      presence.closed(ended.nodeId, inOrder, now);
      if (inOrder) {
        drains.gone(ended.nodeId);
      }
    }
    return finish(now);
  }

  /// The replicated state has changed.
  public List<DispatchEffect> changed(WatchEvent event, Instant now) {
    state = event.after();
    switch (event) {
      case Commit commit -> {
        mesh.committed(commit);
        networks.committed(commit);
        for (var change : commit.changes()) {
          var task = change.of(Kinds.TASK);
          var node = change.of(Kinds.NODE);
          if (task != null) {
            taskChanged(task, now);
          } else if (node != null) {
            nodeChanged(node, now);
          } else if (change.is(Kinds.CLUSTER)) {
            clusterChanged();
          }
        }
      }
      case Resync ignored -> {
        // The missed changes are unknown, so every agent starts over with the current state.
        mesh.reset(state);
        networks.reset(state);
        clusterChanged();
        for (var session : List.copyOf(sessions.values())) {
          end(session, Status.Code.UNAVAILABLE, "the manager has to begin again", now);
        }
        for (var node : state.nodes().values()) {
          presence.expect(node, now);
        }
        drains.begin(state, now);
      }
    }
    return finish(now);
  }

  /// A proposal ended.
  public List<DispatchEffect> proposed(long proposal, ProposalOutcome outcome, Instant now) {
    if (!presence.proposed(proposal, outcome, now) && proposal == statusProposal) {
      switch (outcome) {
        case ProposalOutcome.Committed ignored -> acknowledge(statuses.committed());
        case ProposalOutcome.Unavailable ignored -> statuses.failed(now);
        case ProposalOutcome.Conflicting(var reason) -> refused(reason, now);
        case ProposalOutcome.TooLarge(var reason) -> refused(reason, now);
      }
    }
    return finish(now);
  }

  /// Handles deadlines that have passed.
  public List<DispatchEffect> tick(Instant now) {
    for (var nodeId : presence.tick(now, Upgrades.restarting(state))) {
      drains.gone(nodeId);
      var session = byNode.get(nodeId);
      if (session != null) {
        end(session, Status.Code.UNAVAILABLE, "no heartbeat came in time", now);
      }
    }
    drains.tick(now);
    return finish(now);
  }

  /// The latest time for the next [#tick]; null when only an event can cause work.
  public @Nullable Instant wakeAt() {
    var reports = earliest(details.wakeAt(), statuses.wakeAt());
    return earliest(presence.wakeAt(), earliest(drains.wakeAt(), earliest(mesh.wakeAt(), reports)));
  }

  /// The key of a node's session; null without one.
  public @Nullable Long sessionOf(String nodeId) {
    var session = byNode.get(nodeId);
    return session == null ? null : session.key;
  }

  /// The number of open sessions.
  public int sessionCount() {
    return sessions.size();
  }

  private static @Nullable Instant earliest(@Nullable Instant a, @Nullable Instant b) {
    return a == null || (b != null && b.isBefore(a)) ? b : a;
  }

  // ---- Reports from agents

  private void report(NodeSession from, TaskStatusReport report, Instant now) {
    if (report(from, report.getUpdatesList(), now)) {
      statuses.acknowledge(from.key, from.nodeId, report.getSequence(), now);
    }
  }

  private boolean report(NodeSession from, Collection<TaskStatusUpdate> updates, Instant now) {
    if (!isWithinReport(from, updates.size(), "statuses", now)) {
      return false;
    }
    var intake = new Intake();
    for (var update : updates) {
      var task = state.task(update.getTaskId());
      if (task == null) {
        // The task was removed meanwhile; the assignments say so.
        continue;
      }
      if (!task.getNodeId().equals(from.nodeId)) {
        end(
            from,
            Status.Code.PERMISSION_DENIED,
            "task %s is not one of node %s".formatted(task.getId(), from.nodeId),
            now);
        return false;
      }
      var status = intake.status(update.getStatus());
      if (status != null) {
        told(task, Intake.atLevel(Features.level(state.cluster()), status), now);
      }
    }
    remark(from.nodeId, intake);
    return true;
  }

  private void told(Task task, TaskStatus status, Instant now) {
    var change =
        TaskStatusChange.newBuilder()
            .setTaskId(task.getId())
            .setNodeId(task.getNodeId())
            .setStatus(status)
            .build();
    var bytes = change.getSerializedSize();
    var isNews = isNews(task, status);
    var sameState = status.getState() == task.getStatus().getState();
    // The mesh must soon stop sending connections to an unhealthy task.
    var isUrgent = MeshTable.isUnhealthy(status) && !MeshTable.isUnhealthy(task.getStatus());
    if (isNews && sameState && !isUrgent) {
      // It may be acknowledged before it is written: a new leader hears every task's status anew.
      details.add(task.getNodeId(), task.getId(), bytes, at -> writeDetail(change, at));
      return;
    }
    details.drop(task.getNodeId(), task.getId());
    if (isNews) {
      if (sameState) {
        details.count(task.getNodeId(), bytes, timing.period(), now);
      }
      statuses.add(change, now);
    }
  }

  private void writeDetail(TaskStatusChange change, Instant now) {
    var task = state.task(change.getTaskId());
    if (task != null && isNews(task, change.getStatus())) {
      statuses.add(change, now);
    }
  }

  /// Whether the status is valid and new; others would only fill the log.
  private static boolean isNews(Task task, TaskStatus told) {
    var known = task.getStatus();
    return TaskStates.mayBecome(known.getState(), told.getState())
        ? told.getState() != TaskState.TASK_STATE_ORPHANED
            && !TaskStates.isBefore(told.getState(), TaskState.TASK_STATE_ACCEPTED)
        : told.getState() == known.getState()
            && !TaskStates.isTerminal(told.getState())
            && !told.equals(known);
  }

  private void refused(String reason, Instant now) {
    var dropped = statuses.refused(now);
    if (dropped != null) {
      warn(
          dropped.getNodeId(),
          "its status of task %s is dropped, for the log refuses it: %s"
              .formatted(dropped.getTaskId(), reason));
    }
  }

  private void described(String nodeId, NodeDescription told) {
    var intake = new Intake();
    var description = intake.description(told);
    remark(nodeId, intake);
    var node = state.node(nodeId);
    var isKnown = node != null && node.getDescription().equals(description);
    details.add(
        nodeId,
        "",
        isKnown ? 0 : description.getSerializedSize(),
        ignored -> presence.described(nodeId, description));
  }

  private void remark(String nodeId, Intake intake) {
    var remarks = intake.remarks();
    if (!remarks.isEmpty()) {
      warn(nodeId, "not all that it says was taken over: " + remarks);
    }
  }

  private void warn(String nodeId, String message) {
    effects.add(new DispatchEffect.Warn(nodeId, message));
  }

  private void measured(NodeSession from, NodeStats stats, Instant now) {
    if (isWithinReport(
        from, stats.getTasksCount() + stats.getServicesCount(), "measurements", now)) {
      var intake = new Intake();
      var taken =
          new UsageIntake(intake)
              .stats(stats, id -> isOf(id, from.nodeId), id -> state.service(id) != null);
      remark(from.nodeId, intake);
      effects.add(new DispatchEffect.Measured(from.nodeId, taken));
    }
  }

  private void wanted(NodeSession from, List<String> serviceIds, Instant now) {
    if (isWithinReport(from, serviceIds.size(), "services", now)) {
      var known = serviceIds.stream().filter(id -> state.service(id) != null).distinct().toList();
      effects.add(new DispatchEffect.Wanted(known));
    }
  }

  private boolean isOf(String taskId, String nodeId) {
    var task = state.task(taskId);
    return task != null && task.getNodeId().equals(nodeId);
  }

  /// Ends the session if a message has more items than any real agent sends.
  private boolean isWithinReport(NodeSession from, int count, String what, Instant now) {
    if (count > REPORT_UPDATES_MAX) {
      end(
          from,
          Status.Code.INVALID_ARGUMENT,
          "%d %s in one message; the limit is %d".formatted(count, what, REPORT_UPDATES_MAX),
          now);
    }
    return count <= REPORT_UPDATES_MAX;
  }

  private void acknowledge(List<StatusBatch.Ack> acks) {
    for (var ack : acks) {
      var session = sessions.get(ack.session());
      if (session != null) {
        send(
            session,
            DispatcherMessage.newBuilder()
                .setStatusAck(TaskStatusAck.newBuilder().setSequence(ack.sequence())));
      }
    }
  }

  // ---- Changes from the log

  private void taskChanged(ObjectChange<Task> change, Instant now) {
    var before = change.before();
    var after = change.after();
    if (after == null) {
      drains.end(change.id());
      if (before != null) {
        var session = byNode.get(before.getNodeId());
        if (session != null) {
          session.remove(change.id());
          touched.add(session);
        }
      }
      return;
    }
    var session = byNode.get(after.getNodeId());
    if (session != null) {
      var update = Assignment.update(state, change);
      if (update != null) {
        session.update(update);
        touched.add(session);
      }
    }
    drains.changed(state, before, after, now);
  }

  private void mayBeSignalled(String nodeId, String taskId) {
    var session = byNode.get(nodeId);
    if (session != null) {
      session.drained(taskId);
      touched.add(session);
    }
  }

  private void nodeChanged(ObjectChange<Node> change, Instant now) {
    var before = change.before();
    var after = change.after();
    var session = byNode.get(change.id());
    if (after == null) {
      presence.forget(change.id());
      details.forget(change.id());
      drains.gone(change.id());
      if (session != null) {
        end(
            session,
            Status.Code.PERMISSION_DENIED,
            "node %s was removed from the swarm".formatted(change.id()),
            now);
      }
    } else if (before == null) {
      presence.expect(after, now);
    } else if (session != null
        && (!before.getSpec().equals(after.getSpec())
            || before.getRole() != after.getRole()
            || !before.getContainerAttachmentsList().equals(after.getContainerAttachmentsList()))) {
      send(session, DispatcherMessage.newBuilder().setNode(after));
    }
    if (before == null
        || after == null
        || !before.getManagerStatus().equals(after.getManagerStatus())) {
      clusterChanged();
    }
  }

  private void clusterChanged() {
    var period = timing.period();
    timing = timing(state);
    presence.timing(timing);
    if (!period.equals(timing.period())) {
      // Agents learn the period when a session is accepted; accept again to change it.
      for (var session : sessions.values()) {
        accept(session);
      }
    }
    var changed = managers(state);
    if (!changed.equals(managers)) {
      managers = changed;
      for (var session : sessions.values()) {
        send(session, DispatcherMessage.newBuilder().setManagers(managers));
      }
    }
  }

  private void accept(NodeSession session) {
    send(
        session,
        DispatcherMessage.newBuilder()
            .setAccepted(
                SessionAccepted.newBuilder()
                    .setSessionId(session.id)
                    .setHeartbeatPeriod(Times.proto(timing.period()))
                    .setTakesLeaving(true)));
  }

  private ManagerList managers(ClusterState state) {
    var list = ManagerList.newBuilder();
    Cluster cluster = state.cluster();
    if (cluster != null) {
      list.setTrustRoot(Roots.trusted(cluster))
          .setRestoreIndex(cluster.getRestoration().getIndex())
          .setUnlockKeyDigest(UnlockKey.digest(UnlockKey.of(cluster.getUnlockKey())));
    }
    for (Node node : state.nodes().values()) {
      var addr = node.getManagerStatus().getAddr();
      if (!addr.isEmpty() && node.getId().equals(selfNodeId)) {
        list.addAddrs(addr).addNodeIds(node.getId());
      }
    }
    for (Node node : state.nodes().values()) {
      var addr = node.getManagerStatus().getAddr();
      if (!addr.isEmpty() && !node.getId().equals(selfNodeId)) {
        list.addAddrs(addr).addNodeIds(node.getId());
      }
    }
    return list.build();
  }

  // ---- Sessions

  private void end(NodeSession session, Status.Code code, String reason, Instant now) {
    drop(session);
    presence.closed(session.nodeId, false, now);
    effects.add(new DispatchEffect.End(session.key, code, reason));
  }

  private void drop(NodeSession session) {
    sessions.remove(session.key);
    byNode.remove(session.nodeId, session);
    touched.remove(session);
    networks.unsubscribe(session.nodeId);
    statuses.closed(session.key);
  }

  private void send(NodeSession session, DispatcherMessage.Builder message) {
    effects.add(new DispatchEffect.Send(session.key, message.build()));
  }

  private void assign(NodeSession session, Assignments assignments) {
    for (var files : FileDelivery.before(assignments, state)) {
      send(session, DispatcherMessage.newBuilder().setFiles(files));
    }
    send(session, DispatcherMessage.newBuilder().setAssignments(assignments));
  }

  private void sendNetworks(String nodeId, NetworkUpdate update) {
    send(
        Objects.requireNonNull(byNode.get(nodeId)),
        DispatcherMessage.newBuilder().setNetworks(update));
  }

  private void sendMesh(NodeSession session, List<MeshUpdate> parts) {
    parts.forEach(part -> send(session, DispatcherMessage.newBuilder().setMesh(part)));
  }

  /// Collects the effects of everything pending.
  private List<DispatchEffect> finish(Instant now) {
    // Mesh first: the table must drop a task before its node is told to stop it.
    var update = mesh.changed(sessions.size(), now);
    for (var session : sessions.values()) {
      sendMesh(session, update);
    }
    for (var session : touched) {
      if (session.hasIncrement()) {
        assign(session, session.increment());
      }
      var drained = session.takeDrained();
      if (!drained.isEmpty()) {
        send(
            session,
            DispatcherMessage.newBuilder()
                .setDrained(TasksDrained.newBuilder().addAllTaskIds(drained)));
      }
    }
    touched.clear();
    details.run(timing.period(), now);
    acknowledge(statuses.needless(now));
    ChangeSet reported = statuses.next(now);
    if (reported != null) {
      statusProposal = ++proposals;
      effects.add(new DispatchEffect.Propose(statusProposal, reported));
    }
    presence
        .writes(state, now, () -> ++proposals)
        .forEach((number, set) -> effects.add(new DispatchEffect.Propose(number, set)));
    var done = List.copyOf(effects);
    effects.clear();
    return done;
  }
}
