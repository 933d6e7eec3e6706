package dev.skein.chaos.drill;

import static dev.skein.chaos.drill.DrillFault.CRASH;
import static dev.skein.chaos.drill.DrillFault.STALL;
import static dev.skein.chaos.drill.DrillFault.TASK_KILL;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.chaos.experiment.CostTable;
import dev.skein.chaos.experiment.ExperimentRecord;
import dev.skein.chaos.experiment.ExperimentRecord.Outcome;
import dev.skein.chaos.experiment.FaultCost;
import dev.skein.chaos.experiment.FaultCost.Verdict;
import dev.skein.chaos.experiment.JUnitReport;
import dev.skein.chaos.experiment.ReportPage;
import dev.skein.chaos.experiment.TargetSelector;
import dev.skein.chaos.probe.Outage;
import java.io.StringReader;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import javax.xml.parsers.DocumentBuilderFactory;
import org.junit.jupiter.api.Test;
import org.w3c.dom.Element;
import org.xml.sax.InputSource;

final class RowJudgeTest {

  private static final RowJudge ANY = new RowJudge(Optional.empty(), Set.of("db"));
  private static final RowJudge TEN = new RowJudge(Optional.of(Duration.ofSeconds(10)), Set.of());

  private static final List<WeakPoint> WEAK =
      List.of(
          new WeakPoint("one-replica", "web", "", List.of("replicas: 2"), ""),
          new WeakPoint("no-standby", "db", "", List.of("standby: {}"), "A failover loses writes."),
          new WeakPoint("restart-delay", "db", "", List.of("delay: 1s"), ""),
          new WeakPoint("no-health-check", "db", "", List.of("healthcheck: {}"), ""),
          new WeakPoint("no-backup", "db", "", List.of("backup: {}"), ""),
          new WeakPoint("no-alerts", "", "", List.of(), "Add a channel."));

  /// A fault of 20 seconds, with 200 visitors.
  private static final class Seen {
    private final DrillFault fault;
    private final String service;
    int silentSeconds;
    int failed;
    long lost = -1;
    boolean stranded;
    String unrecovered = "";

    Seen(DrillFault fault, String service, int silentSeconds) {
      this.fault = fault;
      this.service = service;
      this.silentSeconds = silentSeconds;
    }

    FaultCost by(RowJudge judge) {
      var gaps = List.of(new Outage.Gap(0, Duration.ofSeconds(silentSeconds).toNanos()));
      return judge.judge(
          new Measurement(
              new DrillPlan.Step(1, fault, new TargetSelector("service:" + service), ""),
              "w1",
              List.of(DrillPlanTest.task(service, 1, "w1")),
              Duration.ofSeconds(20),
              List.of(new Outage("shop", gaps, 200, failed, "status 503")),
              lost,
              stranded,
              unrecovered,
              "",
              List.of(),
              List.of(),
              WEAK));
    }
  }

  @Test
  void aBadRowGetsOnlyTheLinesThatWouldMendItsFault() {
    assertThat(new Seen(TASK_KILL, "web", 0).by(ANY).compose()).isEmpty();
    assertThat(new Seen(TASK_KILL, "web", 6).by(ANY).compose()).containsExactly("replicas: 2");
    assertThat(new Seen(TASK_KILL, "db", 6).by(ANY).compose()).containsExactly("delay: 1s");
    var drained = new Seen(DrillFault.DRAIN, "db", 4);
    assertThat(drained.by(ANY).compose()).isEmpty();
    drained.stranded = true;
    assertThat(drained.by(ANY).compose()).containsExactly("standby: {}");
    var stalled = new Seen(STALL, "db", 4).by(ANY);
    assertThat(stalled.verdict()).isEqualTo(Verdict.BAD);
    assertThat(stalled.compose()).isEmpty();
    assertThat(stalled.advice()).singleElement().asString().contains("only one task of db");
  }

  @Test
  void aStackThatWaitsForItsNodeNeedsAPersonAndExceedsEveryLimit() {
    var seen = new Seen(CRASH, "db", 5);
    seen.stranded = true;
    var row = seen.by(ANY);
    assertThat(row.verdict()).isEqualTo(Verdict.BAD);
    assertThat(row.cells()).containsExactly("5.0 s", "0 of 200", "-", "needed", "nobody");
    assertThat(row.compose()).containsExactly("standby: {}");
    assertThat(row.advice()).containsExactly("A failover loses writes.", "Add a channel.");
    assertThat(seen.by(TEN).verdict()).isEqualTo(Verdict.FAILED);
  }

  @Test
  void theLimitDecidesBetweenGoodAndFailed() {
    assertThat(new Seen(CRASH, "web", 10).by(TEN).verdict()).isEqualTo(Verdict.GOOD);
    assertThat(new Seen(CRASH, "web", 11).by(TEN).why()).contains("11.0 s, more than 10s");
  }

  @Test
  void manyFailedRequestsAreBadWithoutAnOutage() {
    var seen = new Seen(TASK_KILL, "web", 0);
    seen.failed = 10;
    assertThat(seen.by(ANY).verdict()).isEqualTo(Verdict.GOOD);
    seen.failed = 11;
    assertThat(seen.by(ANY).why()).isEqualTo("11 requests to shop failed: status 503");
  }

  @Test
  void aDrillPassesOnlyIfItMeasuredAndNothingIsLostOrBroken() {
    var bad = new Seen(STALL, "web", 4).by(ANY);
    var skipped = FaultCost.unmeasured(2, "drain", "w1", "w1", List.of(), Verdict.SKIPPED, "no");
    var lost = new Seen(CRASH, "db", 0);
    lost.lost = 3;
    var broken = new Seen(CRASH, "web", 0);
    broken.unrecovered = "web: 0 of 1 run";

    assertThat(DrillResult.of(List.of(bad, skipped), 2))
        .isEqualTo(
            new DrillResult(
                Outcome.PASSED,
                "the stack recovered from 1 of 2 faults, and the others were skipped; 1 row is"
                    + " bad"));
    assertThat(DrillResult.of(List.of(skipped), 1).outcome()).isEqualTo(Outcome.UNDECIDED);
    assertThat(DrillResult.of(List.of(lost.by(ANY)), 1).outcome()).isEqualTo(Outcome.FAILED);
    assertThat(DrillResult.of(List.of(lost.by(ANY), broken.by(ANY)), 2).why())
        .contains("web: 0 of 1 run", "2 rows failed");
  }

  private static ExperimentRecord drill(Outcome outcome, FaultCost... rows) {
    return new ExperimentRecord(
        "id",
        "Drill",
        1,
        0,
        60_000,
        outcome,
        "why",
        0,
        0,
        -1,
        List.of(),
        List.of(),
        List.of(),
        List.of(),
        List.of(),
        List.of(),
        List.of(),
        List.of(rows));
  }

  private static Element suite(ExperimentRecord run) throws Exception {
    return DocumentBuilderFactory.newInstance()
        .newDocumentBuilder()
        .parse(new InputSource(new StringReader(JUnitReport.of(run))))
        .getDocumentElement();
  }

  @Test
  void theReportsShowEachRowWithItsMendAndKeepTextsAsTexts() throws Exception {
    var broken = new Seen(CRASH, "web", 30);
    broken.unrecovered = "<b>\u001b[2J\0 & \uffff";
    var run = drill(Outcome.FAILED, new Seen(STALL, "web", 0).by(ANY), broken.by(ANY));

    assertThat(CostTable.of(run.costs()))
        .containsPattern(
            "\npause +w1 +good +0 s +0 of 200 +- +no +nobody +web.1\ncrash +w1 +failed")
        .contains("    mend: replicas: 2\n", "[1] Add a channel.")
        .doesNotContain("\u001b");
    assertThat(ReportPage.of(run)).contains("<pre>replicas: 2</pre>", "&lt;b&gt;");
    assertThat(suite(run).getAttribute("tests")).isEqualTo("2");
    assertThat(suite(run).getAttribute("failures")).isEqualTo("1");
  }

  @Test
  void aDrillThatEndedEarlyIsAnErrorInJUnit() throws Exception {
    var run = drill(Outcome.INTERRUPTED, new Seen(STALL, "web", 0).by(ANY));
    assertThat(suite(run).getAttribute("errors")).isEqualTo("1");
  }
}
