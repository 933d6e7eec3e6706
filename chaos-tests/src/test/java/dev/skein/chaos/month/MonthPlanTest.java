package dev.skein.chaos.month;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import dev.skein.chaos.month.MonthPlan.Day;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class MonthPlanTest {
  private static final List<MonthPlan> PLANS =
      LongStream.rangeClosed(1, 50).mapToObj(MonthPlan::of).toList();

  private static List<EventKind> kinds(MonthPlan plan) {
    return plan.days().stream().flatMap(day -> day.kinds().stream()).toList();
  }

  @Test
  void aSeedReplaysItsMonthAndOtherSeedsDiffer() {
    assertThat(MonthPlan.of(1)).isEqualTo(PLANS.getFirst());
    assertThat(PLANS.stream().map(MonthPlan::days)).doesNotHaveDuplicates();
  }

  @Test
  void everyMonthHasEveryKindAndADeploymentBeforeItsRollback() {
    for (var plan : PLANS) {
      assertThat(plan.days()).hasSize(MonthPlan.DAYS);
      assertThat(kinds(plan))
          .contains(EventKind.values())
          .containsSubsequence(EventKind.DEPLOY, EventKind.ROLLBACK)
          .containsOnlyOnce(EventKind.ROLLBACK, EventKind.ADD_NODE);
    }
  }

  @Test
  void onlyAChoreOverlapsAndOnlyWithAFault() {
    for (var plan : PLANS) {
      assertThat(plan.days().stream().map(Day::kinds).filter(kinds -> kinds.size() > 1))
          .isNotEmpty()
          .allSatisfy(
              kinds -> assertThat(kinds).map(EventKind::isChore).containsExactly(false, true));
    }
  }

  @Test
  void aShortMonthIsTheBeginningOfTheWholeOne() {
    var plan = MonthPlan.of(7);

    assertThat(plan.firstDays(3).days()).isEqualTo(plan.days().subList(0, 3));
    assertThatIllegalArgumentException()
        .isThrownBy(() -> plan.firstDays(31))
        .withMessage("a month has 1 to 30 days, not 31");
  }
}
