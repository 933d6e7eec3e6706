package dev.skein.chaos.drill;

import static dev.skein.chaos.drill.DrillFault.CRASH;
import static dev.skein.chaos.drill.DrillFault.STALL;
import static dev.skein.chaos.drill.DrillFault.TASK_KILL;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.Gson;
import dev.skein.chaos.experiment.CostTable;
import dev.skein.chaos.experiment.ExperimentRecord;
import dev.skein.chaos.experiment.ExperimentRecord.Outcome;
import dev.skein.chaos.experiment.FaultCost;
import dev.skein.chaos.experiment.FaultCost.Fix;
import dev.skein.chaos.experiment.FaultCost.Verdict;
import dev.skein.chaos.experiment.FileProblem;
import dev.skein.chaos.experiment.JUnitReport;
import dev.skein.chaos.experiment.ProbeFile;
import dev.skein.chaos.experiment.ReportPage;
import dev.skein.chaos.experiment.TargetSelector;
import dev.skein.chaos.experiment.Targets.Place;
import dev.skein.chaos.probe.AppProbe;
import dev.skein.chaos.probe.CommandProbe;
import dev.skein.chaos.probe.LedgerClient;
import dev.skein.chaos.probe.Outage;
import dev.skein.chaos.probe.UrlProbe;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.StackService;
import java.io.StringReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.Set;
import java.util.stream.Stream;
import javax.xml.parsers.DocumentBuilderFactory;
import org.junit.jupiter.api.Test;
import org.w3c.dom.Element;
import org.xml.sax.InputSource;

final class DrillCheckTest {

  private static final DrilledStack STACK =
      new DrilledStack(
          "shop",
          List.of(service("web", 80), service("db", 5432), service("cron", 0)),
          Set.of("db"),
          List.of());
  private static final List<AppProbe> SHOP = List.of(UrlProbe.of("http://shop/"));
  private static final DrillCheck ANY = judge(Optional.empty(), SHOP, false);
  private static final DrillCheck TEN = judge(Optional.of(Duration.ofSeconds(10)), SHOP, false);
  private static final DrillCheck DERIVED =
      judge(Optional.empty(), List.of(SHOP.getFirst(), check("db"), check("cron")), true);

  private static final List<WeakPoint> WEAK =
      List.of(
          new WeakPoint("one-replica", "web", "", List.of("replicas: 2"), "", ""),
          new WeakPoint("one-replica", "cron", "", List.of("cron: 2"), "", "Safe only if <idle>."),
          new WeakPoint("slow-health-check", "cron", "", List.of("start_interval: 1s"), "", ""),
          new WeakPoint(
              "no-standby", "db", "", List.of("standby: {}"), "A failover loses writes.", ""),
          new WeakPoint("restart-delay", "db", "", List.of("delay: 1s"), "", ""),
          new WeakPoint("no-health-check", "db", "", List.of("healthcheck: {}"), "", ""),
          new WeakPoint("no-backup", "db", "", List.of("backup: {}"), "", ""),
          new WeakPoint("no-alerts", "", "", List.of(), "Add a channel.", ""));

  private static Service service(String name, int port) {
    var service = Service.newBuilder();
    service.getSpecBuilder().setName(name);
    service.getEndpointBuilder().addPortsBuilder().setPublishedPort(port);
    return service.build();
  }

  private static CommandProbe check(String service) {
    return new CommandProbe(service, List.of("true"), "");
  }

  private static DrillCheck judge(
      Optional<Duration> outageMax, List<AppProbe> probes, boolean isDerived) {
    var settings =
        new DrillSettings(
            probes, isDerived, OptionalDouble.empty(), Optional.empty(), outageMax, true);
    return new DrillCheck(outageMax, new ProbeCoverage(STACK, settings));
  }

  /// A fault of 20 seconds, with 200 visitors.
  private static final class Seen {
    private final DrillFault fault;
    private final String service;
    int silentSeconds;
    int failed;
    long lost = -1;
    boolean stranded;
    String unrecovered = "";
    String probe = "http://shop/";
    Duration precision = Duration.ofMillis(100);
    Duration unobserved = Duration.ZERO;
    final List<Place> hit = new ArrayList<>();
    final List<Place> spared = new ArrayList<>();

    Seen(DrillFault fault, String service, int silentSeconds) {
      this.fault = fault;
      this.service = service;
      this.silentSeconds = silentSeconds;
      hit.add(DrillPlanTest.task(service, 1, "w1"));
    }

    Seen alsoHitting(String other) {
      hit.add(DrillPlanTest.task(other, 1, "w1"));
      return this;
    }

    FaultCost by(DrillCheck judge) {
      var gaps = List.of(new Outage.Gap(0, Duration.ofSeconds(silentSeconds).toNanos()));
      return judge.judge(
          new Measurement(
              new DrillPlan.Step(1, fault, new TargetSelector("service:" + service), ""),
              "w1",
              hit,
              Stream.concat(hit.stream(), spared.stream()).toList(),
              Duration.ofSeconds(20),
              List.of(new Outage(probe, gaps, 200, failed, "status 503", precision, unobserved)),
              lost,
              stranded
                  ? new NodeAbsence(NodeAbsence.Cover.NONE, List.of(service), true)
                  : NodeAbsence.UNNOTICED,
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
    assertThat(row.advice()).contains("db: A failover loses writes.", "Add a channel.").hasSize(2);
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
    assertThat(seen.by(ANY).why()).isEqualTo("11 requests to http://shop/ failed: status 503");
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

  @Test
  void adviceConcernsOnlyTheServiceThatFailed() {
    var site = new Seen(STALL, "web", 4).alsoHitting("cron");
    assertThat(site.by(ANY).compose()).containsExactly("replicas: 2");
    assertThat(site.by(DERIVED).compose()).containsExactly("replicas: 2");

    var backend = new Seen(STALL, "db", 4).alsoHitting("web");
    backend.spared.add(DrillPlanTest.task("web", 2, "w2"));
    assertThat(backend.by(ANY).fixes()).map(Fix::service).containsExactly("web");
    assertThat(backend.by(ANY).advice())
        .singleElement()
        .asString()
        .contains("only if web depends on db", "one task of db");

    var stranded = new Seen(CRASH, "db", 40).alsoHitting("web").alsoHitting("cron");
    stranded.stranded = true;
    assertThat(stranded.by(ANY).fixes()).map(Fix::service).containsExactly("db");
  }

  @Test
  void aNeighborOfTheProbedServiceGetsFixesOnlyIfItIsADependency() {
    var seen = new Seen(STALL, "web", 4).alsoHitting("cron");
    seen.spared.add(DrillPlanTest.task("web", 2, "w2"));
    var web = new Fix("web", List.of("replicas: 2"), "");
    assertThat(seen.by(ANY).fixes())
        .containsExactly(
            web,
            new Fix(
                "cron",
                List.of("cron: 2"),
                "Applies only if web depends on cron. Safe only if <idle>."));

    var order = List.of(dependency("web", "db"), dependency("db", "cron"));
    var declared = new DrilledStack("shop", STACK.services(), STACK.withData(), order);
    var judge =
        new DrillCheck(Optional.empty(), new ProbeCoverage(declared, ANY.coverage().settings()));
    assertThat(seen.by(judge).fixes())
        .containsExactly(web, new Fix("cron", List.of("cron: 2"), "Safe only if <idle>."));
  }

  private static StackService dependency(String service, String other) {
    var declared = StackService.newBuilder();
    declared.getSpecBuilder().setName(service);
    declared.addDependsOnBuilder().setService(other);
    return declared.build();
  }

  @Test
  void aLedgerMeasuresOnlyTheClientsOfItsOwnService() {
    var ledger = Optional.of(new LedgerClient.Requests(check("db"), check("db")));
    var settings =
        new DrillSettings(SHOP, true, OptionalDouble.empty(), ledger, Optional.empty(), true);
    var judge = new DrillCheck(Optional.empty(), new ProbeCoverage(STACK, settings));

    assertThat(new Seen(CRASH, "db", 0).alsoHitting("cron").by(judge).clientsNotMeasured())
        .containsExactly("cron");
  }

  @Test
  void aRateTooLowForTheLimitGetsAWarning() {
    var settings = judge(Optional.of(Duration.ofSeconds(1)), SHOP, false).coverage().settings();

    assertThat(settings.rateWarning("shop", Duration.ofMillis(2_100)).orElseThrow())
        .contains("up to 4.2 s", "--max-outage 1s");
    assertThat(settings.rateWarning("shop", Duration.ofMillis(100))).isEmpty();
  }

  @Test
  void onlyALineWithoutAConditionIsPrintedAsSafeToPaste() {
    var row = new Seen(TASK_KILL, "cron", 16).by(ANY);

    assertThat(row.fixes())
        .containsExactly(
            new Fix("cron", List.of("cron: 2"), "Safe only if <idle>."),
            new Fix("cron", List.of("start_interval: 1s"), ""));
    assertThat(CostTable.of(List.of(row)))
        .contains("    fix if safe [1]: cron: 2\n    mend: start_interval: 1s\n")
        .contains("[1] Safe only if <idle>.", "precise to about 100 ms");
    var run = drill(Outcome.PASSED, row);
    assertThat(JUnitReport.of(run)).contains("fix if safe: cron: 2", "Safe only if");
    assertThat(ReportPage.of(run)).contains("Safe only if &lt;idle&gt;.</b></p><pre>cron: 2");
    assertThat(DrillPreview.weakPoints("shop", WEAK))
        .contains("    fix if safe: cron: 2\n  Safe only if <idle>.\n", "mend: replicas: 2");
  }

  @Test
  void aRowThatOnlyAHealthCheckWatchedSaysSoAndShowsAProbe() {
    var row = new Seen(CRASH, "db", 0).alsoHitting("web").by(DERIVED);

    assertThat(row.verdict()).isEqualTo(Verdict.GOOD);
    assertThat(row.clientsNotMeasured()).containsExactly("db");
    assertThat(row.summary()).endsWith("clients of db were not measured");
    assertThat(CostTable.of(List.of(row))).contains("    clients of db were not measured [1]\n");
    assertThat(DrillResult.of(List.of(row), 1).why()).endsWith("not measured in 1 row");
    var advice = row.advice().getFirst();
    var problems = new ArrayList<FileProblem>();
    var file = ProbeFile.read(advice.substring(advice.indexOf("steadyState")), problems);
    assertThat(problems).isEmpty();
    assertThat(file.probes()).map(AppProbe::label).containsExactly("db (command)");

    assertThat(new Seen(CRASH, "db", 0).by(ANY).clientsNotMeasured()).isEmpty();
  }

  @Test
  void aProbeWithoutResultsIsNotPassedOverInSilence() {
    var seen = new Seen(CRASH, "db", 0);
    seen.probe = "db (command)";
    seen.precision = Duration.ofSeconds(15);

    assertThat(seen.by(ANY).verdict()).isEqualTo(Verdict.UNDECIDED);
    assertThat(DrillCheck.endsDrill(seen.by(ANY))).isFalse();
    assertThat(DrillResult.of(List.of(seen.by(TEN)), 1).outcome()).isEqualTo(Outcome.UNDECIDED);
    assertThat(seen.by(ANY).precisionMillis()).isEqualTo(15_000);
    assertThat(seen.by(ANY).advice())
        .singleElement()
        .asString()
        .startsWith("db (command) measured nothing for 15.0 s");
  }

  @Test
  void aGoodRowSaysThatAnElectionHidTheFault() {
    var seen = new Seen(CRASH, "db", 0);
    seen.probe = "client (command)";
    seen.unobserved = Duration.ofMillis(4_200);

    var row = seen.by(ANY);
    assertThat(row.verdict()).isEqualTo(Verdict.GOOD);
    assertThat(row.summary()).endsWith("clients of db were not measured");
    assertThat(row.advice())
        .singleElement()
        .asString()
        .startsWith("client (command) measured nothing for 4.2 s");
  }

  @Test
  void aRowOfAnEarlierReleaseKeepsItsLines() {
    var json = new Gson().toJsonTree(new Seen(TASK_KILL, "web", 6).by(ANY)).getAsJsonObject();
    List.of("fixes", "clientsNotMeasured", "precisionMillis").forEach(json::remove);

    assertThat(CostTable.of(List.of(new Gson().fromJson(json, FaultCost.class))))
        .endsWith("    mend: replicas: 2\n");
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
