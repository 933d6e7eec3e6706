package dev.skein.worker.agent.log;

import dev.skein.common.time.Times;
import dev.skein.model.log.LogSearches;
import dev.skein.proto.v1.KeptLog;
import dev.skein.proto.v1.LogOrigin;
import dev.skein.proto.v1.LogSubscription;
import dev.skein.worker.runtime.log.LogOptions;
import java.io.IOException;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Decides which of a node's logs a search reads, and from where. It must see the newest log first.
///
/// The kept logs of one replica share one tail, and a kept log is open only while the search is
/// within its time. So thousands of them cost little. Confined to one thread.
final class LogSelection {

  private final LogSubscription subscription;
  private final String nodeId;
  private final Set<String> asked;
  private final Set<String> services = new HashSet<>();

  /// How many lines of the tail each replica's kept logs have given.
  private final Map<List<Object>, Integer> tails = new HashMap<>();

  LogSelection(LogSubscription subscription, String nodeId) {
    this.subscription = subscription;
    this.nodeId = nodeId;
    asked = Set.copyOf(subscription.getTaskIdsList());
  }

  /// Whether the search is about this log, and does not follow it.
  boolean includes(StoredLog log) {
    return asked.contains(log.origin().getTaskId())
        ? !subscription.getOptions().getFollow() || log.live() == null
        : LogSearches.selects(subscription.getSearch(), log.origin());
  }

  /// Whether this is the first log of its service. The leader hears of that log even if it has no
  /// line to give, and so knows that the service has existed.
  boolean isFirstOfService(LogOrigin origin) {
    return services.add(origin.getServiceId());
  }

  /// The unopened cursor of an included log; null if the log has no line for the search.
  @Nullable TaskLogCursor cursor(StoredLog log, LogOptions options) throws IOException {
    var about = log.about();
    var origin = about.getOrigin();
    var isKept = about.hasRemovedAt();
    var isNew = options.offsets().isEmpty() && !asked.contains(origin.getTaskId());
    if ((subscription.getResumed() && isNew) || (isKept && !isInTime(about, options))) {
      return null;
    }
    var replica = List.<Object>of(origin.getStack(), origin.getServiceName(), origin.getSlot());
    var tail = options.tail() - (isKept ? tails.getOrDefault(replica, 0) : 0);
    if (tail == 0) {
      return null;
    }
    var chosen = options.once(tail);
    if (tail > 0 || options.follow()) {
      try (var reader = log.open().read(chosen)) {
        if (isKept && tail > 0 && reader.tailLines() == 0 && options.offsets().isEmpty()) {
          return null;
        }
        chosen = chosen.from(reader.starts());
        tails.merge(replica, isKept ? reader.tailLines() : 0, Integer::sum);
      }
    }
    var from = chosen;
    var begin = isKept ? Times.instant(about.getFirstLineAt()) : Instant.EPOCH;
    return new TaskLogCursor(
        origin.getTaskId(), nodeId, () -> log.open().read(from), from.offsets(), begin);
  }

  private static boolean isInTime(KeptLog log, LogOptions options) {
    return !options.isEarly(Times.instant(log.getLastLineAt()))
        && !options.isLate(Times.instant(log.getFirstLineAt()));
  }
}
