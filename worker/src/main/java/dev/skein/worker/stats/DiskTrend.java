package dev.skein.worker.stats;

import dev.skein.host.file.DiskSpace;
import dev.skein.proto.v1.FillingDisk;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Judges one supply of a file system, its bytes or its inodes, from a series of samples.
///
/// The slow trend looks only at the most that was free in each day, which ignores whatever comes
/// and goes within a day. That amount must have shrunk on three days in a row, which one large
/// write does not cause. It must also be lower than on any earlier day of the last week, which a
/// weekly cycle is not.
///
/// The fast trend needs that amount to shrink in four hours in a row, and clearly below what it was
/// at this time a day and a week ago. Not thread-safe.
final class DiskTrend {
  private static final int DAY = 24;
  private static final int TREND_DAYS = 4;
  private static final int KEPT_DAYS = 8;
  private static final int WEEK = 7 * DAY;
  private static final int TREND_HOURS = 4;
  private static final int SLOW_WARN_HOURS = WEEK;
  private static final int FAST_WARN_HOURS = 2 * DAY;

  // A warning ends later than it begins, so that it does not flap.
  private static final int CALM_FACTOR = 2;
  private static final int CALM_PERCENT = DiskSpace.NEARLY_FULL_PERCENT - 2;

  private final TreeMap<Long, Long> mostFreeByHour = new TreeMap<>();
  private boolean nearlyFull;
  private boolean filling;

  /// Takes a sample. Returns the warning, without its path, or null if all is well.
  ///
  /// @param hour by a monotonic clock
  FillingDisk.@Nullable Builder sample(DiskSpace.Supply supply, long hour) {
    mostFreeByHour.merge(hour, supply.free(), Math::max);
    mostFreeByHour.headMap(hour - KEPT_DAYS * DAY).clear();
    var slow = lasts(supply, shrinksPerDay(hour)) * DAY;
    var fast = lasts(supply, shrinksPerHour(hour));
    var factor = filling ? CALM_FACTOR : 1;
    filling = slow < factor * SLOW_WARN_HOURS || fast < factor * FAST_WARN_HOURS;
    nearlyFull = supply.percent() >= (nearlyFull ? CALM_PERCENT : DiskSpace.NEARLY_FULL_PERCENT);
    return filling || nearlyFull || supply.full()
        ? FillingDisk.newBuilder()
            .setUsedPercent((int) supply.percent())
            .setFull(supply.full())
            .setHoursLeft(filling ? (int) Math.max(1, Math.min(slow, fast)) : 0)
        : null;
  }

  private static double lasts(DiskSpace.Supply supply, long rate) {
    return rate > 0 ? (double) supply.free() / rate : Double.POSITIVE_INFINITY;
  }

  private long shrinksPerHour(long hour) {
    var rate =
        IntStream.range(0, TREND_HOURS)
            .mapToLong(ago -> mostFreeIn(hour - ago - 1) - mostFreeIn(hour - ago))
            .min()
            .orElseThrow();
    var isCycle =
        IntStream.of(DAY, WEEK)
            .mapToLong(ago -> mostFreeIn(hour - ago))
            .anyMatch(then -> then >= 0 && then < mostFreeIn(hour) + TREND_HOURS * rate);
    return isCycle && !filling ? 0 : rate;
  }

  /// Returns -1 for an hour without samples.
  private long mostFreeIn(long hour) {
    return mostFreeByHour.getOrDefault(hour, -1L);
  }

  private long shrinksPerDay(long hour) {
    if (mostFreeByHour.firstKey() > hour - TREND_DAYS * DAY) {
      return 0;
    }
    var yesterday = mostFree(hour, 1);
    for (var daysAgo = TREND_DAYS; daysAgo < KEPT_DAYS; daysAgo++) {
      var earlier = mostFree(hour, daysAgo);
      if (earlier >= 0 && earlier <= yesterday) {
        return 0;
      }
    }
    return IntStream.range(1, TREND_DAYS)
        .mapToLong(daysAgo -> mostFree(hour, daysAgo) - mostFree(hour, daysAgo - 1))
        .min()
        .orElseThrow();
  }

  /// Returns -1 for a day without samples.
  private long mostFree(long hour, int daysAgo) {
    var end = hour - (long) daysAgo * DAY;
    return mostFreeByHour.subMap(end - DAY, false, end, true).values().stream()
        .reduce(-1L, Math::max);
  }
}
