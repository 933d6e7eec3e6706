package dev.skein.tools.verify;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ScheduleTest {
  private final List<Part> all =
      PartList.parse(
          """
          [parallel=2]
          caches | 3m | | true
          [runs=full parallel=2 needs=caches]
          story | 5m | | true
          [runs=full]
          gate | 10m | | true
          [runs=full parallel=2]
          unit-{a,b,c} | 1m | | true
          [runs=full parallel=idle]
          lint | 10m | | true
          """
              .lines()
              .toList());
  private final Schedule schedule = new Schedule(all.subList(1, all.size()), all, Part::expected);

  private List<String> start(int minutesLeft) {
    return Stream.generate(() -> schedule.start(Duration.ofMinutes(minutesLeft)))
        .takeWhile(Optional::isPresent)
        .map(part -> part.orElseThrow().name())
        .toList();
  }

  @Test
  void onlyIdlePartsRunBesideAPartThatNeedsTheMachine() {
    assertThat(start(60)).containsExactly("caches", "lint");
    schedule.end(all.get(0), true);
    assertThat(start(60)).containsExactly("story");
    schedule.end(all.get(1), false);
    assertThat(start(60)).containsExactly("gate");
    schedule.end(all.get(2), true);
    assertThat(start(60)).containsExactly("unit-a", "unit-b");
  }

  @Test
  void aPartMustFitTogetherWithWhatItNeeds() {
    assertThat(start(7)).containsExactly("unit-a", "unit-b");
  }

  @Test
  void aPartStaysDueIfWhatItNeedsHasFailed() {
    start(60);
    schedule.end(all.get(0), false);
    assertThat(start(60)).containsExactly("gate");
    assertThat(schedule.waiting()).contains(all.get(1));
  }
}
