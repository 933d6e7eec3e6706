package dev.skein.api.dashboard;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class WatchThrottleTest {
  @ParameterizedTest
  @ValueSource(ints = {1, 20, 100, 200, 450})
  void underContinuousWritesTheCallsTakeLittleOfTheTime(int callMs) {
    var throttle = new WatchThrottle();
    var spent = 0;
    for (var now = 0L; now < 600_000; now += 25) {
      if (throttle.isDue(now + 1, now)) {
        throttle.spent(now, now + callMs);
        now += callMs;
        spent += callMs;
      }
    }
    assertThat(spent).isBetween(1_000, 600_000 / 19);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 200, 3_000})
  void aChangeAfterAQuietTimeIsFollowedAtOnce(int callMs) {
    var throttle = new WatchThrottle();
    assertThat(throttle.isDue(1, 0)).isTrue();
    throttle.spent(0, callMs);

    assertThat(throttle.isDue(1, callMs + 500)).isFalse();
    assertThat(throttle.isPausing(callMs + 500)).isFalse();
    assertThat(throttle.isDue(2, callMs + 525)).isTrue();
  }
}
