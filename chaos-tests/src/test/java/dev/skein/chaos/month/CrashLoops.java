package dev.skein.chaos.month;

import dev.skein.chaos.month.MonthPlan.Day;
import dev.skein.chaos.month.MonthPlan.Event;
import dev.skein.chaos.month.Placement.Replica;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/// Finds the nodes on which a month has killed one web replica twice in a row, each time soon after
/// its start. That looks like a crash loop, so Skein is right to avoid them. This uses only the
/// month's own actions, because Skein's record of failures is under test.
public final class CrashLoops {
  /// The run time after which a task's failure does not count.
  private static final long STABLE_MS = Duration.ofMinutes(5).toMillis();

  private static final Set<EventKind> UPDATES =
      Set.of(EventKind.DEPLOY, EventKind.ROLLBACK, EventKind.EDIT);

  private record Place(int slot, String node) {}

  private final Map<Replica, Long> firstSeenMs = new HashMap<>();
  private final Set<Place> killedOnce = new HashSet<>();
  private final Set<String> nodes = new HashSet<>();

  /// Takes note of a day that is about to begin.
  public void begin(Day day, Victim victim, Placement now, long nowMs) {
    for (var replica : now.replicas(Check.WEB)) {
      long since = firstSeenMs.computeIfAbsent(replica, _ -> nowMs);
      if (!kills(day, victim, replica)) {
        continue;
      }
      var place = new Place(replica.slot(), replica.node());
      if (nowMs - since >= STABLE_MS) {
        killedOnce.remove(place);
      } else if (!killedOnce.add(place)) {
        nodes.add(replica.node());
      }
    }
    if (day.events().stream().anyMatch(CrashLoops::updatesWeb)) {
      killedOnce.clear();
    }
  }

  /// The node that boots late after a power cut counts as down, so its tasks are lost instead.
  private static boolean kills(Day day, Victim victim, Replica replica) {
    return day.first().kind() == EventKind.POWER_CUT
        ? !replica.node().equals(victim.node())
        : replica.task().equals(victim.options().get("task"));
  }

  private static boolean updatesWeb(Event event) {
    return event.subject() == Subject.WEB && UPDATES.contains(event.kind());
  }

  public Set<String> nodes() {
    return Set.copyOf(nodes);
  }
}
