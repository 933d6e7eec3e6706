package dev.skein.manager.session.dispatch;

import dev.skein.common.time.Times;
import dev.skein.manager.node.NodeNames;
import dev.skein.model.node.NodeStates;
import dev.skein.proto.v1.Node;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Tells a copy of a node's files, as on a cloned machine, from the node itself at a new address.
/// The original stays: a copy is what connects from another address while the node is still heard.
///
/// Not thread-safe: owned by the dispatcher's core.
final class NodeCopies {
  /// A known copy takes the place of an original that has been down for this long.
  static final Duration SUCCESSION = Duration.ofMinutes(2);

  /// A copy that has not tried for this long has been stopped.
  private static final Duration FORGOTTEN = Duration.ofMinutes(1);

  private final Map<String, Attempts> attempts = new HashMap<>();
  private final Instant watchedSince;

  private record Attempts(String addr, Instant first, Instant last) {}

  /// @param watchedSince the end of the last long period without a leader
  NodeCopies(Instant watchedSince) {
    this.watchedSince = watchedSince;
  }

  /// Returns why a hello from `addr` is refused, or null.
  ///
  /// @param heardAt when the node's present session last sent something; null without a session
  /// @param period of heartbeats
  @Nullable String refusal(
      Node node, String addr, @Nullable Instant heardAt, Duration period, Instant now) {
    var own = node.getStatus().getAddr();
    if (own.isEmpty() || own.equals(addr)) {
      return null;
    }
    var isHeard = heardAt != null && heardAt.plus(period.multipliedBy(2)).isAfter(now);
    var hasGone =
        NodeStates.isDown(node)
            && !Times.instant(node.getStatus().getSince()).plus(SUCCESSION).isAfter(now)
            && !watchedSince.plus(SUCCESSION).isAfter(now);
    if (!isHeard && (hasGone || !addr.equals(node.getStatus().getCopyAddr()))) {
      attempts.remove(node.getId());
      return null;
    }
    var before = attempts.get(node.getId());
    var first = before != null && before.addr.equals(addr) ? before.first : now;
    attempts.put(node.getId(), new Attempts(addr, first, now));
    return "node %s is at %s, and this daemon has a copy of its files: run \"skein swarm leave --force\" here, and join as a new node"
        .formatted(NodeNames.of(node), own);
  }

  /// The address of the node's copy as the log should have it; empty for none.
  ///
  /// @param heardAt as for [#refusal]
  String address(Node node, @Nullable Instant heardAt, Duration period, Instant now) {
    var stored = node.getStatus().getCopyAddr();
    var known =
        stored.isEmpty()
            ? attempts.get(node.getId())
            : attempts.computeIfAbsent(node.getId(), _ -> new Attempts(stored, now, now));
    if (known == null
        || known.last.plus(FORGOTTEN).isBefore(now)
        || known.addr.equals(node.getStatus().getAddr())) {
      attempts.remove(node.getId());
      return "";
    }
    // A node that has changed its address is not heard at the old one afterwards.
    var isProven = heardAt != null && heardAt.isAfter(known.first.plus(period));
    return isProven ? known.addr : stored;
  }

  /// Whether [#address] may differ from the log's.
  boolean concerns(Node node) {
    return !node.getStatus().getCopyAddr().isEmpty() || attempts.containsKey(node.getId());
  }

  void forget(String nodeId) {
    attempts.remove(nodeId);
  }
}
