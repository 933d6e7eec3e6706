package dev.skein.manager.session.dispatch;

import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Limits how much of the log a node fills with details: its description, and the messages, health
/// and ports of tasks that stay in their state. These can change without end, while a task has few
/// states.
///
/// Details within the node's quota are written at once. Of the others, only the latest of each task
/// is kept, and written as soon as the quota allows. Not thread-safe.
final class DetailThrottle {

  /// The bytes of details that may be written for a node in a heartbeat period. Eight tasks whose
  /// health checks fail every second need as much for the texts. A larger detail is written whole,
  /// and the following details wait longer.
  static final int BYTES_PER_PERIOD = 16 << 10;

  private final Map<String, Quota> quotas = new HashMap<>();
  // The quotas that have details to write.
  private final Set<Quota> waiting = new LinkedHashSet<>();

  private static final class Quota {
    private final LinkedHashMap<String, Detail> details = new LinkedHashMap<>();
    private Instant openAt = Instant.EPOCH;

    /// An unused quota is saved for one period.
    private void use(int bytes, Duration period, Instant now) {
      var saved = now.minus(period);
      var from = openAt.isBefore(saved) ? saved : openAt;
      openAt = from.plus(period.multipliedBy(bytes).dividedBy(BYTES_PER_PERIOD));
    }
  }

  private record Detail(int bytes, Consumer<Instant> write) {}

  private Quota of(String nodeId) {
    return quotas.computeIfAbsent(nodeId, ignored -> new Quota());
  }

  /// Queues a detail for the next [#run] that the quota allows.
  ///
  /// @param key the task; empty for the node itself. An earlier detail with this key is dropped.
  /// @param write gets the time
  void add(String nodeId, String key, int bytes, Consumer<Instant> write) {
    var quota = of(nodeId);
    quota.details.put(key, new Detail(bytes, write));
    waiting.add(quota);
  }

  /// Counts a detail that is too important to wait.
  void count(String nodeId, int bytes, Duration period, Instant now) {
    of(nodeId).use(bytes, period, now);
  }

  /// Drops a detail that is outdated.
  void drop(String nodeId, String key) {
    of(nodeId).details.remove(key);
  }

  /// Forgets a node that is no longer a member.
  void forget(String nodeId) {
    var quota = quotas.remove(nodeId);
    if (quota != null) {
      waiting.remove(quota);
    }
  }

  /// Writes the details that the quotas allow now.
  void run(Duration period, Instant now) {
    for (var quota : waiting) {
      var details = quota.details.values().iterator();
      while (details.hasNext() && !now.isBefore(quota.openAt)) {
        var next = details.next();
        details.remove();
        quota.use(next.bytes, period, now);
        next.write.accept(now);
      }
    }
    waiting.removeIf(quota -> quota.details.isEmpty());
  }

  /// The time of the next write, or null.
  @Nullable Instant wakeAt() {
    return waiting.stream().map(quota -> quota.openAt).min(Instant::compareTo).orElse(null);
  }
}
