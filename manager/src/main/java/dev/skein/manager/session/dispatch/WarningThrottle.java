package dev.skein.manager.session.dispatch;

import dev.skein.state.StateLimits;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Limits a node's warnings to one log line a minute, with the number of those left out before it.
/// Not thread-safe.
final class WarningThrottle {

  /// Minimum time between two lines about a node.
  static final Duration PAUSE = Duration.ofMinutes(1);

  private final Map<String, Node> nodes = new HashMap<>();

  private static final class Node {
    private final Instant writtenAt;
    private int unwritten;

    private Node(Instant writtenAt) {
      this.writtenAt = writtenAt;
    }
  }

  /// The line to log now; null when the message is only counted.
  @Nullable String line(String nodeId, String message, Instant now) {
    var node = nodes.get(nodeId);
    if (node != null && now.isBefore(node.writtenAt.plus(PAUSE))) {
      node.unwritten++;
      return null;
    }
    if (nodes.size() >= StateLimits.NODES) {
      nodes.values().removeIf(each -> !now.isBefore(each.writtenAt.plus(PAUSE)));
    }
    nodes.put(nodeId, new Node(now));
    var unwritten = node == null ? 0 : node.unwritten;
    return "node %s: %s%s"
        .formatted(
            nodeId,
            message,
            unwritten == 0 ? "" : " (and %d more of it since the last line)".formatted(unwritten));
  }
}
