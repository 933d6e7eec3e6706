package dev.skein.metrics;

import com.google.protobuf.Timestamp;
import dev.skein.common.time.Times;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.atomic.DoubleAdder;

/// Counts durations in fixed buckets, without a lock, so event loops may use it. Thread-safe.
public final class LatencyHistogram {
  private static final double[] BOUNDS_SECONDS = {
    0.0005,
    0.001,
    0.0025,
    0.005,
    0.01,
    0.025,
    0.05,
    0.1,
    0.25,
    0.5,
    1,
    2.5,
    5,
    15,
    60,
    300,
    Double.POSITIVE_INFINITY
  };

  private final AtomicLongArray counts = new AtomicLongArray(BOUNDS_SECONDS.length);
  private final DoubleAdder sumSeconds = new DoubleAdder();

  /// The durations that another process has counted.
  ///
  /// @param counts as [#counts]
  public static LatencyHistogram of(List<Long> counts, long sumNanos) {
    var latency = new LatencyHistogram();
    for (var i = 0; i < counts.size(); i++) {
      latency.counts.addAndGet(Math.min(i, BOUNDS_SECONDS.length - 1), counts.get(i));
    }
    latency.sumSeconds.add(sumNanos / 1e9);
    return latency;
  }

  /// Adds all that another one has counted, and returns this.
  public LatencyHistogram plus(LatencyHistogram other) {
    for (var i = 0; i < counts.length(); i++) {
      counts.addAndGet(i, other.counts.get(i));
    }
    sumSeconds.add(other.sumSeconds());
    return this;
  }

  /// Counts one duration. A negative one counts as 0: a clock may have been set back.
  public void addNanos(long nanos) {
    var seconds = Math.max(0, nanos) / 1e9;
    var bucket = 0;
    while (seconds > BOUNDS_SECONDS[bucket]) {
      bucket++;
    }
    counts.incrementAndGet(bucket);
    sumSeconds.add(seconds);
  }

  /// Counts the time between two moments.
  public void add(Timestamp from, Timestamp to) {
    addNanos(
        TimeUnit.NANOSECONDS.convert(Duration.between(Times.instant(from), Times.instant(to))));
  }

  /// The longest duration of each bucket.
  public static double[] boundsSeconds() {
    return BOUNDS_SECONDS.clone();
  }

  /// The number of durations in each bucket; not cumulative.
  public long[] counts() {
    var copy = new long[counts.length()];
    Arrays.setAll(copy, counts::get);
    return copy;
  }

  /// The sum of all durations.
  public double sumSeconds() {
    return sumSeconds.sum();
  }
}
