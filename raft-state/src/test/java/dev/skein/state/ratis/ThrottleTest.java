package dev.skein.state.ratis;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

final class ThrottleTest {
  private static final long INTERVAL = Throttle.INTERVAL.toNanos();
  // The clock wraps during the tests.
  private long now = Long.MAX_VALUE - 5;
  private final Throttle throttle = new Throttle(now);

  @Test
  void aBurstPassesAndThenOneRunInEachInterval() {
    assertThat(runsWithoutDelay()).isEqualTo(Throttle.BURST);
    now += INTERVAL;
    assertThat(runsWithoutDelay()).isEqualTo(1);
    now += 1_000 * INTERVAL;
    assertThat(runsWithoutDelay()).isEqualTo(Throttle.BURST);
  }

  @Test
  void runsThatDidNotWaitLeaveNoDebt() {
    for (int i = 0; i < 1_000; i++) {
      throttle.ran(now);
    }
    assertThat(throttle.delayNanos(now)).isEqualTo(INTERVAL);
  }

  private int runsWithoutDelay() {
    int runs = 0;
    while (runs < 1_000 && throttle.delayNanos(now) == 0) {
      throttle.ran(now);
      runs++;
    }
    return runs;
  }
}
