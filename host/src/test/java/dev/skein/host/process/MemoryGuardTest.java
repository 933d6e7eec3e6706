package dev.skein.host.process;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// The guard's decisions. `dist/machine/test small` runs it on a machine whose memory runs out.
final class MemoryGuardTest {
  private static final ProcessId GREEDY = new ProcessId(11, 500);
  private static final ProcessId MODEST = new ProcessId(12, 500);

  private final Map<String, List<String>> proc =
      new HashMap<>(
          Map.of(
              "self/oom_score",
              List.of("1500"),
              "10/oom_score",
              List.of("420"),
              "11/oom_score",
              List.of("1030"),
              "12/oom_score",
              List.of("680")));
  private long cacheMebibytes = 40;
  private long stalledMicros = 90_000_000;
  private final MemoryGuard guard =
      new MemoryGuard(name -> new KernelText(String.join("\n", table(name))));

  private List<String> table(String name) {
    return name.equals("pressure/memory")
        ? List.of(
            "some avg10=1.00 avg60=0.20 avg300=0.04 total=" + stalledMicros,
            "full avg10=0.00 avg60=0.00 avg300=0.00 total=7")
        : proc.getOrDefault(name, List.of());
  }

  private boolean thrashes(long stalledMillis, long availableMebibytes, long swapMebibytes) {
    stalledMicros += stalledMillis * 1000;
    proc.put(
        "meminfo",
        List.of(
            "MemTotal:         990000 kB",
            "MemAvailable:   %8d kB".formatted(availableMebibytes << 10),
            "Active(file):   %8d kB".formatted(cacheMebibytes << 9),
            "Inactive(file): %8d kB".formatted(cacheMebibytes << 9),
            "SwapFree:       %8d kB".formatted(swapMebibytes << 10)));
    return guard.isThrashing();
  }

  @Test
  void aMachineThrashesWhenItsMemoryIsUsedUpAndProgramsWaitForIt() {
    assertThat(thrashes(500, 63, 0)).isTrue();
    assertThat(thrashes(2000, 10, 1)).isTrue();
  }

  @Test
  void aFullMachineThatRunsWellDoesNotThrash() {
    assertThat(thrashes(0, 1, 0)).isFalse();
    assertThat(thrashes(499, 1, 0)).isFalse();
    assertThat(thrashes(499, 1, 0)).isFalse();
  }

  @Test
  void aStallWithMemoryOrSwapLeftIsNoThrashing() {
    assertThat(thrashes(2000, 64, 0)).isFalse();
    assertThat(thrashes(2000, 1, 500)).isFalse();
    cacheMebibytes = 64;
    assertThat(thrashes(2000, 23, 0)).isFalse();
  }

  @Test
  void theKernelsScoreChoosesTheProcess() {
    assertThat(guard.highestScore("self", "10", "11", "12", "13")).isEqualTo(GREEDY.pid());
  }

  @Test
  void aShortStallKillsNothing() {
    assertThat(guard.look(GREEDY)).isNull();
    assertThat(guard.look(null)).isNull();
    assertThat(guard.look(GREEDY)).isNull();
    assertThat(guard.look(GREEDY)).isEqualTo(GREEDY);
  }

  @Test
  void theNextProcessIsSparedWhileOneThatTheKernelKilledFreesItsMemory() {
    assertThat(guard.look(GREEDY)).isNull();
    assertThat(guard.look(MODEST)).isNull();
    assertThat(guard.look(null)).isNull();
  }
}
