package dev.skein.manager.session.dispatch;

import dev.skein.common.net.NumericAddress;
import dev.skein.common.time.Times;
import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.model.cluster.WatchedTime;
import dev.skein.model.code.ReleasedSentences;
import dev.skein.model.node.NodeStates;
import dev.skein.model.service.Defaults;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeCode;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.NodeState;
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
import java.util.PriorityQueue;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Decides the states of the nodes, from their sessions, heartbeats and deadlines. Not thread-safe.
final class HeartbeatMonitor {

  /// Maximum times in a row that a node's deadline is postponed because the leader itself was late.
  static final int POSTPONEMENTS_MAX = 3;

  /// Sessions that a node may open at once; after that, one per heartbeat period.
  static final int SESSIONS_AT_ONCE = 10;

  private final Map<String, NodeLiveness> entries = new HashMap<>();
  private final PriorityQueue<Deadline> deadlines =
      new PriorityQueue<>(Comparator.comparing(Deadline::at));
  private final NodeWriteBatcher writes = new NodeWriteBatcher();
  private final NodeCopies copies;
  private final NodeStatusWriter writer;
  private final GracePeriod grace;
  private final Consumer<String> probe;
  private final HostWatch hosts;
  private DispatcherTiming timing;

  private record Deadline(Instant at, String nodeId) {}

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
    this.probe = probe;
    this.hosts = hosts;
    writer = new NodeStatusWriter(state, writes, entries, hosts, warn);
    grace = new GracePeriod(takeover, timing, now);
    // A node may connect before the planners have recorded the end of this standstill.
    var watchedSince =
        WatchedTime.since(state.cluster(), takeover.standstill() ? now : Instant.MIN);
    this.copies = new NodeCopies(Collections.min(List.of(now, watchedSince)));
    var owners = VolumeStandbys.all(state).stream().map(VolumeJob::getSourceNodeId).toList();
    for (var node : state.nodes().values()) {
      var entry = expect(node, grace.of(node, state.cluster(), timing), now);
      if (takeover.isFrom(node) && !NodeStates.isDown(node)) {
        hosts.watch(node.getId(), timing.period(), now);
      } else if (NodeStates.hostAnswers(node)) {
        setState(node.getId(), entry, NodeState.NODE_STATE_DOWN, node.getStatus().getMessage());
        hosts.watch(node.getId(), timing.period(), now);
        hosts.answered(node.getId());
      }
      if (takeover.standstill() && owners.contains(node.getId())) {
        entry.awaitedSince = now;
        if (NodeStates.isDown(node)) {
          writes.mark(node.getId());
        }
      }
      if (NodeStates.isRestarting(node)) {
        // Another leader's clock has set the time.
        var stated = Times.instant(node.getStatus().getRestartUntil());
        var until =
            Collections.min(List.of(stated, now.plus(Defaults.restartTimeout(state.cluster()))));
        awaitRestart(
            node.getId(), Collections.max(List.of(until, now.plus(grace.usual(timing)))), now);
      }
    }
  }

  /// Applies a changed heartbeat period.
  void timing(DispatcherTiming changed) {
    timing = changed;
  }

  /// Gives a node that has just joined time to connect. Its worker is starting, and has no tasks.
  void expect(Node node, Instant now) {
    if (!entries.containsKey(node.getId())) {
      expect(node, timing.standstill(), now);
    }
  }

  private NodeLiveness expect(Node node, Duration wait, Instant now) {
    var entry = new NodeLiveness();
    entries.put(node.getId(), entry);
    if (NodeStates.isDown(node)) {
      entry.state = NodeState.NODE_STATE_DOWN;
    } else {
      entry.unknownAt = now.plus(timing.unknown());
      setDeadline(node.getId(), entry, now.plus(wait));
    }
    return entry;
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
    var entry = entries.computeIfAbsent(nodeId, ignored -> new NodeLiveness());
    var from = entry.quotaUsedUntil.isBefore(now) ? now : entry.quotaUsedUntil;
    if (from.isAfter(now.plus(timing.period().multipliedBy(SESSIONS_AT_ONCE - 1L)))) {
      return false;
    }
    entry.quotaUsedUntil = from.plus(timing.period());
    return true;
  }

  void opened(String nodeId, String addr, String source, Instant now) {
    var entry = entries.computeIfAbsent(nodeId, ignored -> new NodeLiveness());
    grace.sessionOpened(timing, now);
    entry.addr = addr;
    entry.heardAt = now;
    entry.source = source;
    entry.seenAddr = NumericAddress.parse(source).equals(NumericAddress.parse(addr)) ? "" : source;
    entry.unknownAt = null;
    entry.shuttingDown = false;
    hosts.forget(nodeId);
    setState(nodeId, entry, NodeState.NODE_STATE_READY, "");
    setDeadline(nodeId, entry, now.plus(timing.silent()));
  }

  /// Records that a node sent a message.
  void heard(String nodeId, Instant now) {
    var entry = entries.get(nodeId);
    if (entry != null && entry.state == NodeState.NODE_STATE_READY) {
      entry.deadline = now.plus(timing.silent());
      entry.heardAt = now;
      entry.postponements = 0;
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
    if (node != null && entry != null) {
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
      setState(nodeId, entry, NodeState.NODE_STATE_DOWN, "the node left the swarm");
    }
  }

  /// Records that a node's host shuts down. The node stays up meanwhile, because its stopping tasks
  /// need their networks.
  void shutsDown(String nodeId) {
    var entry = entries.get(nodeId);
    if (entry == null) {
      return;
    }
    entry.shuttingDown = true;
    setState(nodeId, entry, entry.state, "the machine is shutting down");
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
    var entry = entries.computeIfAbsent(nodeId, ignored -> new NodeLiveness());
    var message =
        ReleasedSentences.NODE_RESTARTS
            + "; the node keeps its tasks until "
            + until.truncatedTo(ChronoUnit.SECONDS);
    setState(nodeId, entry, NodeState.NODE_STATE_DISCONNECTED, message);
    entry.code = NodeCode.NODE_CODE_RESTARTING;
    entry.unknownAt = null;
    entry.restartUntil = until;
    entry.probeAt = now;
    setDeadline(nodeId, entry, until);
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
      entry.postponements = 0;
      // The queued probe comes before this deadline.
      entry.deadline = Times.earlier(entry.restartUntil, now.plus(timing.closed()));
    }
  }

  private void markShutDown(String nodeId, NodeLiveness entry) {
    hosts.forget(nodeId);
    entry.deadline = null;
    setState(nodeId, entry, NodeState.NODE_STATE_DOWN, ReleasedSentences.NODE_SHUT_DOWN);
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
      markShutDown(nodeId, entry);
      return;
    }
    setState(
        nodeId,
        entry,
        NodeState.NODE_STATE_DISCONNECTED,
        inOrder ? "the node's agent was stopped" : "the connection to the node broke");
    hosts.watch(nodeId, timing.period(), now);
    var timeout = now.plus(inOrder ? timing.closed() : timing.broken());
    var silent = entry.deadline;
    // A broken session never extends the deadline that the last heartbeat set.
    setDeadline(
        nodeId, entry, !inOrder && silent != null && silent.isBefore(timeout) ? silent : timeout);
  }

  /// Judges the nodes whose deadlines have passed; returns those that are down now.
  ///
  /// A leader that was stopped or starved can't judge: the nodes' messages may still wait in its
  /// connections. It then gives them another period, up to [#POSTPONEMENTS_MAX] times in a row.
  ///
  /// @param restarting a node whose daemon an upgrade replaces, or "". It keeps its tasks meanwhile
  List<String> tick(Instant now, String restarting) {
    var upgrading = entries.get(restarting);
    if (upgrading != null && upgrading.deadline != null && !now.isBefore(upgrading.deadline)) {
      upgrading.deadline = now.plus(timing.silent());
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
      if (deadline != null && deadline.isBefore(until) && entry.postponements < POSTPONEMENTS_MAX) {
        entry.postponements++;
        entry.deadline = until;
      }
    }
  }

  private void expire(String id, NodeLiveness entry, Instant now, List<String> down) {
    var unknownAt = entry.unknownAt;
    if (unknownAt != null && !now.isBefore(unknownAt)) {
      entry.unknownAt = null;
      setState(id, entry, NodeState.NODE_STATE_UNKNOWN, "not heard of since the leader changed");
    }
    if (entry.probeAt != null && !now.isBefore(entry.probeAt)) {
      entry.probeAt = now.plus(timing.period());
      probe.accept(id);
    }
    var deadline = entry.deadline;
    if (deadline == null || now.isBefore(deadline)) {
      return;
    }
    entry.deadline = grace.extend(entries.values(), timing, now);
    if (entry.deadline != null) {
      return;
    }
    down.add(id);
    if (entry.shuttingDown) {
      markShutDown(id, entry);
      return;
    }
    hosts.watch(id, timing.period(), now);
    setState(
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

  private void setState(String nodeId, NodeLiveness entry, NodeState state, String message) {
    entry.state = state;
    entry.message = message;
    entry.code = NodeCode.NODE_CODE_UNSPECIFIED;
    entry.isDecided = true;
    entry.restartUntil = null;
    entry.probeAt = null;
    writes.mark(nodeId);
  }

  private void setDeadline(String nodeId, NodeLiveness entry, Instant deadline) {
    entry.deadline = deadline;
    queue(nodeId, entry);
  }

  /// Queues a check for the node's next deadline. Heartbeats only move the deadline; a check that
  /// comes too early queues the next.
  private void queue(String nodeId, NodeLiveness entry) {
    var at = Times.earlier(Times.earlier(entry.unknownAt, entry.probeAt), entry.deadline);
    if (at != null && (entry.queuedAt == null || at.isBefore(entry.queuedAt))) {
      entry.queuedAt = at;
      deadlines.add(new Deadline(at, nodeId));
    }
  }

  /// Stores the decided states.
  NodeStatusWriter writer() {
    return writer;
  }

  /// The time of the next check or write, or null.
  @Nullable Instant wakeAt() {
    var deadline = deadlines.peek();
    return Times.earlier(
        Times.earlier(writes.wakeAt(), hosts.wakeAt()), deadline == null ? null : deadline.at);
  }
}
