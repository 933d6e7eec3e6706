package dev.skein.manager.session.dispatch;

import dev.skein.common.time.Backoff;
import dev.skein.common.time.Times;
import dev.skein.proto.v1.ChangeSet;
import dev.skein.proto.v1.Node;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.StateLimits;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/// Batches node objects into change sets for the log. Nodes that change while sets are under way
/// share the next ones.
///
/// One invalid node gets its whole set rejected. The set's nodes are retried in sets half as large
/// until the invalid node stands alone and delays no other. Not thread-safe.
final class NodeWriteBatcher {

  /// Maximum nodes in one change set.
  static final int NODES_PER_SET = 100;

  /// Maximum serialized bytes of nodes in one change set. A larger node gets its own set.
  static final int BYTES_PER_SET = StateLimits.BYTES_PER_SET / 2;

  /// Pause before a retry when the log was unavailable or rejected a single node. For that node it
  /// doubles each time.
  static final Duration RETRY_AFTER = Duration.ofMillis(50);

  private static final Backoff RETRY = new Backoff(RETRY_AFTER, Duration.ofSeconds(10));

  private final Map<String, Write> writes = new HashMap<>();
  private final Set<String> dirty = new LinkedHashSet<>();
  private final Map<Long, List<String>> underWay = new HashMap<>();
  private @Nullable Instant unavailableUntil;
  private @Nullable Instant wakeAt;

  /// The outcome of a node's earlier writes.
  private static final class Write {
    private long committedAt;
    private int setMax = NODES_PER_SET;
    private int rejections;
    private Instant notBefore = Instant.MIN;
  }

  /// Computes a node's wanted state.
  interface Wanted {
    /// Returns the node as it should be, or null if the log already has that version.
    @Nullable Node of(String nodeId);
  }

  /// A node that was rejected although it was alone in its set.
  ///
  /// @param inARow consecutive rejections
  record Rejected(String nodeId, ProposalOutcome outcome, int inARow) {}

  /// Marks a node to be compared with the log.
  void mark(String nodeId) {
    dirty.add(nodeId);
  }

  /// Forgets a node that is no longer a member.
  void forget(String nodeId) {
    dirty.remove(nodeId);
    writes.remove(nodeId);
  }

  /// The change sets to propose now, by proposal number.
  ///
  /// @param number supplies the next proposal number
  Map<Long, ChangeSet> next(ClusterState state, Instant now, LongSupplier number, Wanted wanted) {
    if (unavailableUntil != null && now.isBefore(unavailableUntil)) {
      return Map.of();
    }
    unavailableUntil = null;
    wakeAt = null;
    if (dirty.isEmpty() || !underWay.isEmpty()) {
      return Map.of();
    }
    var sets = new LinkedHashMap<Long, ChangeSet>();
    var nodes = new ArrayList<Node>();
    var bytes = 0;
    var setMax = NODES_PER_SET;
    for (var id : List.copyOf(dirty)) {
      var write = writes.computeIfAbsent(id, ignored -> new Write());
      if (write.committedAt > state.index()) {
        // The node is compared again once its pending write is visible here.
        continue;
      }
      if (now.isBefore(write.notBefore)) {
        wakeAt = Times.earlier(wakeAt, write.notBefore);
        continue;
      }
      dirty.remove(id);
      var node = wanted.of(id);
      if (node == null) {
        continue;
      }
      var size = node.getSerializedSize();
      setMax = Math.min(setMax, write.setMax);
      if (!nodes.isEmpty() && (nodes.size() >= setMax || bytes + size > BYTES_PER_SET)) {
        put(sets, number.getAsLong(), nodes, now);
        nodes.clear();
        bytes = 0;
        setMax = write.setMax;
      }
      nodes.add(node);
      bytes += size;
    }
    if (!nodes.isEmpty()) {
      put(sets, number.getAsLong(), nodes, now);
    }
    return sets;
  }

  private void put(Map<Long, ChangeSet> sets, long number, List<Node> nodes, Instant now) {
    underWay.put(number, nodes.stream().map(Node::getId).toList());
    sets.put(number, ChangeSets.of(now, nodes.stream().map(ChangeSets::update).toList()));
  }

  /// Whether the proposal is one of these writes.
  boolean contains(long number) {
    return underWay.containsKey(number);
  }

  /// Handles a proposal's outcome. Returns the node that was rejected alone, or null.
  @Nullable Rejected ended(long number, ProposalOutcome outcome, Instant now) {
    var ids = underWay.remove(number);
    if (ids == null) {
      return null;
    }
    Rejected rejected = null;
    for (var id : ids) {
      var write = writes.get(id);
      if (write == null) {
        continue;
      }
      dirty.add(id);
      switch (outcome) {
        case ProposalOutcome.Committed(var index) -> {
          write.committedAt = index;
          write.setMax = NODES_PER_SET;
          write.rejections = 0;
        }
        case ProposalOutcome.Conflicting ignored -> rejected = reject(id, write, ids, outcome, now);
        case ProposalOutcome.TooLarge ignored -> rejected = reject(id, write, ids, outcome, now);
        case ProposalOutcome.Unavailable ignored -> unavailableUntil = now.plus(RETRY_AFTER);
      }
    }
    return rejected;
  }

  private static @Nullable Rejected reject(
      String id, Write write, List<String> ids, ProposalOutcome outcome, Instant now) {
    write.setMax = Math.max(1, ids.size() / 2);
    if (ids.size() > 1) {
      return null;
    }
    write.notBefore = now.plus(RETRY.delay(write.rejections++));
    return new Rejected(id, outcome, write.rejections);
  }

  /// The time of the next retry, or null.
  @Nullable Instant wakeAt() {
    return unavailableUntil == null ? wakeAt : unavailableUntil;
  }
}
