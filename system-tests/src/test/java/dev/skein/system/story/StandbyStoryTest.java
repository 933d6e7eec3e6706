package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import dev.skein.chaos.fault.FaultCatalogue;
import dev.skein.chaos.fault.FaultTarget;
import dev.skein.chaos.fault.Injection;
import dev.skein.chaos.lab.LabNode;
import dev.skein.chaos.lab.TestLab;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.testcluster.Launcher;
import dev.skein.testcluster.NeedsRoot;
import dev.skein.testing.ReleaseOnly;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.extension.TestExecutionExceptionHandler;
import org.junit.jupiter.api.io.TempDir;

/// A user gives a database a standby, loses its node, fails over and rescues the last rows. The
/// database appends its node's name and the time to a file. The tests are consecutive steps.
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@NeedsRoot
@ReleaseOnly(
    cheaper = {
      "VolumeStoryTest#postgresFailsOverToItsStandbyWhenItsNodeDies",
      "VolumeStoryTest#aMoveToTheStandbyKeepsEveryAcknowledgedRow"
    })
final class StandbyStoryTest {
  private static final String VOLUME = "shop_data";

  private static final String FILE =
      """
      services:
        db:
          image: IMAGE
          init: true
          network_mode: none
          environment: ["NODE={{.Node.Hostname}}"]
          command: [sh, -c, 'while echo $$NODE $$(date +%s) $$RANDOM >>/data/rows; do sleep 0.1; done']
          volumes: ["data:/data"]
          deploy: {placement: {constraints: [node.role == worker]}}
          x-skein:
            standby: STANDBY
      volumes:
        data:
      """;

  @TempDir private static Path directory;
  private static TestLab lab;
  private static Cli cli;
  private static LabNode first;
  private static LabNode second;
  private static Injection cut;
  private static boolean failed;

  @RegisterExtension
  static final TestExecutionExceptionHandler LOGS =
      (_, failure) -> {
        failed = true;
        for (var node : lab.nodes()) {
          System.out.println("--- " + node + "\n" + node.logFrom(0));
        }
        throw failure;
      };

  @BeforeAll
  static void start() throws IOException {
    lab = TestLab.create(Launcher.script(), TestLab.Plan.of(1, 2).withContainers());
    cli = new Cli("unix://" + lab.node("m1").socket());
    skein("swarm update --dispatcher-heartbeat 2s");
  }

  @AfterAll
  static void stop() throws IOException {
    try (var _ = lab) {
      if (cut != null) {
        cut.end();
      }
    }
  }

  @BeforeEach
  void skipAfterAFailure() {
    assumeFalse(failed, "an earlier step failed");
  }

  private static String skein(String line, String... values) {
    return cli.ok(words(line, values));
  }

  private static void deploy(String standby) throws IOException {
    var text =
        FILE.replace("IMAGE", lab.sandbox().orElseThrow().image()).replace("STANDBY", standby);
    var file = Files.writeString(directory.resolve("compose.yaml"), text);
    skein("stack deploy -c ? shop", file.toString());
  }

  private static void awaitOutput(String command, String pattern) throws Exception {
    Await.soon(
        command + " shows " + pattern, () -> assertThat(skein(command)).containsPattern(pattern));
  }

  private static void awaitStandby(LabNode owner, LabNode standby) throws Exception {
    awaitOutput(
        "volume ls --cluster", "%s +%s .* %s, [0-9]+s old".formatted(VOLUME, owner, standby));
  }

  private static List<String> rows(LabNode node) throws IOException {
    return Files.readAllLines(node.data().resolve("volumes/" + VOLUME + "/_data/rows"));
  }

  private static void awaitRowOf(LabNode node) throws Exception {
    var now = Instant.now().getEpochSecond();
    Await.soon(
        "the database writes on " + node,
        () ->
            assertThat(rows(node)).anyMatch(row -> row.startsWith(node + " ") && time(row) > now));
  }

  private static long time(String row) {
    return Long.parseLong(row.split(" ", -1)[1]);
  }

  private static List<String> oldRows(LabNode node) throws Exception {
    var file = directory.resolve("rows-of-" + node);
    Await.soon(
        node + " has an old copy",
        () ->
            assertThat(skein("volume ls --cluster -f ? --format {{.Status}}", "node=" + node))
                .contains("old copy"));
    skein("cp --old --node ? ? ?", node.name(), "volume:" + VOLUME + ":/rows", file.toString());
    return Files.readAllLines(file);
  }

  @Test
  @Order(1)
  void aComposeKeyGivesAStandbyWhoseAgeTheListingsShow() throws Exception {
    deploy("{every: 30s, failover: true}");
    first = lab.node(skein("service ps --format {{.Node}} shop_db"));
    second = lab.node(first.name().equals("w1") ? "w2" : "w1");

    awaitStandby(first, second);
    assertThat(skein("volume jobs")).containsPattern("standby .*[0-9]+s old; round 1 ");
    assertThat(skein("service inspect --pretty shop_db")).containsPattern("Failover: +true");
  }

  @Test
  @Order(2)
  void aFailoverIsRefusedWhileTheOwnerIsUp() {
    assertThat(cli.fails(words("volume failover --force " + VOLUME)))
        .contains(first.name(), "skein volume move");
  }

  @Test
  @Order(3)
  void aRoundThatWouldFreezeForTooLongIsAbandonedAndReported() throws Exception {
    var task = skein("service ps -q shop_db");

    deploy("{every: 1s, freeze_limit: 1ms}");

    awaitOutput("volume jobs", "old; round .*abandoned");
    awaitOutput("alert ls", "standby-behind/[^/ ]+/" + VOLUME);
    awaitRowOf(first);
    deploy("{every: 3s}");
    Await.soon(
        "the standby has caught up",
        () -> assertThat(skein("alert ls")).doesNotContain("standby-behind"));
    assertThat(skein("service ps -q shop_db")).isEqualTo(task);
  }

  @Test
  @Order(4)
  void aUserFailsOverAndLosesNothingFromBeforeTheShownInstant() throws Exception {
    var partition = FaultCatalogue.find("partition").orElseThrow();
    var options = FaultCatalogue.options(partition, Map.of());
    cut =
        partition.inject(
            new FaultTarget(lab, first, options, Duration.ofMinutes(10), new Random(1)));
    awaitOutput("node ls", first + " +Down");
    assertThat(skein("volume failover --dry-run " + VOLUME))
        .matches("The standby of %s on %s is [0-9ms]+ old\\.".formatted(VOLUME, second));

    var told = skein("volume failover --force " + VOLUME);

    assertThat(told).contains("Failed over %s from %s to %s.".formatted(VOLUME, first, second));
    var shown = Pattern.compile("of writes, from (\\S+Z)").matcher(told).results().toList();
    var instant = Instant.parse(shown.getFirst().group(1)).getEpochSecond();
    awaitRowOf(second);
    var taken = rows(second).stream().filter(row -> row.startsWith(first + " ")).toList();
    var written = rows(first);
    assertThat(taken).isEqualTo(written.subList(0, taken.size()));
    // A row's time is from just before its write, and is rounded down.
    assertThat(time(written.get(taken.size()))).isGreaterThanOrEqualTo(instant - 1);
    assertThat(time(written.getLast())).isLessThan(time(rows(second).get(taken.size())));
    awaitOutput("alert ls", "failed-over/[^/ ]+/" + VOLUME);
  }

  @Test
  @Order(5)
  void theFormerOwnerReturnsWithTheLastRowsAndBecomesTheStandby() throws Exception {
    var written = rows(first);

    cut.end();
    cut = null;

    assertThat(oldRows(first)).isEqualTo(written);
    assertThat(skein("volume ls --cluster")).contains("old copy, kept until it is discarded");
    awaitStandby(second, first);
    awaitRowOf(second);
  }

  @Test
  @Order(6)
  void aDrainMovesTheDatabaseToItsStandbyAndLosesNothing() throws Exception {
    skein("node update --availability drain --move-volumes " + second);

    awaitRowOf(first);
    var written = oldRows(second);
    assertThat(rows(first).subList(0, written.size())).isEqualTo(written);
    skein("node update --availability active " + second);
    awaitStandby(first, second);
  }

  @Test
  @Order(7)
  void removingTheStackEndsItsTaskAndKeepsTheData() throws Exception {
    skein("stack rm shop");

    Await.soon("no task is left", () -> assertThat(lab.list("/tasks")).isEmpty());
    assertThat(rows(first)).isNotEmpty();
    awaitOutput("volume jobs", "standby .*%s +%s +done".formatted(first, second));
  }
}
