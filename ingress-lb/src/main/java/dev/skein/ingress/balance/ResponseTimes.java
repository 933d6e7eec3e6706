package dev.skein.ingress.balance;

import dev.skein.common.time.Backoff;
import java.time.Duration;
import java.util.concurrent.TimeUnit;

/// How long one replica takes to begin its answers, and whether it is set aside for that. Its
/// [EndpointPool]'s monitor guards it.
///
/// A replica counts as slow only if even the fastest of several answers in a row took far longer
/// than the other replicas' mean. A few expensive requests therefore set no replica aside.
final class ResponseTimes {
  /// Nobody notices a replica that is faster than this.
  private static final long HARMLESS_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

  private static final int FACTOR = 4;
  private static final int RUN = 8;

  /// The run of a replica that was slow before its last pause.
  private static final int RUN_ON_TRIAL = 2;

  private static final int MEAN_WEIGHT = 16;
  private static final Backoff PAUSES = new Backoff(Duration.ofSeconds(2), Duration.ofSeconds(30));

  private long meanNanos;
  private int run;
  private long fastestOfRun = Long.MAX_VALUE;
  private int pauses;
  private long asideUntilNanos;

  /// Counts an answer, and returns whether that ends a run of answers that could be too slow.
  boolean add(long nanos, long nowNanos) {
    meanNanos += meanNanos == 0 ? nanos : (nanos - meanNanos) / MEAN_WEIGHT;
    if (isAside(nowNanos)) {
      return false;
    }
    if (nanos < HARMLESS_NANOS) {
      acquit();
      return false;
    }
    fastestOfRun = Math.min(fastestOfRun, nanos);
    return ++run >= (pauses > 0 ? RUN_ON_TRIAL : RUN);
  }

  /// Judges the run that has ended, by the mean of the other replicas; 0 if that is unknown.
  void judge(long usualNanos, long nowNanos) {
    if (usualNanos == 0 || fastestOfRun < FACTOR * usualNanos) {
      acquit();
      return;
    }
    asideUntilNanos = nowNanos + PAUSES.delay(pauses++).toNanos();
    run = 0;
    fastestOfRun = Long.MAX_VALUE;
  }

  private void acquit() {
    pauses = 0;
    run = 0;
    fastestOfRun = Long.MAX_VALUE;
  }

  boolean isAside(long nowNanos) {
    return pauses > 0 && asideUntilNanos - nowNanos > 0;
  }

  /// 0 before the first answer.
  long meanNanos() {
    return meanNanos;
  }
}
