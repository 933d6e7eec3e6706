package dev.skein.chaos.month;

import java.util.Optional;

/// A check that has failed.
///
/// @param day the day's number; 0 for a check of the whole month
/// @param kind of the event that began the day; empty for a check of the whole month
public record Finding(int day, Optional<EventKind> kind, Check check, String text) {

  static Finding of(DayRecord day, Check check, String text) {
    return new Finding(day.plan().number(), Optional.of(day.plan().first().kind()), check, text);
  }

  static Finding ofMonth(Check check, String text) {
    return new Finding(0, Optional.empty(), check, text);
  }

  @Override
  public String toString() {
    var when = kind.map(it -> "day %d, %s".formatted(day, it.label())).orElse("month");
    return "%s: %s: %s".formatted(when, check.label(), text);
  }
}
