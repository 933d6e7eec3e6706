package dev.skein.chaos.gate;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.chaos.fault.FaultCatalogue;
import dev.skein.chaos.gate.GatePlan.Step;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class GatePlanTest {

  @Test
  void aSeedGivesTheSamePlanAndAnotherSeedAnother() {
    assertThat(GatePlan.of(Rows.ALL, false, 1)).isEqualTo(GatePlan.of(Rows.ALL, false, 1));
    assertThat(GatePlan.of(Rows.ALL, false, 1)).isNotEqualTo(GatePlan.of(Rows.ALL, false, 2));
  }

  @Test
  void aFullRunHasEachRowAsOftenAsItSaysAndAHundredFaultsAtLeast() {
    var steps = GatePlan.of(Rows.ALL, false, 3).steps();
    assertThat(steps).hasSizeGreaterThanOrEqualTo(100);
    for (var row : Rows.ALL) {
      assertThat(steps).filteredOn(step -> step.row().equals(row)).hasSize(row.count() + 1);
      assertThat(steps).filteredOn(step -> step.row().equals(row) && step.checked()).hasSize(1);
    }
  }

  @Test
  void everyStepCanBeCarriedOut() {
    for (var step : GatePlan.of(Rows.ALL, false, 4).steps()) {
      var fault = step.row().findFault();
      assertThat(fault).as(step.row().name()).isPresent();
      assertThat(FaultCatalogue.options(fault.orElseThrow(), step.options())).isNotNull();
      assertThat(step.hold()).isBetween(step.row().holdMin(), step.row().holdMax());
    }
  }

  @Test
  void aRunWithOneOfEachKindHasEveryFaultAndTheSeedsTogetherHaveEveryRow() {
    var faults = Rows.ALL.stream().map(Row::fault).toList();
    var names = new HashSet<String>();
    for (var seed = 1; seed <= 500; seed++) {
      var rows = GatePlan.oneOfEachKind(Rows.ALL, seed);
      assertThat(rows).isEqualTo(GatePlan.oneOfEachKind(Rows.ALL, seed));
      var steps = GatePlan.of(rows, true, seed).steps();
      assertThat(steps).hasSameSizeAs(rows).hasSizeLessThan(65);
      assertThat(steps).map(step -> step.row().fault()).hasSameElementsAs(faults);
      assertThat(steps).filteredOn(step -> step.row().count() == 0).allMatch(Step::checked);
      steps.forEach(step -> names.add(step.row().name()));
    }
    assertThat(names).hasSameSizeAs(Rows.ALL);
  }

  @Test
  void aShortRunIsAPartOfAFullOne() {
    assertThat(GatePlan.of(Rows.ALL, true, 5).steps()).hasSizeBetween(15, 40);
    assertThat(Rows.ALL)
        .allSatisfy(row -> assertThat(row.shortCount()).isLessThan(Math.max(1, row.count())));
  }

  @Test
  void aShortRunChecksTheProblemsOfThreeRows() {
    assertThat(GatePlan.of(Rows.ALL, true, 5).steps())
        .filteredOn(Step::checked)
        .extracting(step -> step.row().name())
        .containsExactlyInAnyOrder("kill the leader", "crash a worker", "a worker's tasks hang");
  }

  @Test
  void aLongerHoldAddsToTheBudgetOnlyWhereEachCallIsSlow() {
    assertThat(Rows.ALL)
        .filteredOn(row -> row.budgets(Duration.ofMinutes(2)) > 1)
        .extracting(Row::name)
        .containsExactly("a worker is far away", "HTTPS: every new proxy is killed");
  }

  @Test
  void theRowsOfTheFrontDoorComeLast() {
    assertThat(GatePlan.of(Rows.ALL, true, 5).steps())
        .extracting(step -> step.row().https())
        .contains(true, false)
        .isSorted();
  }

  @Test
  void theVariantsOfARowTakeTurns() {
    var clock = Rows.ALL.stream().filter(row -> row.fault().equals("clock.offset")).toList();
    assertThat(GatePlan.of(clock, false, 6).steps())
        .filteredOn(step -> !step.checked())
        .extracting(Step::options)
        .containsExactlyInAnyOrderElementsOf(clock.getFirst().variants());
  }

  @Test
  void theTimeIsLookedAtBeforeEveryStep() {
    var left = new AtomicInteger(3);
    var steps = new ArrayList<Step>();
    GatePlan.stepsWhile(Rows.ALL, true, 7, () -> left.getAndDecrement() > 0)
        .forEachRemaining(steps::add);
    assertThat(steps).isEqualTo(GatePlan.of(Rows.ALL, true, 7).steps().subList(0, 3));
  }

  @Test
  void aLongRunGoesOnWithTheNextSeedsPlan() {
    var first = GatePlan.of(Rows.ALL, true, 7).steps();
    var steps = GatePlan.stepsWhile(Rows.ALL, true, 7, () -> true);
    for (var step : first) {
      assertThat(steps.next()).isEqualTo(step);
    }
    assertThat(steps.next()).isEqualTo(GatePlan.of(Rows.ALL, true, 8).steps().getFirst());
  }

  @Test
  void faultsOfManagersMayCostNoCall() {
    assertThat(Rows.ALL)
        .allSatisfy(row -> {
          // A row for standbys also cuts off the owner.
          if (row.target() != Row.Target.WORKER && !StandbyRows.includes(row)) {
            assertThat(row.lostMax()).as(row.name()).isZero();
          }
        });
  }
}
