package dev.skein.metrics;

import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.LongAdder;

/// Counts by one label whose values are fixed, so that every series begins at 0. Thread-safe.
public final class LabeledCounter {
  private final String label;
  private final Map<String, LongAdder> counts = new HashMap<>();

  public LabeledCounter(String label, String... values) {
    this.label = label;
    for (var value : values) {
      counts.put(value, new LongAdder());
    }
  }

  /// Counts one event.
  ///
  /// @param value one of the constructor's
  public void add(String value) {
    Objects.requireNonNull(counts.get(value), value).increment();
  }

  /// Reports a counter for each value.
  public void report(Metrics metrics, String name, String help) {
    counts.forEach(
        (value, count) -> metrics.counter(name, help, count.doubleValue(), label, value));
  }
}
