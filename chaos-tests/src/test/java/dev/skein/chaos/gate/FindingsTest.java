package dev.skein.chaos.gate;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.chaos.check.Verdict;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class FindingsTest {
  private static final Row ROW = Rows.ALL.getFirst();
  private static final Row OTHER = Rows.ALL.getLast();

  private final List<String> said = new ArrayList<>();
  private final Findings findings = new Findings(said::add);

  private void hold() {
    findings.matrix().add(ROW, Duration.ZERO, Duration.ZERO, new Requests(5, List.of()));
  }

  @Test
  void eachInjectionGetsItsOwnVerdictAtOnce() throws Exception {
    assertThat(findings.runRow(ROW, () -> findings.matrix().problem(ROW, "too slow"))).isTrue();
    assertThat(findings.runRow(ROW, this::hold)).isTrue();
    assertThat(findings.runRow(OTHER, () -> findings.matrix().skip(OTHER, "no socat"))).isTrue();
    assertThat(said)
        .containsExactly(
            "verdict: BROKEN " + ROW.name() + ": too slow",
            "verdict: held " + ROW.name(),
            "verdict: skipped " + OTHER.name());
  }

  @Test
  void anExceptionBreaksItsRowAndKeepsTheEarlierRows() throws Exception {
    findings.runRow(ROW, this::hold);
    Findings.Stage failing =
        () -> {
          throw new IOException("m2 does not start");
        };
    assertThat(findings.runRow(OTHER, failing)).isFalse();
    var result = findings.result(1);
    assertThat(result.passed()).isFalse();
    assertThat(result.matrix().text(result.verdicts()))
        .containsPattern(ROW.name() + " +1 +held")
        .containsPattern("BROKEN " + OTHER.name() + ": .*m2 does not start");
  }

  @Test
  void anExceptionAfterTheChecksFailsTheRunAndKeepsTheirVerdicts() throws Exception {
    var held = new Verdict.Held("linearizable", Map.of());
    findings.run(
        "lab",
        () -> {
          hold();
          findings.add(held);
          throw new IllegalStateException("the disk is busy");
        });
    assertThat(findings.result(1).passed()).isFalse();
    assertThat(findings.result(1).verdicts())
        .contains(
            held,
            new Verdict.Undecided("lab", "java.lang.IllegalStateException: the disk is busy"));
  }
}
