package dev.skein.system.sim;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.chaos.month.Check;
import dev.skein.chaos.month.Finding;
import dev.skein.chaos.month.KnownFailures;
import dev.skein.chaos.month.MonthPlan;
import dev.skein.testing.ReleaseOnly;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class SimulatedMonthTest {
  private final SimulateMonths real = SimulateMonths.ofCheckout();

  /// One month has every kind of event. `./system-tests/simulate --months` runs more.
  @Test
  void aWholeMonthBreaksNoInvariantAndFailsOnlyKnownChecks() {
    var printed = new ByteArrayOutputStream();

    var exitCode = real.run(1, 1, new PrintStream(printed, true, UTF_8));

    assertThat(exitCode).as(printed.toString(UTF_8)).isZero();
  }

  @Test
  void aSeedReplaysEveryCommitExactly() {
    assertThat(trace()).hasSizeGreaterThan(50).isEqualTo(trace());
  }

  private List<String> trace() {
    var lines = new ArrayList<String>();
    var _ = real.live(MonthPlan.of(2).firstDays(1), month -> month.trace(lines::add));
    return lines;
  }

  @ParameterizedTest
  @EnumSource
  @ReleaseOnly(cheaper = "SimulatedMonthTest#aMissThatIsNotKnownFailsTheMonthAndNamesItsSeed")
  void aCostlyBugFailsItsChecks(MonthMutation bug) {
    var mutated = new SimulateMonths(real.budgets(), real.known(), bug::planners);

    // What a failover loses depends on its moment, so a bug gets several seeds.
    var noticing =
        LongStream.range(0, 20)
            .filter(
                seed -> checks(mutated.live(bug.plan(seed), _ -> {})).containsAll(bug.failing()))
            .findFirst();

    assertThat(noticing).as("a seed that fails " + bug.failing()).isPresent();
  }

  @Test
  void everyCheckHasABugThatFailsIt() {
    assertThat(Arrays.stream(MonthMutation.values()).flatMap(bug -> bug.failing().stream()))
        .containsExactlyInAnyOrderElementsOf(SimulatedMonth.CHECKS);
  }

  @Test
  void aMissThatIsNotKnownFailsTheMonthAndNamesItsSeed() {
    var bug = MonthMutation.RESTARTS_ARE_LATE;
    var strict = new SimulateMonths(real.budgets(), KnownFailures.NONE, bug::planners);
    var plan = bug.plan(7).firstDays(1);

    var result = strict.live(plan, _ -> {});

    assertThat(result.text())
        .contains("day 1, task-crash: chore: ", "./system-tests/simulate --trace-month 7");
    assertThat(strict.table(List.of(result)))
        .anyMatch(row -> row.matches("task-crash +chore +1 +1 +no"));
    assertThat(real.live(plan, _ -> {}).failures()).isEmpty();
  }

  private static List<Check> checks(SimulateMonths.Result result) {
    return result.findings().stream().map(Finding::check).toList();
  }
}
