package dev.skein.worker.stats;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.host.file.DiskSpace;
import dev.skein.proto.v1.FillingDisk;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.IntToDoubleFunction;
import org.junit.jupiter.api.Test;

class DiskTrendTest {
  private static final long SIZE = 100L << 30;

  /// The warnings by hour, for a disk whose usage in percent follows a curve.
  private static NavigableMap<Integer, FillingDisk> warnings(
      int days, IntToDoubleFunction percent) {
    var trend = new DiskTrend();
    var warnings = new TreeMap<Integer, FillingDisk>();
    for (var hour = 0; hour < days * 24; hour++) {
      var used = (long) (SIZE * percent.applyAsDouble(hour) / 100);
      var warning = trend.sample(new DiskSpace.Supply(used, SIZE - used, used == SIZE), hour);
      if (warning != null) {
        warnings.put(hour, warning.build());
      }
    }
    return warnings;
  }

  @Test
  void steadyGrowthIsToldAWeekAheadAndWithoutGaps() {
    var told = warnings(19, hour -> hour * 5.0 / 24);

    assertThat(told.firstKey()).isBetween(13 * 24, 13 * 24 + 1);
    assertThat(told).hasSize(19 * 24 - told.firstKey());
    assertThat(told.get(16 * 24).getHoursLeft()).isBetween(95, 96);
  }

  @Test
  void growthUnderADailySawtoothIsTold() {
    assertThat(warnings(8, hour -> 20 + hour * 6.0 / 24 + hour % 24 * 0.5)).containsKey(8 * 24 - 1);
  }

  @Test
  void fastGrowthIsToldAfterFourHoursAlsoByANewDaemon() {
    var told = warnings(1, hour -> 20 + hour * 2.0);
    assertThat(told.firstKey()).isEqualTo(4);
    assertThat(told).hasSize(20);
    assertThat(told.get(4).getHoursLeft()).isBetween(35, 36);

    var besideBackups = warnings(5, hour -> hour % 24 < 3 ? 85 : 40 + Math.max(0, hour - 100) * 2);
    assertThat(besideBackups.firstKey()).isEqualTo(104);
  }

  @Test
  void fastGrowthThatStopsOrLeavesMoreThanTwoDaysIsNotTold() {
    assertThat(warnings(20, hour -> Math.clamp(20 + (hour - 100) * 5L, 20, 85)).lastKey())
        .isEqualTo(113);
    assertThat(warnings(1, hour -> 10 + hour)).isEmpty();
  }

  @Test
  void aDailySawtoothIsKnownAfterItsFirstCycle() {
    assertThat(warnings(20, hour -> 30 + hour % 24 * 2.4).tailMap(24)).isEmpty();
  }

  @Test
  void oneLargeWriteAndANightlyBackupAreNotTold() {
    assertThat(warnings(20, hour -> hour < 100 ? 20 : 85)).isEmpty();
    assertThat(warnings(20, hour -> Math.clamp(20 + (hour - 100) * 25L, 20, 85))).isEmpty();
    assertThat(warnings(20, hour -> hour % 24 < 3 ? 85 : 40)).isEmpty();
  }

  @Test
  void aWeeklySawtoothIsKnownAfterItsFirstCycle() {
    assertThat(warnings(40, hour -> 30 + hour % 168 / 3.0).tailMap(168)).isEmpty();
  }

  @Test
  void makingRoomEndsTheWarningAtOnce() {
    assertThat(warnings(20, hour -> hour < 360 ? hour * 5.0 / 24 : 30).lastKey()).isEqualTo(359);
  }

  @Test
  void aNearlyFullDiskIsToldAtOnceAndDoesNotFlap() {
    double[] percent = {89, 90.5, 89, 100, 88.5, 87, 89};
    var told = warnings(1, hour -> percent[Math.min(hour, percent.length - 1)]);

    assertThat(told).containsOnlyKeys(1, 2, 3, 4);
    assertThat(told.get(3).getFull()).isTrue();
    assertThat(told.get(2).getFull()).isFalse();
  }
}
