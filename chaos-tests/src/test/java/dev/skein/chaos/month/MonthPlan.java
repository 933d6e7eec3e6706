package dev.skein.chaos.month;

import static dev.skein.chaos.month.EventKind.CONTAINERD_HANG;
import static dev.skein.chaos.month.EventKind.CPU_PRESSURE;
import static dev.skein.chaos.month.EventKind.DAEMON_CRASH;
import static dev.skein.chaos.month.EventKind.DAEMON_RESTART;
import static dev.skein.chaos.month.EventKind.DEPLOY;
import static dev.skein.chaos.month.EventKind.DISK_FULL;
import static dev.skein.chaos.month.EventKind.EDIT;
import static dev.skein.chaos.month.EventKind.LONG_CUT;
import static dev.skein.chaos.month.EventKind.NODE_DEATH;
import static dev.skein.chaos.month.EventKind.PACKET_LOSS;
import static dev.skein.chaos.month.EventKind.PAIR_CUT;
import static dev.skein.chaos.month.EventKind.ROLLBACK;
import static dev.skein.chaos.month.EventKind.SCALE;
import static dev.skein.chaos.month.EventKind.SHORT_CUT;
import static dev.skein.chaos.month.EventKind.STALL;
import static dev.skein.chaos.month.EventKind.TASK_CRASH;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.stream.Collectors;

/// The sequence of a month's faults and chores: a pure function of a seed. A whole month has every
/// kind of event at least once.
public record MonthPlan(long seed, List<Day> days) {

  /// The length of a whole month.
  public static final int DAYS = 30;

  /// The days that remain after each kind has had one are drawn from these.
  private static final List<EventKind> COMMON =
      List.of(
          TASK_CRASH, DAEMON_CRASH, STALL, SHORT_CUT, NODE_DEATH, DEPLOY, SCALE, DAEMON_RESTART);

  /// These faults do their harm only when tasks are placed, so a deployment always overlaps them.
  private static final Set<EventKind> WITH_DEPLOYMENT = Set.of(DISK_FULL, CONTAINERD_HANG);

  /// A change of the web service overlaps every second one of these faults.
  private static final Set<EventKind> WITH_CHANGE =
      Set.of(STALL, NODE_DEATH, LONG_CUT, PAIR_CUT, PACKET_LOSS, CPU_PRESSURE);

  private static final List<EventKind> CHANGES = List.of(DEPLOY, EDIT, SCALE);

  /// One fault or chore.
  ///
  /// @param choice not negative; decides what the subject leaves open, such as the replica
  public record Event(EventKind kind, Subject subject, int choice) {

    /// One of the candidates, which must be in a stable order.
    public <T> T choose(List<T> candidates) {
      return candidates.get(choice % candidates.size());
    }

    @Override
    public String toString() {
      return kind.label() + "(" + subject.label() + ")";
    }
  }

  /// One event, or a fault and then a chore that is done while the fault lasts.
  ///
  /// @param number from 1
  public record Day(int number, List<Event> events) {

    /// The event that begins the day.
    public Event first() {
      return events.getFirst();
    }

    /// The kinds of its events.
    public List<EventKind> kinds() {
      return events.stream().map(Event::kind).toList();
    }

    @Override
    public String toString() {
      return events.stream().map(Event::toString).collect(Collectors.joining(" + "));
    }
  }

  /// Draws a whole month.
  public static MonthPlan of(long seed) {
    // The algorithm of Random is specified, so a seed means the same on every JDK. Its first
    // numbers are alike for small seeds, so the seed is spread first.
    var random = new Random(seed * 0x9E3779B97F4A7C15L);
    var kinds = new ArrayList<>(List.of(EventKind.values()));
    kinds.add(NODE_DEATH);
    while (kinds.size() < DAYS) {
      kinds.add(draw(COMMON, random));
    }
    Collections.shuffle(kinds, random);
    // A rollback needs an earlier revision.
    if (kinds.indexOf(ROLLBACK) < kinds.indexOf(DEPLOY)) {
      Collections.swap(kinds, kinds.indexOf(ROLLBACK), kinds.indexOf(DEPLOY));
    }
    var days = new ArrayList<Day>();
    for (var kind : kinds) {
      // Every month has the death of the database's node, and at least one death that is drawn.
      var killsOwner = days.size() == kinds.indexOf(NODE_DEATH);
      var subject = killsOwner ? Subject.DATABASE : draw(kind.subjects(), random);
      days.add(new Day(days.size() + 1, events(kind, subject, random)));
    }
    return new MonthPlan(seed, List.copyOf(days));
  }

  private static List<Event> events(EventKind kind, Subject subject, Random random) {
    var first = event(kind, subject, random);
    if (WITH_DEPLOYMENT.contains(kind)) {
      return List.of(first, event(DEPLOY, Subject.WEB, random));
    }
    if (WITH_CHANGE.contains(kind) && random.nextBoolean()) {
      return List.of(first, event(draw(CHANGES, random), Subject.WEB, random));
    }
    return List.of(first);
  }

  private static Event event(EventKind kind, Subject subject, Random random) {
    return new Event(kind, subject, random.nextInt(Integer.MAX_VALUE));
  }

  private static <T> T draw(List<T> from, Random random) {
    return from.get(random.nextInt(from.size()));
  }

  /// The month's first days.
  ///
  /// @throws IllegalArgumentException unless the month has that many, and at least one
  public MonthPlan firstDays(int count) {
    if (count < 1 || count > days.size()) {
      throw new IllegalArgumentException(
          "a month has 1 to %d days, not %d".formatted(days.size(), count));
    }
    return new MonthPlan(seed, days.subList(0, count));
  }
}
