package dev.skein.manager.session.dispatch;

import dev.skein.common.net.NumericAddress;
import dev.skein.common.time.Times;
import dev.skein.manager.session.network.PeerAddressConflicts;
import dev.skein.manager.tunnel.state.ClusterTunnel;
import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.cluster.WatchedTime;
import dev.skein.model.code.MessageCodes;
import dev.skein.model.code.ReleasedSentences;
import dev.skein.model.node.NodeStates;
import dev.skein.model.service.Defaults;
import dev.skein.proto.v1.ChangeSet;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeCode;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.NodeStatus;
import dev.skein.proto.v1.TunnelPhase;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.PriorityQueue;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/// Tracks which nodes are alive by heartbeats and deadlines, and derives the node states.
///
/// Writes a node whenever its object in the log differs from the wanted one, so a conflicting write
/// is simply made again. Not thread-safe.
final class HeartbeatMonitor {

  /// Maximum times in a row that a node's deadline is postponed because the leader itself was late.
  static final int POSTPONED_MAX = 3;

  /// Sessions that a node may open at once; after that, one per heartbeat period.
  static final int SESSIONS_AT_ONCE = 10;

  /// Lulls after the time of a takeover until nodes are judged although sessions still open.
  static final int LULLS_MAX = 12;

  /// From this many silent nodes on, see [#isCrowdSilent].
  static final int CROWD = 100;

  /// Conflicts in a row that concurrent writers may cause; more are logged.
  private static final int CONFLICTS_USUAL = 5;

  private final Map<String, Entry> entries = new HashMap<>();
  private final PriorityQueue<Deadline> deadlines =
      new PriorityQueue<>(Comparator.comparing(Deadline::at));
  private final NodeWriteBatcher writes = new NodeWriteBatcher();
  private final NodeCopies copies;
  private final BiConsumer<String, String> warn;
  private final Consumer<String> probe;
  private final HostWatch hosts;
  private Instant returnsEndBy;
  // No node is down before this time, because nodes are returning to this leader.
  private Instant returningUntil = Instant.MIN;
  // A silent crowd gets no further time before this, which bounds its wait.
  private Instant judgedUntil;
  private DispatcherTiming timing;
  private int featureLevel;
  private TunnelPhase tunnelPhase;

  private record Deadline(Instant at, String nodeId) {}

  /// The leader's record of a node.
  private static final class Entry {
    private NodeState state = NodeState.NODE_STATE_UNKNOWN;
    private String message = "";
    private NodeCode code = NodeCode.NODE_CODE_UNSPECIFIED;
    private @Nullable Instant unknownAt;
    private @Nullable Instant deadline;
    // Both are set while the leader waits for a daemon that has announced its restart.
    private @Nullable Instant restartUntil;
    private @Nullable Instant probeAt;
    private @Nullable Instant queuedAt;
    private @Nullable NodeDescription description;
    private @Nullable String addr;
    private @Nullable String copyAddr;
    private @Nullable Instant heardAt;
    private String seenAddr = "";
    private String source = "";
    // End of the quota used up by opened sessions, a heartbeat period each.
    private Instant sharedUntil = Instant.MIN;
    private boolean judged;
    private boolean shuttingDown;
    // When this leader began after a standstill, for the owner of a standby.
    private @Nullable Instant awaitedSince;
    private int postponed;
  }

  /// @param warn takes a node's id and a warning for operators
  /// @param probe takes the id of a restarting node whose host is to be probed
  /// @param hosts watches the hosts of the other nodes that have no session
  HeartbeatMonitor(
      ClusterState state,
      DispatcherTiming timing,
      Takeover takeover,
      BiConsumer<String, String> warn,
      Consumer<String> probe,
      HostWatch hosts,
      Instant now) {
    this.timing = timing;
    this.warn = warn;
    this.probe = probe;
    this.hosts = hosts;
    this.featureLevel = FeatureLevels.level(state.cluster());
    this.tunnelPhase = ClusterTunnel.phase(state);
    // A node may connect before the planners have recorded the end of this standstill.
    var watchedSince =
        WatchedTime.since(state.cluster(), takeover.standstill() ? now : Instant.MIN);
    this.copies = new NodeCopies(Collections.min(List.of(now, watchedSince)));
    var usual = takeover.standstill() ? timing.standstill() : timing.takeover();
    returnsEndBy = now.plus(usual).plus(timing.lull().multipliedBy(LULLS_MAX));
    judgedUntil = returnsEndBy.plus(timing.lull());
    var owners = VolumeStandbys.all(state).stream().map(VolumeJob::getSourceNodeId).toList();
    for (var node : state.nodes().values()) {
      var rejoin = timeToRejoin(state.cluster(), node);
      var wait = takeover.isFrom(node) ? timing.deposed() : usual;
      expect(node, rejoin.compareTo(wait) > 0 ? rejoin : wait, now);
      if (takeover.isFrom(node) && !NodeStates.isDown(node)) {
        hosts.watch(node.getId(), timing.period(), now);
      } else if (NodeStates.hostAnswers(node)) {
        var entry = Objects.requireNonNull(entries.get(node.getId()));
        become(node.getId(), entry, NodeState.NODE_STATE_DOWN, node.getStatus().getMessage());
        hosts.watch(node.getId(), timing.period(), now);
        hosts.answered(node.getId());
      }
      if (takeover.standstill() && owners.contains(node.getId())) {
        Objects.requireNonNull(entries.get(node.getId())).awaitedSince = now;
        if (NodeStates.isDown(node)) {
          writes.mark(node.getId());
        }
      }
      if (NodeStates.isRestarting(node)) {
        // Another leader's clock has set the time.
        var stated = Times.instant(node.getStatus().getRestartUntil());
        var until =
            Collections.min(List.of(stated, now.plus(Defaults.restartTimeout(state.cluster()))));
        awaitRestart(node.getId(), Collections.max(List.of(until, now.plus(usual))), now);
      }
    }
  }

  /// The time that each leader gives a node which has not reported since the swarm was restored;
  /// zero for other nodes.
  private static Duration timeToRejoin(@Nullable Cluster cluster, Node node) {
    return cluster != null
            && cluster.hasRestoration()
            && node.getStatus().getSince().equals(cluster.getRestoration().getRestoredAt())
        ? Times.duration(cluster.getRestoration().getRejoinWithin())
        : Duration.ZERO;
  }

  /// Applies a changed heartbeat period.
  void timing(DispatcherTiming changed) {
    timing = changed;
  }

  /// Gives a node that has just joined time to connect. Its worker is starting, and has no tasks.
  void expect(Node node, Instant now) {
    expect(node, timing.standstill(), now);
  }

  private void expect(Node node, Duration wait, Instant now) {
    if (entries.containsKey(node.getId())) {
      return;
    }
    var entry = new Entry();
    entries.put(node.getId(), entry);
    if (NodeStates.isDown(node)) {
      entry.state = NodeState.NODE_STATE_DOWN;
      return;
    }
    entry.unknownAt = now.plus(timing.unknown());
    entry.deadline = now.plus(wait);
    queue(node.getId(), entry);
  }

  /// Forgets a node that is no longer a member.
  void forget(String nodeId) {
    entries.remove(nodeId);
    writes.forget(nodeId);
    hosts.forget(nodeId);
    copies.forget(nodeId);
  }

  /// Whether a node may open a session now; an admitted session is counted. Each session costs the
  /// leader a complete set of messages. The wait for the next session is too short for the node to
  /// count as down.
  boolean admits(String nodeId, Instant now) {
    var entry = entries.computeIfAbsent(nodeId, ignored -> new Entry());
    var from = entry.sharedUntil.isBefore(now) ? now : entry.sharedUntil;
    if (from.isAfter(now.plus(timing.period().multipliedBy(SESSIONS_AT_ONCE - 1L)))) {
      return false;
    }
    entry.sharedUntil = from.plus(timing.period());
    return true;
  }

  void opened(String nodeId, String addr, String source, Instant now) {
    var entry = entries.computeIfAbsent(nodeId, ignored -> new Entry());
    returningUntil = Collections.min(List.of(now.plus(timing.lull()), returnsEndBy));
    entry.addr = addr;
    entry.heardAt = now;
    entry.source = source;
    entry.seenAddr = NumericAddress.parse(source).equals(NumericAddress.parse(addr)) ? "" : source;
    entry.unknownAt = null;
    entry.shuttingDown = false;
    hosts.forget(nodeId);
    become(nodeId, entry, NodeState.NODE_STATE_READY, "");
    watch(nodeId, entry, now.plus(timing.silent()));
    writes.mark(nodeId);
  }

  /// Records that a node sent a message.
  void heard(String nodeId, Instant now) {
    var entry = entries.get(nodeId);
    if (entry != null && entry.state == NodeState.NODE_STATE_READY) {
      entry.deadline = now.plus(timing.silent());
      entry.heardAt = now;
      entry.postponed = 0;
    }
  }

  /// Whether a session from this address comes from elsewhere than the node's present one.
  boolean isElsewhere(Node node, String source) {
    var entry = entries.get(node.getId());
    return entry != null
        && !source.isEmpty()
        && !entry.source.isEmpty()
        && !source.equals(entry.source);
  }

  /// Returns why a hello from this address comes from [a copy][NodeCopies] of the node, or null.
  @Nullable String refusalOfCopy(Node node, String addr, Instant now) {
    var entry = entries.get(node.getId());
    var heardAt = entry != null && entry.state == NodeState.NODE_STATE_READY ? entry.heardAt : null;
    return copies.refusal(node, addr, heardAt, timing.period(), now);
  }

  /// Notes the beginning and the end of a copy of a node that has just been heard.
  void lookForCopy(@Nullable Node node, Instant now) {
    var entry = node == null || !copies.concerns(node) ? null : entries.get(node.getId());
    if (node != null && entry != null && featureLevel >= Feature.FEATURE_MEANINGS_VALUE) {
      entry.copyAddr = copies.address(node, entry.heardAt, timing.period(), now);
      if (!entry.copyAddr.equals(node.getStatus().getCopyAddr())) {
        writes.mark(node.getId());
      }
    }
  }

  /// Records a node's new description.
  void described(String nodeId, NodeDescription description) {
    var entry = entries.get(nodeId);
    if (entry != null) {
      entry.description = description;
      writes.mark(nodeId);
    }
  }

  /// Records that a node leaves the swarm. It is down, although its session lasts until its tasks
  /// have stopped.
  void left(String nodeId) {
    var entry = entries.get(nodeId);
    if (entry != null) {
      entry.deadline = null;
      hosts.forget(nodeId);
      become(nodeId, entry, NodeState.NODE_STATE_DOWN, "the node left the swarm");
    }
  }

  /// Records that a node's host shuts down. The node stays up meanwhile, because its stopping tasks
  /// need their networks. A cluster with older managers can't store that, so there the node is down
  /// at once.
  void shutsDown(String nodeId) {
    var entry = entries.get(nodeId);
    if (entry == null) {
      return;
    }
    entry.shuttingDown = true;
    if (featureLevel >= Feature.FEATURE_MACHINES_VALUE) {
      become(nodeId, entry, entry.state, "the machine is shutting down");
    } else {
      wasShutDown(nodeId, entry);
    }
  }

  /// Records that a node's daemon stops while its tasks go on. The node takes no new tasks, and is
  /// not down until the time is over or its host falls silent.
  void restarts(String nodeId, Duration timeout, Instant now) {
    var entry = entries.get(nodeId);
    if (entry != null && entry.state == NodeState.NODE_STATE_READY && !entry.shuttingDown) {
      awaitRestart(nodeId, now.plus(Collections.max(List.of(timeout, timing.closed()))), now);
    }
  }

  /// Records that a node's drain begins. A daemon that is away can't stop its tasks, and their
  /// successors would wait for that, so it keeps only the time of an orderly close.
  void drained(String nodeId, Instant now) {
    var entry = entries.get(nodeId);
    var until = now.plus(timing.closed());
    if (entry != null && entry.restartUntil != null && until.isBefore(entry.restartUntil)) {
      awaitRestart(nodeId, until, now);
    }
  }

  private void awaitRestart(String nodeId, Instant until, Instant now) {
    var entry = entries.computeIfAbsent(nodeId, ignored -> new Entry());
    var message =
        ReleasedSentences.NODE_RESTARTS
            + "; the node keeps its tasks until "
            + until.truncatedTo(ChronoUnit.SECONDS);
    become(nodeId, entry, NodeState.NODE_STATE_DISCONNECTED, message);
    entry.code = NodeCode.NODE_CODE_RESTARTING;
    entry.unknownAt = null;
    entry.restartUntil = until;
    entry.probeAt = now;
    watch(nodeId, entry, until);
  }

  /// Whether the node has announced a restart, and the log has all of it that it can store.
  boolean hasStoredRestart(Node node) {
    var entry = entries.get(node.getId());
    return entry != null
        && entry.restartUntil != null
        && node.getStatus().getMessage().equals(entry.message);
  }

  /// Records that a node's host lives. If the node restarts, its silence means death from now on;
  /// until now it could be a firewall's doing.
  void hostAnswered(String nodeId, Instant now) {
    if (hosts.answered(nodeId)) {
      writes.mark(nodeId);
    }
    var entry = entries.get(nodeId);
    if (entry != null && entry.restartUntil != null && now.isBefore(entry.restartUntil)) {
      entry.postponed = 0;
      // The queued probe comes before this deadline.
      entry.deadline = Times.earlier(entry.restartUntil, now.plus(timing.closed()));
    }
  }

  private void wasShutDown(String nodeId, Entry entry) {
    hosts.forget(nodeId);
    entry.deadline = null;
    become(nodeId, entry, NodeState.NODE_STATE_DOWN, ReleasedSentences.NODE_SHUT_DOWN);
    entry.code = NodeCode.NODE_CODE_SHUT_DOWN;
  }

  /// Records that a node's session ended.
  ///
  /// @param inOrder whether the agent closed it; false when it broke
  void closed(String nodeId, boolean inOrder, Instant now) {
    var entry = entries.get(nodeId);
    if (entry == null || entry.state == NodeState.NODE_STATE_DOWN || entry.restartUntil != null) {
      return;
    }
    if (inOrder && entry.shuttingDown) {
      wasShutDown(nodeId, entry);
      return;
    }
    become(
        nodeId,
        entry,
        NodeState.NODE_STATE_DISCONNECTED,
        inOrder ? "the node's agent was stopped" : "the connection to the node broke");
    hosts.watch(nodeId, timing.period(), now);
    var patience = now.plus(inOrder ? timing.closed() : timing.broken());
    var silent = entry.deadline;
    // A broken session never extends the deadline that the last heartbeat set.
    watch(
        nodeId, entry, !inOrder && silent != null && silent.isBefore(patience) ? silent : patience);
  }

  /// Judges the nodes whose deadlines have passed; returns those that are down now.
  ///
  /// A leader that was stopped or starved can't judge: the nodes' messages may still wait in its
  /// connections. It then gives them another period, up to [#POSTPONED_MAX] times in a row.
  ///
  /// @param restarting a node whose daemon an upgrade replaces, or "". It keeps its tasks meanwhile
  List<String> tick(Instant now, String restarting) {
    var spared = entries.get(restarting);
    if (spared != null && spared.deadline != null && !now.isBefore(spared.deadline)) {
      spared.deadline = now.plus(timing.silent());
    }
    var first = deadlines.peek();
    if (first != null && now.isAfter(first.at.plus(timing.late()))) {
      postpone(now.plus(timing.period()));
    }
    hosts.tick(timing.period(), now).forEach(writes::mark);
    var down = new ArrayList<String>();
    while (!deadlines.isEmpty() && !now.isBefore(deadlines.element().at)) {
      var next = deadlines.remove();
      var entry = entries.get(next.nodeId);
      if (entry != null && next.at.equals(entry.queuedAt)) {
        entry.queuedAt = null;
        expire(next.nodeId, entry, now, down);
        queue(next.nodeId, entry);
      }
    }
    return down;
  }

  private void postpone(Instant until) {
    for (var entry : entries.values()) {
      var deadline = entry.deadline;
      if (deadline != null && deadline.isBefore(until) && entry.postponed < POSTPONED_MAX) {
        entry.postponed++;
        entry.deadline = until;
      }
    }
  }

  private void expire(String id, Entry entry, Instant now, List<String> down) {
    var unknownAt = entry.unknownAt;
    if (unknownAt != null && !now.isBefore(unknownAt)) {
      entry.unknownAt = null;
      become(id, entry, NodeState.NODE_STATE_UNKNOWN, "not heard of since the leader changed");
    }
    if (entry.probeAt != null && !now.isBefore(entry.probeAt)) {
      entry.probeAt = now.plus(timing.period());
      probe.accept(id);
    }
    var deadline = entry.deadline;
    if (deadline == null || now.isBefore(deadline)) {
      return;
    }
    if (now.isAfter(judgedUntil) && !now.isBefore(returningUntil) && isCrowdSilent(now)) {
      returningUntil = now.plus(timing.lull());
      returnsEndBy = now.plus(timing.lull().multipliedBy(LULLS_MAX));
      judgedUntil = returnsEndBy.plus(timing.lull());
    }
    if (now.isBefore(returningUntil)) {
      entry.deadline = returningUntil;
      return;
    }
    down.add(id);
    if (entry.shuttingDown) {
      wasShutDown(id, entry);
      return;
    }
    hosts.watch(id, timing.period(), now);
    entry.deadline = null;
    become(
        id,
        entry,
        NodeState.NODE_STATE_DOWN,
        switch (entry.state) {
          case NODE_STATE_READY -> "heartbeat failure";
          case NODE_STATE_DISCONNECTED ->
              entry.restartUntil != null && now.isBefore(entry.restartUntil)
                  ? "the machine fell silent while its daemon restarted"
                  : "the node did not come back";
          case NODE_STATE_UNKNOWN, NODE_STATE_DOWN, UNRECOGNIZED ->
              "the node did not report to the new leader";
        });
  }

  /// Whether so many nodes miss their heartbeats at once that the leader is the likelier cause.
  /// Replacing their tasks would only add to its load, so they get the time of a return.
  private boolean isCrowdSilent(Instant now) {
    var soon = now.plus(timing.silent().dividedBy(2));
    return entries.values().stream()
            .filter(entry -> entry.restartUntil == null)
            .filter(entry -> entry.deadline != null && entry.deadline.isBefore(soon))
            .count()
        >= CROWD;
  }

  private void become(String nodeId, Entry entry, NodeState state, String message) {
    entry.state = state;
    entry.message = message;
    entry.code = NodeCode.NODE_CODE_UNSPECIFIED;
    entry.judged = true;
    entry.restartUntil = null;
    entry.probeAt = null;
    writes.mark(nodeId);
  }

  private void watch(String nodeId, Entry entry, Instant deadline) {
    entry.deadline = deadline;
    queue(nodeId, entry);
  }

  /// Queues a check for the node's next deadline. Heartbeats only move the deadline; a check that
  /// comes too early queues the next.
  private void queue(String nodeId, Entry entry) {
    var at = Times.earlier(Times.earlier(entry.unknownAt, entry.probeAt), entry.deadline);
    if (at != null && (entry.queuedAt == null || at.isBefore(entry.queuedAt))) {
      entry.queuedAt = at;
      deadlines.add(new Deadline(at, nodeId));
    }
  }

  /// The node objects to write now, as change sets by proposal number.
  ///
  /// @param number supplies the next proposal number
  Map<Long, ChangeSet> writes(ClusterState state, Instant now, LongSupplier number) {
    var level = FeatureLevels.level(state.cluster());
    if (level != featureLevel || ClusterTunnel.phase(state) != tunnelPhase) {
      tunnelPhase = ClusterTunnel.phase(state);
      featureLevel = level;
      entries.keySet().forEach(writes::mark);
    }
    return writes.next(
        state,
        now,
        number,
        id -> {
          var entry = entries.get(id);
          var node = state.node(id);
          return entry == null || node == null ? null : wanted(state, entry, node, now);
        });
  }

  /// Returns the node as it should be, or null if the log already has that version.
  private @Nullable Node wanted(ClusterState state, Entry entry, Node node, Instant now) {
    var status = node.getStatus();
    if (entry.judged) {
      var next =
          NodeStatus.newBuilder(status)
              .setState(entry.state)
              .setMessage(entry.message)
              .setShuttingDown(entry.shuttingDown && entry.state != NodeState.NODE_STATE_DOWN);
      if (MessageCodes.areStored(featureLevel)) {
        next.setMessageCode(entry.code);
      }
      if (featureLevel >= Feature.FEATURE_MEANINGS_VALUE) {
        next.setHostAnswers(
            entry.state == NodeState.NODE_STATE_DOWN && hosts.answers(node.getId()));
      }
      if (awaitsTunnel(entry, node)) {
        next.setState(NodeState.NODE_STATE_UNKNOWN)
            .setMessage("the node does not encrypt its traffic yet");
      }
      if (entry.restartUntil != null && featureLevel >= Feature.FEATURE_PROJECTS_VALUE) {
        next.setRestartUntil(Times.timestamp(entry.restartUntil));
      } else {
        next.clearRestartUntil();
      }
      if (status.getState() != next.getState()
          || status.getShuttingDown() != next.getShuttingDown()) {
        next.setSince(Times.timestamp(now));
      }
      if (NodeStates.isDown(node)
          && !NodeStates.wasShutDown(node)
          && next.getState() != NodeState.NODE_STATE_DOWN
          && featureLevel >= Feature.FEATURE_MEANINGS_VALUE) {
        var earlier = status.getReturnsList();
        var from = Math.max(0, earlier.size() + 1 - NodeStates.RETURNS_KEPT);
        next.clearReturns()
            .addAllReturns(earlier.subList(from, earlier.size()))
            .addReturns(Times.timestamp(now));
      }
      status = next.build();
    }
    if (entry.heardAt != null) {
      status = status.toBuilder().clearAwaitedSince().build();
    } else if (entry.awaitedSince != null && featureLevel >= Feature.FEATURE_MEANINGS_VALUE) {
      status = status.toBuilder().setAwaitedSince(Times.timestamp(entry.awaitedSince)).build();
    }
    var addr = entry.addr;
    if (addr != null && !addr.isEmpty() && !status.getAddr().equals(addr)) {
      status = status.toBuilder().setAddr(addr).build();
    }
    if (addr != null && featureLevel >= Feature.FEATURE_PROJECTS_VALUE) {
      status = status.toBuilder().setSeenAddr(entry.seenAddr).build();
    }
    if (entry.copyAddr != null) {
      status = status.toBuilder().setCopyAddr(entry.copyAddr).build();
    }
    var description = entry.description;
    var wanted = node.toBuilder().setStatus(status);
    if (description != null) {
      wanted.setDescription(description);
      // Older managers would stop at fields that they don't know.
      description.getAllFields().keySet().stream()
          .filter(field -> FeatureLevels.needs(field) > featureLevel)
          .forEach(wanted.getDescriptionBuilder()::clearField);
      if (featureLevel < Feature.FEATURE_MEANINGS_VALUE && wanted.getDescription().hasVm()) {
        wanted.getDescriptionBuilder().getVmBuilder().clearCpuFlags();
      }
    }
    if (entry.judged && entry.state == NodeState.NODE_STATE_READY) {
      wanted.clearCertificateRenewedFrom();
    }
    var built = PeerAddressConflicts.admitted(state, node, wanted.build(), now);
    return built.equals(node) ? null : built;
  }

  /// A node that joins an encrypted cluster, or returns to it, is ready for tasks once it encrypts.
  private boolean awaitsTunnel(Entry entry, Node node) {
    var description = Objects.requireNonNullElse(entry.description, node.getDescription());
    return tunnelPhase == TunnelPhase.TUNNEL_PHASE_ON
        && entry.state == NodeState.NODE_STATE_READY
        && !NodeStates.isReady(node)
        && description.getTunnel().getPhase() != tunnelPhase;
  }

  /// Handles a write's outcome. Returns false if the proposal is not one of these writes.
  boolean proposed(long number, ProposalOutcome outcome, Instant now) {
    if (!writes.contains(number)) {
      return false;
    }
    var rejected = writes.ended(number, outcome, now);
    if (rejected != null) {
      rejected(rejected);
    }
    return true;
  }

  private void rejected(NodeWriteBatcher.Rejected rejected) {
    var id = rejected.nodeId();
    var entry = entries.get(id);
    if (rejected.outcome() instanceof ProposalOutcome.TooLarge(var reason) && entry != null) {
      // Only the description comes from the node; managers wrote the rest.
      entry.description = null;
      warn.accept(id, "what it says of itself is ignored, for the log refuses it: " + reason);
    } else if (rejected.outcome() instanceof ProposalOutcome.Conflicting(var reason)
        && rejected.inARow() > CONFLICTS_USUAL) {
      warn.accept(
          id,
          "its state was not written for the %dth time in a row: %s"
              .formatted(rejected.inARow(), reason));
    }
  }

  /// The time of the next check or write, or null.
  @Nullable Instant wakeAt() {
    var deadline = deadlines.peek();
    return Times.earlier(
        Times.earlier(writes.wakeAt(), hosts.wakeAt()), deadline == null ? null : deadline.at);
  }
}
