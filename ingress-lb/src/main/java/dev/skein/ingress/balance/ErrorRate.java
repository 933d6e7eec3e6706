package dev.skein.ingress.balance;

import java.util.concurrent.TimeUnit;

/// Which of one replica's latest responses were server errors, and whether it is ejected for that.
/// Its [EndpointPool]'s monitor guards it.
///
/// The short window notices a total failure quickly, and the long one a partial failure.
final class ErrorRate {
  private static final int SHORT_WINDOW = 8;
  private static final int LONG_WINDOW = Integer.SIZE;

  /// The errors within the short window that fail a trial.
  private static final int ERRORS_ON_TRIAL = 2;

  /// How many times higher than another replica's rate an outlier's rate is.
  private static final int FACTOR = 4;

  /// The consecutive ejections that show more than a brief failure. They take six seconds or more.
  private static final int EJECTIONS_PERSISTENT = 3;

  /// How long an error counts as recent. Longer than any ejection, so that it spans the trials.
  private static final long RECENT_NANOS = TimeUnit.MINUTES.toNanos(1);

  final Ejection ejection = new Ejection();

  /// A set bit for each error, the latest response in the lowest bit.
  private int history;

  /// The responses in the history.
  private int length;

  private long lastErrorNanos;

  /// Counts a response, unless it is a late one of an ejected replica.
  void add(boolean isError, long nowNanos) {
    if (ejection.isActive(nowNanos)) {
      return;
    }
    if (isError) {
      lastErrorNanos = nowNanos;
    }
    history = (history << 1) | (isError ? 1 : 0);
    length = Math.min(length + 1, LONG_WINDOW);
    if (ejection.isOnTrial() && length >= SHORT_WINDOW && errors(SHORT_WINDOW) < ERRORS_ON_TRIAL) {
      ejection.clear();
    }
  }

  /// Whether the latest error has completed half of a run that would make the rate [high][#isHigh].
  boolean isSuspect() {
    return Integer.numberOfTrailingZeros(~history) == SHORT_WINDOW / 2;
  }

  /// Whether the replica fails often enough to be compared with the others.
  boolean isHigh() {
    return errors(SHORT_WINDOW) >= (ejection.isOnTrial() ? ERRORS_ON_TRIAL : SHORT_WINDOW)
        || 2 * errors(LONG_WINDOW) >= LONG_WINDOW;
  }

  /// Whether the replica keeps failing its trials. Without requests a trial never ends, so the
  /// replica must also have failed recently.
  boolean isPersistent(long nowNanos) {
    return ejection.count() >= EJECTIONS_PERSISTENT && nowNanos - lastErrorNanos < RECENT_NANOS;
  }

  /// Whether the other replica is known to fail far less often.
  boolean isFarAbove(ErrorRate other) {
    return other.length > 0 && rate() >= FACTOR * other.rate();
  }

  /// Ejects the replica. Its trial begins with an empty history.
  void eject(long nowNanos) {
    ejection.begin(nowNanos);
    history = 0;
    length = 0;
  }

  private double rate() {
    return Math.max(rate(SHORT_WINDOW), rate(LONG_WINDOW));
  }

  private double rate(int window) {
    return (double) errors(window) / Math.clamp(length, 1, window);
  }

  private int errors(int window) {
    return Integer.bitCount(history << (Integer.SIZE - window));
  }
}
