package dev.skein.ingress.balance;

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

  private final Ejection ejection = new Ejection();
  private long meanNanos;
  private int run;
  private long fastestOfRun = Long.MAX_VALUE;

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
    return ++run >= (ejection.isOnTrial() ? RUN_ON_TRIAL : RUN);
  }

  /// Judges the run that has ended, by the mean of the other replicas; 0 if that is unknown.
  void judge(long usualNanos, long nowNanos) {
    if (usualNanos == 0 || fastestOfRun < FACTOR * usualNanos) {
      acquit();
      return;
    }
    ejection.begin(nowNanos);
    run = 0;
    fastestOfRun = Long.MAX_VALUE;
  }

  private void acquit() {
    ejection.clear();
    run = 0;
    fastestOfRun = Long.MAX_VALUE;
  }

  boolean isAside(long nowNanos) {
    return ejection.isActive(nowNanos);
  }

  /// 0 before the first answer.
  long meanNanos() {
    return meanNanos;
  }
}
