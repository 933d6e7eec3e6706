package dev.skein.metrics;

import java.util.Locale;

/// Receives the values of one scrape, on the scraping thread.
///
/// Nothing is registered: each part reports what exists now, so a series ends with its task, its
/// service or its leadership. Labels are names and values in turn. `docs/reference/metrics.md`
/// lists every metric.
public interface Metrics {
  /// Reports a value that goes up and down, in seconds, bytes or pieces.
  void gauge(String name, String help, double value, String... labels);

  /// Reports a whole number that goes up and down.
  default void gauge(String name, String help, long value, String... labels) {
    gauge(name, help, (double) value, labels);
  }

  /// Reports 1 or 0.
  default void flag(String name, String help, boolean value, String... labels) {
    gauge(name, help, value ? 1 : 0, labels);
  }

  /// Reports a sum that only grows; its name ends in `_total`.
  void counter(String name, String help, double value, String... labels);

  /// Reports a whole number that only grows.
  default void counter(String name, String help, long value, String... labels) {
    counter(name, help, (double) value, labels);
  }

  /// Reports durations; the name ends in `_seconds`.
  void histogram(String name, String help, LatencyHistogram value, String... labels);

  /// An enum constant as a label's value: `TASK_STATE_RUNNING` is `running`.
  static String label(Enum<?> constant) {
    var name = constant.name();
    return name.substring(name.lastIndexOf('_') + 1).toLowerCase(Locale.ROOT);
  }
}
