package dev.skein.api.page;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class PaceTest {
  @ParameterizedTest
  @ValueSource(ints = {1, 20, 100, 200, 450})
  void underContinuousWritesTheCallsTakeLittleOfTheTime(int callMs) {
    var pace = new Pace();
    var spent = 0;
    for (var now = 0L; now < 600_000; now += 25) {
      if (pace.isDue(now + 1, now)) {
        pace.spent(now, now + callMs);
        now += callMs;
        spent += callMs;
      }
    }
    assertThat(spent).isBetween(1_000, 600_000 / 19);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 200, 3_000})
  void aChangeAfterAQuietTimeIsFollowedAtOnce(int callMs) {
    var pace = new Pace();
    assertThat(pace.isDue(1, 0)).isTrue();
    pace.spent(0, callMs);

    assertThat(pace.isDue(1, callMs + 500)).isFalse();
    assertThat(pace.isPausing(callMs + 500)).isFalse();
    assertThat(pace.isDue(2, callMs + 525)).isTrue();
  }
}
