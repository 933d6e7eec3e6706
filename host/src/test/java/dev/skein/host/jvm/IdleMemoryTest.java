package dev.skein.host.jvm;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class IdleMemoryTest {
  private final IdleMemory memory = new IdleMemory();
  private Duration used = Duration.ZERO;

  private boolean shrinksAfter(int busyMillis, long pages) {
    used = used.plusMillis(busyMillis);
    return memory.isDue(used, pages);
  }

  @Test
  void theDaemonShrinksOnceAfterEachBurst() {
    assertThat(shrinksAfter(3000, 200)).isFalse();
    assertThat(shrinksAfter(20, 200)).isTrue();
    assertThat(shrinksAfter(200, 100)).isFalse();
    assertThat(shrinksAfter(20, 105)).isFalse();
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
  void onlyPagesThatEqualTheProgramsFilesAreReleased() {
    var smaps =
        mapping("1000-2000 rw-p", "/opt/daemon-1.aot", 0, 0)
            + mapping("2000-3000 r--p", "/opt/daemon-1.aot", 0, 0)
            + mapping("3000-4000 r--p", "/opt/libjvm.so", 40, 0)
            + mapping("4000-5000 r--p", "/opt/libjvm.so", 0, 40)
            + mapping("5000-6000 r--p", "/opt/other", 0, 0);

    assertThat(IdleMemory.unchanged(smaps.lines()))
        .containsExactly(new IdleMemory.Range(0x2000, 0x3000));
  }

  private static String mapping(String range, String file, int changed, int swapped) {
    return "%s 0 fe:00 7  %s\nAnonymous:  %d kB\nSwap:  %d kB\nVmFlags: rd\n"
        .formatted(range, file, changed, swapped);
  }
}
