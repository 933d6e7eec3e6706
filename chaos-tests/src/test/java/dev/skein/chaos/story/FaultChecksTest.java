package dev.skein.chaos.story;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.chaos.fault.Fault;
import dev.skein.chaos.fault.FaultCatalogue;
import dev.skein.chaos.gate.Rows;
import java.lang.reflect.Method;
import org.junit.jupiter.api.Test;

class FaultChecksTest {

  @Test
  void everyFaultIsWatchedFromOutside() {
    assertThat(FaultChecks.checkedFaults())
        .hasSameElementsAs(FaultCatalogue.all().stream().map(Fault::name).toList());
  }

  @Test
  void theNamedStepsExist() throws ClassNotFoundException {
    for (var step : FaultChecks.IN_STORIES.values()) {
      var words = step.split("#", 2);
      var story = Class.forName(getClass().getPackageName() + "." + words[0]);
      assertThat(story.getDeclaredMethods()).extracting(Method::getName).contains(words[1]);
    }
  }

  @Test
  void theNamedRowsInjectTheirFaults() {
    FaultChecks.IN_GATE.forEach((fault, name) ->
        assertThat(Rows.ALL)
            .as(name)
            .anyMatch(row -> row.name().equals(name) && row.fault().equals(fault)));
  }
}
