package dev.skein.model.cluster;

import dev.skein.common.time.Times;
import dev.skein.proto.v1.Cluster;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// The start of every timer that leads to an automatic remedy. Pure.
///
/// After a cold start or a lost quorum, the state describes the time before it. Nobody has seen
/// whether a failure lasted, and nothing could make progress, so these timers start again. An
/// ordinary election restarts none of them.
///
/// Don't use it for a lease, a schedule or the pause before a retry, which pass in real time.
public final class WatchedTime {
  private WatchedTime() {}

  /// Returns `event`, or the end of the last long period without a leader if that is later.
  public static Instant since(@Nullable Cluster cluster, Instant event) {
    if (cluster == null || !cluster.hasWatchedSince()) {
      return event;
    }
    var watchedSince = Times.instant(cluster.getWatchedSince());
    return watchedSince.isAfter(event) ? watchedSince : event;
  }
}
