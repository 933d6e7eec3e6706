package dev.skein.ingress.process;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class OutageClockTest {
  private final OutageClock clock = new OutageClock();

  private void pass(int ticks, boolean isServed) {
    for (var i = 0; i < ticks; i++) {
      clock.tick(isServed);
    }
  }

  @Test
  void oneLongOutageEndsAsSoonAsAProxyServes() {
    pass(5, true);
    pass(19, false);
    assertThat(clock.isOverdue()).isFalse();
    pass(1, false);
    assertThat(clock.isOverdue()).isTrue();
    pass(1, true);
    assertThat(clock.keepsFailing()).isFalse();
    pass(1, false);
    pass(1, true);
    assertThat(clock.keepsFailing()).isFalse();
  }

  @Test
  void aProxyThatIsKilledForItsSilenceAgainAndAgainIsReportedWithoutGaps() {
    for (var i = 0; i < 3; i++) {
      pass(10, true);
      pass(12, false);
    }
    for (var tick = 0; tick < 520; tick++) {
      clock.tick(tick % 52 < 40);
      assertThat(clock.keepsFailing()).isTrue();
    }
    pass(60, true);
    assertThat(clock.keepsFailing()).isFalse();
  }

  @Test
  void rareRestartsDoNotAddUp() {
    for (var i = 0; i < 10; i++) {
      pass(12, false);
      assertThat(clock.isOverdue()).isFalse();
      pass(60, true);
    }
  }
}
