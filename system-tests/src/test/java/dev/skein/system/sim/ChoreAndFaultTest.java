package dev.skein.system.sim;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.system.sim.ChoreAndFault.Chore;
import dev.skein.system.sim.ChoreAndFault.Fault;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/// Walks every pair of a chore and a fault. `SEED` chooses other moments for the faults, and
/// `TRACE='CHORE FAULT during'` prints one pair's events.
class ChoreAndFaultTest {
  private static final long SEED = Long.parseLong(System.getenv().getOrDefault("SEED", "0"));

  @ParameterizedTest
  @EnumSource
  void aDatabaseOutlastsEachFaultDuringAndAfterTheChore(Chore chore) {
    var failures = new ArrayList<String>();
    for (var fault : Fault.values()) {
      for (var moment : List.of("during", "after")) {
        var pair = "%s %s %s".formatted(chore, fault, moment);
        var traced = System.getenv().getOrDefault("TRACE", pair);
        if (!traced.equals(pair)) {
          continue;
        }
        var run = new ChoreAndFault(SEED + Math.abs((long) pair.hashCode()));
        if (System.getenv().containsKey("TRACE")) {
          run.trace(IO::println);
        }
        try {
          run.run(chore, fault, moment.equals("during"));
        } catch (Violation broken) {
          failures.add(pair + ": " + broken.getMessage());
        }
      }
    }
    assertThat(failures).isEmpty();
  }
}
