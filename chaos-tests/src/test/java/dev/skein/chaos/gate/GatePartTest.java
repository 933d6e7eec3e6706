package dev.skein.chaos.gate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import dev.skein.chaos.gate.GatePlan.Step;
import dev.skein.chaos.sabotage.Defect;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class GatePartTest {

  private static List<GatePart> slices(int count) {
    return IntStream.rangeClosed(1, count).mapToObj(k -> GatePart.parse(k + "/" + count)).toList();
  }

  /// Each part has another seed.
  private static List<Step> steps(GatePart part, boolean brief) {
    return GatePlan.of(Rows.ALL, brief, 100L + part.slice(), part).steps();
  }

  private static List<String> injections(List<Step> steps) {
    return steps.stream()
        .map(it -> it.row().name() + it.options() + it.checked())
        .sorted()
        .toList();
  }

  @Test
  void thePartsTogetherHaveEachInjectionTheCrowdAndEachDefectOnceWhateverTheirSeeds() {
    for (var brief : List.of(false, true)) {
      for (var count : List.of(1, 2, 7, 16)) {
        var parts = new ArrayList<>(slices(count));
        parts.add(GatePart.parse("sabotage"));
        var steps = parts.stream().flatMap(part -> steps(part, brief).stream()).toList();
        assertThat(injections(steps))
            .isEqualTo(injections(GatePlan.of(Rows.ALL, brief, 1).steps()));
        assertThat(parts).filteredOn(part -> part.injects() && part.hasCrowd()).hasSize(1);
        assertThat(parts.stream().flatMap(part -> part.defects(brief).stream()))
            .containsExactlyElementsOf(GatePart.WHOLE.defects(brief));
        assertThat(parts).extracting(part -> part.directory(1)).doesNotHaveDuplicates();
      }
    }
    assertThat(GatePart.WHOLE.hasCrowd()).isTrue();
    assertThat(GatePart.WHOLE.defects(false)).containsExactly(Defect.values());
    assertThat(GatePart.WHOLE.defects(true))
        .containsExactly(Defect.FSYNC_OFF, Defect.DROPPED_COMMIT);
  }

  @Test
  void theSlicesShareTheLongInjectionsEvenly() {
    Predicate<Step> standby = step -> StandbyRows.includes(step.row());
    for (var kind : List.of(standby, standby.negate().and(Step::checked), standby.negate())) {
      var counts =
          slices(16).stream()
              .mapToLong(part -> steps(part, false).stream().filter(kind).count())
              .summaryStatistics();
      assertThat(counts.getMax() - counts.getMin()).isLessThanOrEqualTo(1);
    }
  }

  @Test
  void aSingleSliceHasTheOrderOfTheWholeRun() {
    assertThat(GatePlan.of(Rows.ALL, true, 1, GatePart.parse("1/1")))
        .isEqualTo(GatePlan.of(Rows.ALL, true, 1));
  }

  @Test
  void aPartThatDoesNotExistIsRefused() {
    for (var text : List.of("", "0/4", "5/4", "1/0", "3", "1/99999999999", "controls")) {
      assertThatIllegalArgumentException()
          .isThrownBy(() -> GatePart.parse(text))
          .withMessageContaining("K/N");
    }
  }
}
