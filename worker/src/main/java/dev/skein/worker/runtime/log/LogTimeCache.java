package dev.skein.worker.runtime.log;

import java.time.Instant;
import java.util.Arrays;

/// A reader's copy of an [LogTimeIndex], with little more than [LogTimeIndex#MAX_PAIRS] pairs.
final class LogTimeCache {

  private long[] values;
  private int length;

  /// @param values offsets and nanoseconds since 1970 in turns
  LogTimeCache(long... values) {
    this.values = values;
    length = values.length;
  }

  int pairs() {
    return length / 2;
  }

  /// Keeps the first `from` pairs and appends `fresh`.
  void append(int from, LogTimeCache fresh) {
    var needed = from * 2 + fresh.length;
    if (needed > values.length) {
      values = Arrays.copyOf(values, Math.max(needed, values.length * 2));
    }
    System.arraycopy(fresh.values, 0, values, from * 2, fresh.length);
    length = needed;
  }

  /// The time when the log had grown to `offset`, which must not lie beyond the last pair.
  Instant at(long offset) {
    var low = 0;
    var high = pairs() - 1;
    while (low < high) {
      var middle = (low + high) >>> 1;
      if (values[middle * 2] >= offset) {
        high = middle;
      } else {
        low = middle + 1;
      }
    }
    return Instant.EPOCH.plusNanos(values[low * 2 + 1]);
  }
}
