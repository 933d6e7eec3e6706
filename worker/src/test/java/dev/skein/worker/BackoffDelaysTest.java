package dev.skein.worker;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Backoff;
import java.time.Duration;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class BackoffDelaysTest {
  private final Backoff backoff = Backoff.ofMillis(100, 500);

  @Test
  void delaysDoubleUpToTheLimit() {
    assertThat(IntStream.of(-1, 0, 1, 2, 3, 64, Integer.MAX_VALUE).mapToObj(backoff::delay))
        .map(Duration::toMillis)
        .containsExactly(100L, 100L, 200L, 400L, 500L, 500L, 500L);
  }

  @Test
  void eachDelayFollowsFromTheLast() {
    assertThat(Stream.iterate(Duration.ZERO, backoff::next).limit(6))
        .map(Duration::toMillis)
        .containsExactly(0L, 100L, 200L, 400L, 500L, 500L);
  }

  @Test
  void theLimitAppliesToTheFirstDelay() {
    assertThat(Backoff.ofMillis(100, 30).delay(0)).hasMillis(30);
  }
}
