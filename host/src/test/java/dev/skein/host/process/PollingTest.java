package dev.skein.host.process;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class PollingTest {
  private static final Duration LIMIT = Duration.ofMillis(10);

  private final AtomicInteger checks = new AtomicInteger();

  @Test
  void aSlowCheckUsesUpTheLimitAndOneLastCheckFollows() throws IOException {
    Polling.Condition slow =
        () -> {
          checks.incrementAndGet();
          return Polling.until(LIMIT, () -> false);
        };

    assertThat(Polling.until(LIMIT.dividedBy(2), slow)).isFalse();
    assertThat(checks).hasValue(2);
  }

  @Test
  void theWaitEndsWhenTheConditionHolds() throws IOException {
    assertThat(Polling.until(Duration.ofMinutes(1), () -> checks.incrementAndGet() == 3)).isTrue();
    assertThat(checks).hasValue(3);
  }
}
