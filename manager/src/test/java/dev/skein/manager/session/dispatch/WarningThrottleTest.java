package dev.skein.manager.session.dispatch;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.Test;

final class WarningThrottleTest {

  private static final Instant NOW = Instant.parse("2026-01-01T00:00:00Z");

  @Test
  void aNodeGetsALineAMinuteAndTheNextOneCountsThoseBetween() {
    var throttle = new WarningThrottle();

    assertThat(throttle.line("n1", "a", NOW)).isEqualTo("node n1: a");
    assertThat(throttle.line("n1", "b", NOW)).isNull();
    assertThat(throttle.line("n2", "b", NOW)).isEqualTo("node n2: b");
    var later = NOW.plus(WarningThrottle.PAUSE);
    assertThat(throttle.line("n1", "c", later.minus(Duration.ofMillis(1)))).isNull();
    assertThat(throttle.line("n1", "d", later)).startsWith("node n1: d").contains("2 more");
  }
}
