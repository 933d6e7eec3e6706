package dev.skein.ingress.process;

/// Adds up the ticks in which no proxy serves. Outages with short breaks count as one, so that a
/// proxy that fails again and again is reported without gaps. Not thread-safe.
final class OutageClock {
  /// An ordinary start takes fewer ticks.
  private static final int OVERDUE_TICKS = 20;

  /// A proxy that serves this long ends a series of outages.
  private static final int RECOVERY_TICKS = 60;

  /// One relapse, such as a hiccup after a slow start, is no series yet.
  private static final int RELAPSES_MIN = 2;

  private int unserved;
  private int servedInARow;
  private int relapses;

  void tick(boolean isServed) {
    if (!isServed) {
      relapses += unserved > 0 && servedInARow > 0 ? 1 : 0;
      unserved++;
      servedInARow = 0;
    } else if (++servedInARow >= RECOVERY_TICKS) {
      reset();
    }
  }

  void reset() {
    unserved = 0;
    servedInARow = 0;
    relapses = 0;
  }

  boolean isCalm() {
    return unserved == 0;
  }

  boolean isOverdue() {
    return unserved >= OVERDUE_TICKS;
  }

  /// Whether a proxy that serves at the moment can't be trusted yet.
  boolean keepsFailing() {
    return relapses >= RELAPSES_MIN && isOverdue();
  }
}
