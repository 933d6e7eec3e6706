package dev.skein.chaos.month;

import dev.skein.chaos.month.DayRecord.Cost;
import dev.skein.chaos.month.MonthPlan.Day;
import dev.skein.chaos.month.MonthPlan.Event;
import dev.skein.chaos.month.MonthRecord.Notice;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;

/// Builds recorded months for tests. Each day lasts a minute, hits `w1`, and has recovered after 30
/// seconds. The job and the backup run once a day.
final class Records {
  static final long DAY_MS = 60_000;

  private final List<DayRecord> days = new ArrayList<>();
  private final List<Notice> notices = new ArrayList<>();

  /// What is seen on a day; by default nothing.
  static final class Seen {
    final Map<Check, Cost> costs = new EnumMap<>(Check.class);
    final Map<Check, String> troubles = new EnumMap<>(Check.class);
    final Map<Check, String> lacking = new EnumMap<>(Check.class);
    boolean hitOwner;
    int lostRows;
    long strangers;

    Seen silent(Check service, double seconds) {
      costs.put(service, new Cost(seconds, (long) Math.ceil(seconds), 1));
      return this;
    }

    Seen lacks(Check redundancy) {
      lacking.put(redundancy, "missing");
      return this;
    }

    Seen lost(int rows, boolean ownerWasHit) {
      lostRows = rows;
      hitOwner = ownerWasHit;
      return this;
    }
  }

  Records day(Seen seen, EventKind... kinds) {
    var events = Arrays.stream(kinds).map(kind -> new Event(kind, kind.subjects().getFirst(), 0));
    var begin = days.size() * DAY_MS;
    days.add(
        new DayRecord(
            new Day(days.size() + 1, events.toList()),
            "w1",
            seen.hitOwner,
            begin,
            begin + DAY_MS / 2,
            begin + DAY_MS,
            seen.costs,
            seen.lostRows,
            seen.strangers,
            seen.troubles,
            seen.lacking));
    return this;
  }

  /// A problem that begins at a second of the latest day.
  Records told(String id, String service, int second) {
    var since = days.getLast().beginMs() + second * 1000L;
    notices.add(new Notice(since + 5_000, id, service, since, false, ""));
    return this;
  }

  /// A recovery at the end of the latest day.
  Records recovered(String id) {
    var day = days.getLast();
    notices.add(new Notice(day.endMs() - 1, id, "", day.beginMs(), true, ""));
    return this;
  }

  MonthRecord month() {
    var daily = days.stream().map(DayRecord::beginMs).toList();
    return new MonthRecord(0, days.size() * DAY_MS, days, notices, List.of(), daily, daily);
  }
}
