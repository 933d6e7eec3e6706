package dev.skein.api.dashboard;

/// Decides when the watches follow a change of the replica: at once after a quiet time, and under
/// continuous writes so seldom that their calls take a twentieth of the time. All times are
/// milliseconds of a steady clock. Not thread-safe.
final class WatchThrottle {
  private static final long GAP_MAX_MS = 10_000;
  private static final long GAP_MIN_MS = 200;
  private static final long QUIET_MS = 500;

  /// The milliseconds of pause that each millisecond of calls costs.
  private static final long PRICE = 20;

  /// The pause that can be saved up, so that the few commits of one change cause no pause.
  private static final long CREDIT_MS = 3_000;

  private static final long NEVER = Long.MIN_VALUE / 2;

  private long index;
  private long followedIndex;
  private long changedAt = NEVER;
  private long followedAt = NEVER;
  private long spentUntil = NEVER;
  private long paidAt = NEVER;

  /// Whether to repeat the calls now. Call this many times a second.
  boolean isDue(long replicaIndex, long now) {
    if (now - changedAt >= QUIET_MS) {
      paidAt = NEVER;
    }
    if (replicaIndex != index) {
      index = replicaIndex;
      changedAt = now;
    }
    if (index == followedIndex || now < Math.max(followedAt + GAP_MIN_MS, paidAt)) {
      return false;
    }
    followedIndex = index;
    followedAt = now;
    return true;
  }

  /// Whether calls that can wait should wait for the next round.
  boolean isPausing(long now) {
    return now < paidAt;
  }

  /// Records a call that has just ended. Calls that overlap count once.
  void spent(long from, long now) {
    var cost = PRICE * (now - Math.max(from, spentUntil));
    spentUntil = now;
    paidAt = Math.min(Math.max(paidAt, now - CREDIT_MS) + cost, now + GAP_MAX_MS);
  }
}
