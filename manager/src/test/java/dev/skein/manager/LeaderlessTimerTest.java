package dev.skein.manager;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.Test;

final class LeaderlessTimerTest {
  private Instant now = Instant.EPOCH;
  private final LeaderlessTimer absence = new LeaderlessTimer(() -> now);

  @Test
  void onlyTheTimeSinceTheLastLeaderCounts() {
    assertThat(absence.isLong()).as("just started").isTrue();
    absence.end();
    assertThat(absence.isLong()).isFalse();
    absence.begin();
    pass(LeaderlessTimer.LONG);
    assertThat(absence.isLong()).as("an election").isFalse();
    absence.begin();
    pass(Duration.ofMillis(1));
    assertThat(absence.isLong()).as("no quorum").isTrue();
    absence.end();
    absence.begin();
    assertThat(absence.isLong()).isFalse();
  }

  private void pass(Duration time) {
    now = now.plus(time);
  }
}
