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
    assertThat(absence.takeover().standstill()).as("just started").isTrue();
    absence.end("m2");
    assertThat(absence.takeover().standstill()).isFalse();
    absence.begin();
    pass(LeaderlessTimer.LONG);
    assertThat(absence.takeover().standstill()).as("an election").isFalse();
    absence.begin();
    pass(Duration.ofMillis(1));
    assertThat(absence.takeover().standstill()).as("no quorum").isTrue();
    absence.end("m2");
    absence.begin();
    assertThat(absence.takeover().standstill()).isFalse();
  }

  @Test
  void aLeaderThatTakesOverDirectlyAfterAStandstillStillFollowsIt() {
    absence.end("witness");
    absence.begin();
    assertThat(absence.followsStandstill()).isTrue();
    absence.end("m2");
    pass(LeaderlessTimer.LONG);
    absence.begin();
    assertThat(absence.followsStandstill()).isFalse();
  }

  @Test
  void theFormerLeaderIsNamedOnlyAfterAQuickElection() {
    absence.end("m2");
    absence.begin();
    pass(LeaderlessTimer.BRIEF);
    assertThat(absence.takeover().formerLeader()).isEqualTo("m2");
    pass(Duration.ofMillis(1));
    assertThat(absence.takeover().formerLeader()).isEmpty();
  }

  private void pass(Duration time) {
    now = now.plus(time);
  }
}
