package dev.skein.manager.session.dispatch;

import dev.skein.common.time.Times;
import dev.skein.manager.floating.session.FloatingFeed;
import dev.skein.manager.image.session.ImageFeed;
import dev.skein.manager.route.session.RoutingFeed;
import dev.skein.manager.route.state.ClusterRoutes;
import dev.skein.manager.service.replica.UnattendedReplicas;
import dev.skein.manager.session.feed.NodeFeed;
import dev.skein.manager.session.network.NetworkFeed;
import dev.skein.manager.tunnel.session.TunnelFeed;
import dev.skein.manager.tunnel.state.ClusterTunnel;
import dev.skein.manager.upgrade.state.Upgrades;
import dev.skein.manager.volume.session.VolumeFeed;
import dev.skein.model.cluster.ClusterCopy;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.cluster.RootCertificates;
import dev.skein.model.network.TaskFirewallMode;
import dev.skein.model.service.Defaults;
import dev.skein.proto.v1.AgentHello;
import dev.skein.proto.v1.AgentMessage;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.Heartbeat;
import dev.skein.proto.v1.ManagerList;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.Restarting;
import dev.skein.proto.v1.TableVersion;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VolumeProgress;
import dev.skein.state.ClusterState;
import dev.skein.state.Commit;
import dev.skein.state.IdSource;
import dev.skein.state.Kinds;
import dev.skein.state.ObjectChange;
import dev.skein.state.Resync;
import dev.skein.state.WatchEvent;
import dev.skein.state.seal.UnlockKey;
import io.grpc.Status;
import io.grpc.StatusException;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The leader's decisions about worker sessions: `(event, now)` to effects. It has no thread, clock
/// or I/O, so it runs in a simulator as on a manager. It decides when sessions begin and end, and
/// passes each event to the parts that it concerns: [ReportHandler] takes what agents send,
/// [SessionTable] what they get, and each [NodeFeed] handles one feature's messages.
///
/// A commit costs only what it changes: unaffected nodes and services are not examined. `now` must
/// come from a clock that never jumps, or live nodes would count as dead. Not thread-safe: one
/// thread owns it.
public final class DispatcherCore {

  private final String selfNodeId;
  private final IdSource ids;
  private final SessionTable sessions = new SessionTable();
  private final ReportHandler reports;
  private final ConnectionDrains drains;
  private final MeshTable mesh;
  private final NetworkFeed networks;
  private final TunnelFeed tunnel;
  private final RoutingFeed routing;
  private final VolumeFeed volumes;
  private final HeartbeatMonitor heartbeats;
  private final List<NodeFeed> feeds;

  private ClusterState state;
  private DispatcherTiming timing;
  private ManagerList managers;

  /// Begins a leadership.
  ///
  /// @param selfNodeId the leader's node; agents get its address first
  /// @param ids makes session ids
  public DispatcherCore(
      String selfNodeId, IdSource ids, ClusterState state, Takeover takeover, Instant now) {
    this.selfNodeId = selfNodeId;
    this.ids = ids;
    this.state = state;
    timing = timing(state);
    reports = new ReportHandler(sessions, state, timing.period());
    var hosts = new HostWatch(this::probeIfOfUse);
    heartbeats =
        new HeartbeatMonitor(state, timing, takeover, sessions::warn, this::probe, hosts, now);
    mesh = new MeshTable(state);
    networks = new NetworkFeed(state, sessions::send);
    tunnel = new TunnelFeed(sessions, state);
    routing = new RoutingFeed(sessions, state, () -> mesh.wakeAt() == null);
    volumes = new VolumeFeed(sessions, state);
    // A node gets the messages of one event in this order.
    feeds = List.of(tunnel, routing, volumes, new ImageFeed(sessions), new FloatingFeed(sessions));
    drains = new ConnectionDrains(state, mesh, networks, sessions::mayBeSignalled, now);
    managers = managers(state);
  }

  private static DispatcherTiming timing(ClusterState state) {
    return DispatcherTiming.of(
        Defaults.heartbeatPeriod(state.clusterOrEmpty()), state.nodes().size());
  }

  /// An agent opened a session. An earlier session of its node ends.
  ///
  /// @param session a number not used before
  /// @param nodeId the node of the caller's certificate
  /// @param source the IP address that the session comes from; empty if it tells nothing
  public List<DispatchEffect> opened(
      long session, String nodeId, String source, AgentHello hello, Instant now) {
    var node = state.node(nodeId);
    if (node == null) {
      var reason = "node %s is not a member of this swarm (any more)".formatted(nodeId);
      return refuse(session, Status.Code.PERMISSION_DENIED, reason, now);
    }
    var older = FeatureLevels.refusalOfNode(hello.getDescription().getFeatureLevel());
    if (older != null) {
      // Earlier releases show the reason for this code in `skein info`.
      return refuse(session, Status.Code.PERMISSION_DENIED, older, now);
    }
    var problem = ReportedAddress.problem(state, hello.getAddr(), node.getStatus().getAddr());
    if (problem != null) {
      return refuse(session, Status.Code.INVALID_ARGUMENT, problem, now);
    }
    var earlier = sessions.of(nodeId);
    // A copy claims its original's address until it has noticed that it has another.
    var claimsAddress =
        earlier != null
            && hello.getAddr().equals(node.getStatus().getAddr())
            && heartbeats.isElsewhere(node, source);
    var copy = heartbeats.refusalOfCopy(node, claimsAddress ? source : hello.getAddr(), now);
    if (copy != null) {
      return refuse(session, Status.Code.ALREADY_EXISTS, copy, now);
    }
    if (!heartbeats.admits(nodeId, now)) {
      var reason =
          "the node has opened %d sessions in a row: wait %s for the next"
              .formatted(HeartbeatMonitor.SESSIONS_AT_ONCE, timing.period());
      return refuse(session, Status.Code.RESOURCE_EXHAUSTED, reason, now);
    }
    var refusal = ClusterTunnel.refusal(state, hello.getDescription());
    if (refusal != null) {
      // The description tells users why the node stays away.
      described(nodeId, hello.getDescription());
      return refuse(session, Status.Code.INVALID_ARGUMENT, refusal, now);
    }
    if (earlier != null) {
      end(earlier, Status.Code.ABORTED, "the node has opened another session", now);
    }
    var opened = new NodeSession(session, nodeId, ids.next());
    opened.hasRoutes = servesRoutes(opened);
    sessions.open(opened);
    heartbeats.opened(nodeId, hello.getAddr(), source, now);
    if (hello.getShutdown()) {
      heartbeats.shutsDown(nodeId);
    }
    if (hello.getRestarting()) {
      heartbeats.restarts(nodeId, Defaults.restartTimeout(state.cluster()), now);
    }
    described(nodeId, hello.getDescription());
    sessions.accept(opened, timing.period());
    var known = hello.getTables();
    tunnel.subscribe(nodeId, known.getTunnel());
    networks.subscribe(nodeId, hello.getDescription(), known.getNetworks());
    sessions.send(opened, DispatcherMessage.newBuilder().setNode(node));
    sessions.send(opened, DispatcherMessage.newBuilder().setManagers(managers));
    routing.subscribe(nodeId, known.getRouting());
    feeds.forEach(feed -> feed.opened(nodeId));
    sessions.assignAll(opened, state);
    sessions.sendMesh(opened, mesh, mesh.since(known.getMesh(), opened.hasRoutes));
    drains.opened(state, nodeId);
    feeds.forEach(feed -> feed.assigned(nodeId, state));
    try {
      reports.takeStatuses(opened, hello.getTasksList(), now);
    } catch (StatusException refused) {
      end(opened, refused, now);
    }
    return finish(now);
  }

  private List<DispatchEffect> refuse(long session, Status.Code code, String reason, Instant now) {
    sessions.add(new DispatchEffect.End(session, code, reason));
    return finish(now);
  }

  private void described(String nodeId, NodeDescription told) {
    reports.takeDescription(nodeId, told, description -> heartbeats.described(nodeId, description));
  }

  /// An agent sent a message. Ignored if its session has ended.
  public List<DispatchEffect> received(long session, AgentMessage message, Instant now) {
    var from = sessions.get(session);
    if (from == null) {
      return List.of();
    }
    heartbeats.heard(from.nodeId, now);
    heartbeats.lookForCopy(state.node(from.nodeId), now);
    try {
      handle(from, message, now);
    } catch (StatusException refused) {
      end(from, refused, now);
    }
    return finish(now);
  }

  private void handle(NodeSession from, AgentMessage message, Instant now) throws StatusException {
    switch (message.getMessageCase()) {
      case HEARTBEAT -> {
        var answer = Heartbeat.newBuilder().setSlackMillis((int) timing.slack().toMillis());
        sessions.send(from, DispatcherMessage.newBuilder().setHeartbeat(answer));
      }
      case TASK_STATUSES -> reports.takeStatuses(from, message.getTaskStatuses(), now);
      // No limit: the list may name every task of the cluster.
      case MESH_DRAINED -> drains.letGo(from.nodeId, message.getMeshDrained().getTaskIdsList());
      case NETWORKS_APPLIED ->
          drains.applied(from.nodeId, message.getNetworksApplied().getSequence());
      case ROUTING_APPLIED, VOLUME_REPORT ->
          feeds.forEach(feed -> feed.received(from.nodeId, message));
      case STATS -> {
        reports.takeStats(from.nodeId, message.getStats());
        volumes.received(from.nodeId, message);
      }
      case MESH_WAITING ->
          reports.takeWaitingServices(message.getMeshWaiting().getServiceIdsList());
      case DESCRIPTION -> {
        described(from.nodeId, message.getDescription());
        networks.subscribe(
            from.nodeId, message.getDescription(), TableVersion.getDefaultInstance());
      }
      case LEAVING -> {
        if (message.getLeaving().getShutdown()) {
          heartbeats.shutsDown(from.nodeId);
        } else {
          heartbeats.left(from.nodeId);
          drains.gone(from.nodeId);
        }
      }
      case RESTARTING -> {
        heartbeats.restarts(from.nodeId, Defaults.restartTimeout(state.cluster()), now);
        confirmRestart(from);
      }
      case HELLO, MESSAGE_NOT_SET ->
          end(from, Status.Code.INVALID_ARGUMENT, "not a message of an open session", now);
    }
  }

  private void confirmRestart(NodeSession session) {
    var node = state.node(session.nodeId);
    if (node != null && heartbeats.hasStoredRestart(node)) {
      sessions.send(
          session, DispatcherMessage.newBuilder().setRestarting(Restarting.getDefaultInstance()));
    }
  }

  private void probeIfOfUse(String nodeId) {
    if (UnattendedReplicas.couldBeOn(state, nodeId)) {
      probe(nodeId);
    }
  }

  private void probe(String nodeId) {
    var node = state.node(nodeId);
    if (node != null && !node.getStatus().getAddr().isEmpty()) {
      sessions.add(new DispatchEffect.ProbeHost(nodeId, node.getStatus().getAddr()));
    }
  }

  /// The host of a node has answered a probe.
  public void hostAnswered(String nodeId, Instant now) {
    heartbeats.hostAnswered(nodeId, now);
  }

  /// A session ended.
  ///
  /// @param inOrder whether the agent closed it; false when it broke
  public List<DispatchEffect> closed(long session, boolean inOrder, Instant now) {
    var ended = sessions.get(session);
    if (ended != null) {
      drop(ended);
      heartbeats.closed(ended.nodeId, inOrder, now);
      if (inOrder) {
        drains.gone(ended.nodeId);
      }
    }
    return finish(now);
  }

  /// The replicated state has changed. The nodes hear of all these events together.
  public List<DispatchEffect> changed(List<? extends WatchEvent> events, Instant now) {
    events.forEach(event -> follow(event, now));
    return finish(now);
  }

  private void follow(WatchEvent event, Instant now) {
    state = event.after();
    reports.follow(state);
    switch (event) {
      case Commit commit -> {
        mesh.committed(commit);
        networks.committed(commit);
        feeds.forEach(feed -> feed.committed(commit));
        for (var change : commit.changes()) {
          var task = change.of(Kinds.TASK);
          var node = change.of(Kinds.NODE);
          var service = change.of(Kinds.SERVICE);
          var cluster = change.of(Kinds.CLUSTER);
          if (task != null) {
            taskChanged(task, now);
          } else if (node != null) {
            nodeChanged(node, now);
          } else if (service != null) {
            sessions.serviceChanged(service, state);
          } else if (cluster != null) {
            sessions.clusterChanged(cluster, state);
            clusterChanged();
            sessions.all().forEach(this::followRouteNodes);
          }
        }
      }
      case Resync ignored -> {
        // The missed changes are unknown, so every agent starts over with the current state.
        mesh.reset(state);
        networks.reset(state);
        feeds.forEach(feed -> feed.reset(state));
        clusterChanged();
        for (var session : List.copyOf(sessions.all())) {
          end(session, Status.Code.UNAVAILABLE, "the manager has to begin again", now);
        }
        for (var node : state.nodes().values()) {
          heartbeats.expect(node, now);
        }
        drains.begin(state, now);
      }
    }
  }

  /// A proposal ended.
  public List<DispatchEffect> proposed(long proposal, ProposalOutcome outcome, Instant now) {
    if (!heartbeats.writer().proposed(proposal, outcome, now)) {
      reports.handleOutcome(proposal, outcome, now);
      if (!(outcome instanceof ProposalOutcome.Committed)) {
        feeds.forEach(feed -> feed.proposalFailed(proposal, now));
      }
    }
    return finish(now);
  }

  /// Handles deadlines that have passed.
  public List<DispatchEffect> tick(Instant now) {
    for (var nodeId : heartbeats.tick(now, Upgrades.restarting(state))) {
      drains.gone(nodeId);
      var session = sessions.of(nodeId);
      if (session != null) {
        end(session, Status.Code.UNAVAILABLE, "no heartbeat came in time", now);
      }
    }
    drains.tick(now);
    return finish(now);
  }

  /// The latest time for the next [#tick]; null when only an event can cause work.
  public @Nullable Instant wakeAt() {
    var first =
        Times.earlier(
            Times.earlier(heartbeats.wakeAt(), drains.wakeAt()),
            Times.earlier(mesh.wakeAt(), reports.wakeAt()));
    first = Times.earlier(first, networks.wakeAt());
    for (var feed : feeds) {
      first = Times.earlier(first, feed.wakeAt());
    }
    return first;
  }

  /// The key of a node's session; null without one.
  public @Nullable Long sessionOf(String nodeId) {
    var session = sessions.of(nodeId);
    return session == null ? null : session.key;
  }

  /// As [RoutingFeed#unconfirmed].
  public List<String> unconfirmedRouting(long index) {
    return routing.unconfirmed(index);
  }

  /// As [VolumeFeed#progress].
  public Map<String, VolumeProgress> volumeProgress() {
    return volumes.progress();
  }

  // ---- Changes from the log

  private void taskChanged(ObjectChange<Task> change, Instant now) {
    sessions.taskChanged(change, state);
    if (change.isRemove()) {
      drains.end(change.id());
    } else {
      drains.changed(state, change.before(), change.object(), now);
    }
  }

  private void nodeChanged(ObjectChange<Node> change, Instant now) {
    var before = change.before();
    var after = change.after();
    var session = sessions.of(change.id());
    if (after == null) {
      heartbeats.forget(change.id());
      reports.forget(change.id());
      drains.gone(change.id());
      if (session != null) {
        end(
            session,
            Status.Code.PERMISSION_DENIED,
            "node %s was removed from the swarm".formatted(change.id()),
            now);
      }
    } else if (before == null) {
      heartbeats.expect(after, now);
    } else if (session != null
        && (!before.getSpec().equals(after.getSpec())
            || before.getRole() != after.getRole()
            || !before.getContainerSettlementsList().equals(after.getContainerSettlementsList())
            || !before.getContainerAttachmentsList().equals(after.getContainerAttachmentsList()))) {
      sessions.send(session, DispatcherMessage.newBuilder().setNode(after));
      followRouteNodes(session);
    }
    if (before != null
        && after != null
        && !before.hasDrainStartedAt()
        && after.hasDrainStartedAt()) {
      heartbeats.drained(change.id(), now);
    }
    if (session != null) {
      confirmRestart(session);
    }
    if (before == null
        || after == null
        || !before.getManagerStatus().equals(after.getManagerStatus())) {
      clusterChanged();
    }
  }

  private boolean servesRoutes(NodeSession session) {
    var node = state.node(session.nodeId);
    return node != null && ClusterRoutes.isChosen(state, node);
  }

  /// A node that begins or ceases to serve routes gets the whole table anew.
  private void followRouteNodes(NodeSession session) {
    if (session.hasRoutes != servesRoutes(session)) {
      session.hasRoutes = !session.hasRoutes;
      sessions.sendMesh(session, mesh, mesh.complete());
    }
  }

  private void clusterChanged() {
    var period = timing.period();
    timing = timing(state);
    heartbeats.timing(timing);
    reports.setPeriod(timing.period());
    if (!period.equals(timing.period())) {
      // Agents learn the period when a session is accepted; accept again to change it.
      for (var session : sessions.all()) {
        sessions.accept(session, timing.period());
      }
    }
    var changed = managers(state);
    if (!changed.equals(managers)) {
      managers = changed;
      for (var session : sessions.all()) {
        sessions.send(session, DispatcherMessage.newBuilder().setManagers(managers));
      }
    }
  }

  private ManagerList managers(ClusterState state) {
    var list = ManagerList.newBuilder();
    Cluster cluster = state.cluster();
    if (cluster != null) {
      list.setTrustRoot(RootCertificates.trusted(cluster))
          .setRestoreIndex(cluster.getRestoration().getIndex())
          .mergeFrom(TaskFirewallMode.of(cluster).toList())
          .setUnlockKeyDigest(UnlockKey.digest(UnlockKey.of(cluster.getUnlockKey())));
      if (cluster.getSpec().hasLogs()) {
        list.setLogs(cluster.getSpec().getLogs());
        if (ClusterCopy.is(cluster)) {
          list.getLogsBuilder().clearForward();
        }
      }
    }
    // An agent takes a saved list without ids for one from the first release.
    state.nodes().values().stream()
        .filter(node -> !node.getManagerStatus().getAddr().isEmpty())
        .sorted(Comparator.comparing(node -> !node.getId().equals(selfNodeId)))
        .forEach(node -> list.addAddrs(node.getManagerStatus().getAddr()).addNodeIds(node.getId()));
    return list.build();
  }

  // ---- Sessions

  private void end(NodeSession session, StatusException refused, Instant now) {
    var status = refused.getStatus();
    end(session, status.getCode(), String.valueOf(status.getDescription()), now);
  }

  private void end(NodeSession session, Status.Code code, String reason, Instant now) {
    drop(session);
    heartbeats.closed(session.nodeId, false, now);
    sessions.add(new DispatchEffect.End(session.key, code, reason));
  }

  private void drop(NodeSession session) {
    sessions.close(session);
    networks.unsubscribe(session.nodeId);
    feeds.forEach(feed -> feed.closed(session.nodeId));
    reports.forgetSession(session);
  }

  /// Collects the effects of everything pending.
  private List<DispatchEffect> finish(Instant now) {
    networks.flush(now);
    // Mesh first: the table must drop a task before its node is told to stop it.
    var update = mesh.changed(sessions.all().size(), now);
    if (update != null) {
      sessions.all().forEach(each -> sessions.sendMesh(each, mesh, update));
    }
    // A node must know that a migration has switched before it loses or gets the task.
    feeds.forEach(feed -> feed.flush(now));
    sessions.assignChanges(state);
    reports.write(sessions::nextProposal, now);
    heartbeats
        .writer()
        .next(state, now, sessions::nextProposal)
        .forEach((number, set) -> sessions.add(new DispatchEffect.Propose(number, set)));
    return sessions.takeEffects();
  }
}
