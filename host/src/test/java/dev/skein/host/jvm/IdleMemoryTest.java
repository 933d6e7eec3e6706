package dev.skein.host.jvm;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class IdleMemoryTest {
  private final IdleMemory memory = new IdleMemory();
  private Duration used = Duration.ZERO;
  private long oldBytes = 80;

  private boolean shrinksAfter(int busyMillis, long bytes) {
    used = used.plusMillis(busyMillis);
    return memory.isDue(used, bytes, oldBytes);
  }

  @Test
  void theDaemonShrinksOnceAfterEachBurst() {
    assertThat(shrinksAfter(3000, 200)).isFalse();
    assertThat(shrinksAfter(20, 200)).isTrue();
    assertThat(shrinksAfter(200, 100)).isFalse();
    assertThat(shrinksAfter(20, 104)).isFalse();
    assertThat(shrinksAfter(3000, 180)).isFalse();
    assertThat(shrinksAfter(20, 180)).isTrue();
  }

  @Test
  void aBurstRightAfterShrinkingDoesNotBecomeTheNormalSize() {
    assertThat(shrinksAfter(20, 200)).isTrue();
    assertThat(shrinksAfter(3000, 300)).isFalse();
    assertThat(shrinksAfter(20, 300)).isTrue();
  }

  @Test
  void theDaemonShrinksAgainWhenTheCollectorHasRemovedOldGarbage() {
    assertThat(shrinksAfter(20, 200)).isTrue();
    assertThat(shrinksAfter(20, 100)).isFalse();
    oldBytes = 40;
    assertThat(shrinksAfter(3000, 100)).isFalse();
    assertThat(shrinksAfter(20, 100)).isTrue();
    assertThat(shrinksAfter(20, 50)).isFalse();
    assertThat(shrinksAfter(20, 50)).isFalse();
  }
}
