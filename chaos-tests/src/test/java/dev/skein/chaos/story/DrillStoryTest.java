package dev.skein.chaos.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.chaos.experiment.ExperimentStore;
import dev.skein.chaos.experiment.FaultCost;
import dev.skein.chaos.experiment.FaultCost.Verdict;
import dev.skein.chaos.lab.AlertReceiver;
import dev.skein.chaos.lab.TestLab;
import dev.skein.testcluster.Command;
import dev.skein.testcluster.Launcher;
import dev.skein.testcluster.NeedsRoot;
import dev.skein.testcluster.Outcome;
import dev.skein.testing.ReleaseOnly;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;
import org.snakeyaml.engine.v2.api.Dump;
import org.snakeyaml.engine.v2.api.DumpSettings;
import org.snakeyaml.engine.v2.api.Load;
import org.snakeyaml.engine.v2.api.LoadSettings;

/// Drills and experiments that judge a user's containers. The tests are consecutive steps.
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@NeedsRoot
@ReleaseOnly(
    cheaper = {"DrillCheckTest", "DrillPlanTest", "LoadGeneratorTest", "WatchedServicesTest"})
final class DrillStoryTest {

  /// A site that needs two seconds to start, and a store with one copy of its data. They share no
  /// node, so that each row is about one of them.
  private static final String FRAGILE =
      """
      services:
        web:
          image: IMAGE
          init: true
          command: [sh, -c, 'mkdir /www; echo shop >/www/index.html; sleep 2; exec httpd -f -h /www']
          x-skein: {routes: ["shop.localhost:80"], workload: stateless}
          deploy: {placement: {constraints: [node.role==manager]}}
        db:
          image: IMAGE
          init: true
          command: [sh, -c, 'echo db >/data/index.html; touch /data/rows; exec httpd -f -h /data']
          ports: ["8080:80"]
          volumes: ["data:/data"]
          deploy: {placement: {constraints: [node.role==worker]}}
      volumes:
        data:
      """;

  private static final String LEDGER =
      """
      ledger:
        write: {service: shop_%1$s, command: "echo {n} >>%2$s && sync"}
        list: {service: shop_%1$s, command: "cat %2$s || true"}
      """;

  private static final Load YAML = new Load(LoadSettings.builder().build());

  @TempDir private static Path directory;
  private static TestLab lab;
  private static Map<String, Object> compose;

  @BeforeAll
  static void start() throws Exception {
    lab = TestLab.create(Launcher.script(), TestLab.Plan.of(3, 2).withContainers());
    var image = lab.sandbox().orElseThrow().image();
    compose = mapping(YAML.loadFromString(FRAGILE.replace("IMAGE", image)));
    deploy();
  }

  @AfterAll
  static void stop() throws IOException {
    if (lab != null) {
      lab.close();
    }
  }

  private static Outcome skein(String line, String... values) throws Exception {
    // With --host, visitors come from the command's own network, which must be the lab's.
    var command = new ArrayList<>(lab.outside().command("env", Launcher.script().toString()));
    command.addAll(List.of(words(line, values)));
    var environment = Map.of("SKEIN_DEV_ROOT", lab.root().toString(), "SKEIN_NO_BUILD", "1");
    var outcome = Command.run(command, environment);
    System.out.println(outcome);
    return outcome;
  }

  private static String file(String name, String text) throws IOException {
    return Files.writeString(directory.resolve(name), text).toString();
  }

  private static void deploy() throws Exception {
    var text = new Dump(DumpSettings.builder().build()).dumpToString(compose);
    skein("stack deploy -c ? shop", file("compose.yaml", text)).ok();
  }

  @SuppressWarnings("unchecked") // YAML's mappings are maps.
  private static Map<String, Object> mapping(Object value) {
    return (Map<String, Object>) value;
  }

  /// Puts a printed line `PATH: VALUE` into the Compose file.
  private static void apply(String line) {
    var parts = line.split(": ", 2);
    var path = List.of(parts[0].split("\\.", -1));
    var at = compose;
    for (var key : path.subList(0, path.size() - 1)) {
      at = mapping(at.computeIfAbsent(key, _ -> new LinkedHashMap<String, Object>()));
    }
    at.put(path.getLast(), YAML.loadFromString(parts[1]));
  }

  private static List<FaultCost> lastRows() throws IOException {
    var store = new ExperimentStore(lab.directory());
    return store.read(store.ids().getLast()).costs();
  }

  private static List<FaultCost> of(List<FaultCost> rows, String service) {
    return rows.stream().filter(row -> row.target().startsWith("service:shop_" + service)).toList();
  }

  private static FaultCost row(List<FaultCost> rows, String service, String fault) {
    return of(rows, service).stream()
        .filter(it -> it.fault().equals(fault))
        .findFirst()
        .orElseThrow();
  }

  private static String experiment(String step, String more) throws IOException {
    return file(
        "experiment.yaml",
        """
        apiVersion: chaos/v1
        title: The application
        workload: {clients: 1, rate: 2/s, services: 0}
        method: [%s]
        %s
        """
            .formatted(step, more));
  }

  @Test
  @Order(1)
  void anExperimentFailsOnAnOutageAndOnLostWrites() throws Exception {
    var file =
        experiment(
            "{at: 1s, fault: task.kill, target: 'service:shop_web'}",
            """
            steadyState: [{probe: url, url: "https://shop.localhost/", text: shop}]
            verify: [converged, outage<3s]
            """
                + LEDGER.formatted("web", "/rows"));
    assertThat(skein("chaos run ?", file).failed().out())
        .contains("converged: held", "FAILED: outage, ledger does not hold")
        .containsPattern("https://shop.localhost/: [1-9][0-9]* of [0-9]+ requests failed")
        .containsPattern("ledger: violated [1-9][0-9]* of [0-9]+ acknowledged writes are lost");

    var misspelt = experiment("{at: 1s, fault: crash, target: 'owner:shop_dta'}", "");
    assertThat(skein("chaos run ?", misspelt).failed().err()).contains("shop_dta", "shop_data");
  }

  @Test
  @Order(2)
  void anExperimentFailsIfAUsersServiceDoesNotComeBack() throws Exception {
    skein(
            "service create --name locked --mount type=volume,source=d,target=/d ? sh -c ?",
            lab.sandbox().orElseThrow().image(),
            "mkdir /d/lock || exit 1; exec sleep 9999")
        .ok();
    var file =
        experiment("{at: 1s, fault: crash, target: 'owner:d', for: 2s}", "verify: [converged<30s]");
    assertThat(skein("chaos run ?", file).failed().out())
        .containsPattern("FAILED: converged does not hold: .*locked");
    skein("service rm locked").ok();
  }

  @Test
  @Order(3)
  void anotherClusterNeedsLabelsAndConsent() throws Exception {
    var drill =
        "--host unix://%s chaos drill --via unix://%s "
            .formatted(lab.node("m1").socket(), lab.node("m2").socket());
    var before = skein("stack ps -q shop").ok().text();
    skein("node update --label-add chaos.allowed=true w1").ok();
    skein("node update --label-add chaos.allowed=true w2").ok();

    assertThat(skein(drill + "--dry-run --accept-data-loss shop").ok().out())
        .contains(
            "one-replica: shop_web", "mend: services.web.deploy.replicas: 2", "no-standby: shop_db")
        .contains("fix if safe: services.db.x-skein.standby", "x-skein.workload: singleton")
        .contains("does not carry the label")
        .doesNotContain("can cost data");
    var refused = skein(drill + "shop").failed();
    assertThat(refused.err()).as("warnings of probes").isEmpty();
    assertThat(refused.out())
        .contains("does not carry the label", "it can cost data of shop_db")
        .contains("UNDECIDED: no fault could be injected");
    assertThat(skein("stack ps -q shop").ok().text()).isEqualTo(before);

    var kill = experiment("{at: 0s, fault: task.kill, target: 'service:shop_db'}", "");
    skein(drill.replace("chaos drill", "chaos run") + "?", kill).ok();
    assertThat(skein("service ps shop_db").ok().text()).contains("137");

    var plan = skein("chaos drill --print-plan shop").ok().out();
    assertThat(skein("chaos run --dry-run ?", file("plan.yaml", plan)).ok().out())
        .contains("service:shop_db.1", "crash");
  }

  @Test
  @Order(4)
  void thePrintedAdviceTurnsAFragileStacksRowsGood() throws Exception {
    var ledger = file("ledger.yaml", LEDGER.formatted("db", "/data/rows"));
    var junit = directory.resolve("drill.xml");
    Outcome first;
    try (var _ = AlertReceiver.ofProblems(lab, Duration.ofSeconds(15))) {
      first =
          skein("chaos drill --max-outage 1s --probes ? --junit ? shop", ledger, junit.toString());
    }
    var fragile = lastRows();
    assertThat(first.code()).isEqualTo(1);
    assertThat(fragile).hasSize(10).allMatch(row -> row.lost() == 0);
    for (var fault : List.of("task.kill", "pause", "partition", "crash")) {
      assertThat(row(fragile, "web", fault).verdict()).as(fault).isEqualTo(Verdict.FAILED);
      assertThat(row(fragile, "web", fault).compose()).contains("services.web.deploy.replicas: 2");
    }
    assertThat(row(fragile, "db", "crash").person()).startsWith("bring w");
    assertThat(row(fragile, "db", "crash").told()).hasSize(1);
    assertThat(row(fragile, "web", "task.kill").told()).isEmpty();
    assertThat(junit).content().contains("tests=\"10\"", "<failure");

    first
        .out()
        .lines()
        .filter(line -> line.startsWith("    mend: "))
        .forEach(line -> apply(line.substring("    mend: ".length())));
    // The store does not replicate itself, so the standby's condition holds.
    var standby = row(fragile, "db", "crash").fixes().getFirst();
    assertThat(standby.condition()).contains("shop_db does not replicate");
    standby.compose().forEach(DrillStoryTest::apply);
    deploy();
    // A request for a lost replica waits a second for its retry. At the low rate that a busy
    // machine calibrates, three such requests in a row would be an outage.
    skein("chaos drill --rate 10 shop").ok();

    var mended = lastRows();
    assertThat(of(mended, "web")).hasSize(9).allMatch(row -> row.verdict() == Verdict.GOOD);
    assertThat(mended).allMatch(row -> row.isMeasured() && row.person().isEmpty());
    assertThat(row(mended, "db", "crash").listed()).contains("failed-over");
    assertThat(row(mended, "db", "task.kill").outageMillis())
        .isLessThan(row(fragile, "db", "task.kill").outageMillis());
  }
}
