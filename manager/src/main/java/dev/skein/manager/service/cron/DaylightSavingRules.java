package dev.skein.manager.service.cron;

import com.cronutils.model.time.ExecutionTime;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneOffset;
import java.time.zone.ZoneRules;
import org.jspecify.annotations.Nullable;

/// Finds the due times of an expression in a time zone with clock changes, as Vixie cron does.
///
/// An expression for all hours, with or without a step, follows the clock: it runs again in a
/// repeated hour, and not in a skipped one. For other expressions each local time comes once: in a
/// repeated hour the first time, for a skipped hour right after the change.
///
/// @param times the expression's times; evaluated only in UTC, where each local time comes once
/// @param everyHour whether the expression is for all hours
record DaylightSavingRules(ExecutionTime times, ZoneRules rules, boolean everyHour) {

  /// The first due time after `after`; null if there is none.
  @Nullable Instant next(Instant after) {
    return everyHour ? nextShown(after) : nextFixed(after);
  }

  /// The last due time no later than `until`; null if there is none.
  @Nullable Instant last(Instant until) {
    return everyHour ? lastShown(until) : lastFixed(until);
  }

  // ---- All hours: between two clock changes, the offset from UTC is constant.

  private @Nullable Instant nextShown(Instant after) {
    var from = after;
    while (true) {
      var change = rules.nextTransition(from);
      var offset = rules.getOffset(from);
      var next = localAfter(from.atOffset(offset).toLocalDateTime());
      if (next != null
          && (change == null || next.toInstant(offset).isBefore(change.getInstant()))) {
        return next.toInstant(offset);
      }
      if (next == null || change == null) {
        return null;
      }
      var first = change.getDateTimeAfter();
      if (first.equals(localAfter(first.minusNanos(1)))) {
        return change.getInstant();
      }
      from = change.getInstant();
    }
  }

  private @Nullable Instant lastShown(Instant until) {
    var to = until;
    while (true) {
      var offset = rules.getOffset(to);
      var change = rules.previousTransition(to.plusNanos(1));
      var last = localUntil(to.atOffset(offset).toLocalDateTime());
      if (last == null || change == null || !last.toInstant(offset).isBefore(change.getInstant())) {
        return last == null ? null : last.toInstant(offset);
      }
      to = change.getInstant().minusNanos(1);
    }
  }

  // ---- Fixed times: each local time comes once, in order.

  private @Nullable Instant nextFixed(Instant after) {
    var next = localAfter(latestBegun(after));
    return next == null ? null : instant(next);
  }

  private @Nullable Instant lastFixed(Instant until) {
    var last = localUntil(latestBegun(until));
    return last == null ? null : instant(last);
  }

  /// The latest local time reached so far. During a repeated hour, this is the end of that hour.
  private LocalDateTime latestBegun(Instant time) {
    var offset = rules.getOffset(time);
    var local = time.atOffset(offset).toLocalDateTime();
    var change = rules.getTransition(local);
    return change != null && change.isOverlap() && offset.equals(change.getOffsetAfter())
        ? change.getDateTimeBefore().minusNanos(1)
        : local;
  }

  private Instant instant(LocalDateTime local) {
    var change = rules.getTransition(local);
    if (change == null) {
      return local.toInstant(rules.getOffset(local));
    }
    return change.isGap() ? change.getInstant() : local.toInstant(change.getOffsetBefore());
  }

  // ---- The expression's own times

  private @Nullable LocalDateTime localAfter(LocalDateTime time) {
    return times
        .nextExecution(time.atZone(ZoneOffset.UTC))
        .map(next -> next.toLocalDateTime())
        .orElse(null);
  }

  private @Nullable LocalDateTime localUntil(LocalDateTime time) {
    // The library excludes the given time.
    return times
        .lastExecution(time.withNano(0).plusSeconds(1).atZone(ZoneOffset.UTC))
        .map(last -> last.toLocalDateTime())
        .orElse(null);
  }
}
