package dev.skein.host.process;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.foreign.Arena;
import org.junit.jupiter.api.Test;

class MemoryUseTest {
  @Test
  void everyMeasureIncludesMemoryThatTheProcessHasWritten() {
    var written = 256L << 20;
    try (var arena = Arena.ofConfined()) {
      arena.allocate(written).fill((byte) 1);
      assertThat(MemoryUse.SELF.anonymousBytes()).isGreaterThan(written);
      assertThat(MemoryUse.SELF.proportionalBytes()).isGreaterThan(written);
      assertThat(MemoryUse.SELF.residentBytes()).isGreaterThan(written);
    }
  }

  @Test
  void aProcessThatHasEndedUsesNothing() throws Exception {
    var process = new ProcessBuilder("true").start();
    process.waitFor();
    assertThat(new MemoryUse(process.pid()).proportionalBytes()).isZero();
  }
}
