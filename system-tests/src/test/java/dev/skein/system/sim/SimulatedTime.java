package dev.skein.system.sim;

import java.time.Duration;
import java.time.Instant;
import java.util.PriorityQueue;

/// Time that advances only from event to event. Events due at the same time happen in the order in
/// which they were added.
final class SimulatedTime {
  private final PriorityQueue<Event> events = new PriorityQueue<>();
  private Instant now;
  private long number;

  private record Event(Instant at, long number, Runnable action) implements Comparable<Event> {
    @Override
    public int compareTo(Event other) {
      var byTime = at.compareTo(other.at);
      return byTime != 0 ? byTime : Long.compare(number, other.number);
    }
  }

  SimulatedTime(Instant start) {
    this.now = start;
  }

  Instant now() {
    return now;
  }

  void at(Instant time, Runnable action) {
    events.add(new Event(time.isBefore(now) ? now : time, number++, action));
  }

  void after(Duration delay, Runnable action) {
    at(now.plus(delay), action);
  }

  /// Runs the next event if it is due before `end`. Otherwise advances to `end` and returns false.
  boolean step(Instant end) {
    var next = events.peek();
    if (next == null || !next.at.isBefore(end)) {
      now = end;
      return false;
    }
    events.remove();
    now = next.at;
    next.action.run();
    return true;
  }
}
