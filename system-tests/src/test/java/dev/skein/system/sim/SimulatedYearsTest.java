package dev.skein.system.sim;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.testing.ReleaseOnly;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class SimulatedYearsTest {
  private static final int RETENTION = 10;

  @Test
  @ReleaseOnly(cheaper = "SimulatedYearsTest#everyCountLevelsOffWithinWeeks")
  void everyCountStaysLevelForTwoYears() {
    assertThat(grown(105, RETENTION)).isEmpty();
  }

  @Test
  @Tag("slow")
  void everyCountLevelsOffWithinWeeks() {
    assertThat(grown(2, RETENTION)).isEmpty();
  }

  @Test
  @ReleaseOnly(cheaper = "SimulatedYearsTest#everyCountLevelsOffWithinWeeks")
  void withoutRetentionTheImagesGrow() {
    assertThat(grown(2, 0)).anyMatch(line -> line.startsWith("image:"));
  }

  /// Describes each count whose peak in the second half of the weeks is clearly above that in the
  /// first half. Ids and indexes get longer, and chance decides where a task runs.
  private static List<String> grown(int weeks, int retention) {
    var years = new SimulatedYears(1, retention);
    var early = new TreeMap<String, Long>();
    var late = new TreeMap<String, Long>();
    for (var week = 0; week < weeks; week++) {
      var peaks = week < weeks / 2 ? early : late;
      years.week().forEach((what, count) -> peaks.merge(what, count, Math::max));
    }
    var grown = new ArrayList<String>();
    late.forEach((what, count) -> {
      long before = early.getOrDefault(what, 0L);
      if (count > before * 11 / 10 + 2) {
        grown.add("%s: %d, and later %d".formatted(what, before, count));
      }
    });
    return grown;
  }
}
