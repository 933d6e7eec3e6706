package dev.skein.worker.agent.log.request;

import dev.skein.common.text.UserText;
import dev.skein.worker.agent.log.request.RequestMatcher.Gap;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import org.jspecify.annotations.Nullable;

/// Collects why a search lacks requests, and reports each reason once. Owned by one thread.
final class MissingRequests {
  private @Nullable Gap dropped;
  private @Nullable Instant evictedUntil;
  private boolean isDeletedUnread;

  void dropped(Gap gap) {
    var known = dropped;
    dropped =
        known == null
            ? gap
            : new Gap(
                gap.since().isBefore(known.since()) ? gap.since() : known.since(),
                gap.until().isAfter(known.until()) ? gap.until() : known.until(),
                known.dropped() + gap.dropped());
  }

  /// Notes that a log no longer reaches back as far as the search.
  void evicted(Instant until) {
    if (evictedUntil == null || until.isAfter(evictedUntil)) {
      evictedUntil = until;
    }
  }

  /// Notes that a segment was deleted while the search was behind.
  void deletedUnread() {
    isDeletedUnread = true;
  }

  /// Reports what was collected since the last report.
  void report(RequestSearch.Output output) {
    if (dropped != null) {
      output.notice(
          "could not log %s between %s and %s"
              .formatted(
                  UserText.count(dropped.dropped(), "request"),
                  seconds(dropped.since()),
                  seconds(dropped.until())));
    }
    if (evictedUntil != null) {
      output.notice(
          "has deleted requests up to %s to stay within its size limit"
              .formatted(seconds(evictedUntil)));
    }
    if (isDeletedUnread) {
      output.notice("deleted a part of its log during the search, so requests may be missing");
    }
    dropped = null;
    evictedUntil = null;
    isDeletedUnread = false;
  }

  private static Instant seconds(Instant time) {
    return time.truncatedTo(ChronoUnit.SECONDS);
  }
}
