package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import dev.skein.chaos.fault.FaultCatalogue;
import dev.skein.chaos.fault.FaultTarget;
import dev.skein.chaos.fault.Injection;
import dev.skein.chaos.lab.LabNode;
import dev.skein.chaos.lab.TestLab;
import dev.skein.model.volume.StandbySettings;
import dev.skein.system.client.Standbys;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.testcluster.Launcher;
import dev.skein.testcluster.NeedsRoot;
import dev.skein.testing.ReleaseOnly;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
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

  /// Outlives the daemons, which still write there after a service with a standby is removed.
  @TempDir static Path disk;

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
    deploy("stack deploy", standby);
  }

  private static void deploy(String command, String standby) throws IOException {
    var text =
        FILE.replace("IMAGE", lab.sandbox().orElseThrow().image()).replace("STANDBY", standby);
    var file = Files.writeString(directory.resolve("compose.yaml"), text);
    skein(command + " -c ? shop", file.toString());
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

    deploy("stack deploy --accept-losses standby", "{every: 1s, freeze_limit: 1ms}");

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
  void aDrainSwapsTheRolesAndLosesNothing() throws Exception {
    var before = rows(second);
    var oldCopies = oldCopies();
    skein("node update --availability drain --move-volumes " + second);
    awaitRowOf(first);

    assertThat(rows(first).subList(0, before.size())).isEqualTo(before);
    assertThat(skein("volume ls --cluster")).containsPattern(second + ", [0-9]+s old");
    Standbys.awaitCaughtUp(cli, VOLUME, second.name());
    assertThat(oldCopies()).containsAll(oldCopies).hasSize(oldCopies.size() + 1);
    skein("node update --availability active " + second);
  }

  private static List<String> oldCopies() {
    return skein("volume ls --cluster --format {{.RetiredID}}")
        .lines()
        .filter(id -> !id.isBlank())
        .toList();
  }

  @Test
  @Order(7)
  void theDatabaseWritesOnWhileItsDaemonRestarts() throws Exception {
    var since = Instant.now().getEpochSecond();
    var daemon = first.daemon().orElseThrow();
    daemon.destroy();
    daemon.onExit().join();
    var end = Instant.now().plus(StandbySettings.TAKEOVER_WAIT).getEpochSecond();
    Await.soon(
        "the database outlasts a short lease",
        () -> assertThat(time(rows(first).getLast())).isGreaterThan(end));
    first.start();
    Standbys.awaitCaughtUp(cli, VOLUME, second.name());

    var seconds =
        rows(first).stream().map(StandbyStoryTest::time).filter(at -> at >= since).toList();
    for (var i = 1; i < seconds.size(); i++) {
      assertThat(seconds.get(i) - seconds.get(i - 1)).isLessThanOrEqualTo(3);
    }
  }

  @Test
  @Order(8)
  void theDatabaseKeepsWritingWhileTheManagerIsDownAndTheStandbyNodeReboots() throws Exception {
    var manager = lab.node("m1");
    manager.kill();
    var daemon = second.daemon().orElseThrow();
    assertThat(second.machine().announceShutdown()).isTrue();
    daemon.destroy();
    daemon.onExit().join();

    var end = Instant.now().plus(StandbySettings.TAKEOVER_WAIT).getEpochSecond();
    Await.soon(
        "the database outlasts a short lease",
        () -> assertThat(time(rows(first).getLast())).isGreaterThan(end));

    manager.start();
    second.start();
    Standbys.awaitCaughtUp(cli, VOLUME, second.name());
  }

  @Test
  @Order(9)
  void aMoveRepairsADamagedStandbyBeforeItStopsTheTask() throws Exception {
    var table = first.data().resolve("volumes/" + VOLUME + "/_data/table");
    Files.writeString(table, "the owner's bytes");
    Standbys.awaitCaughtUp(cli, VOLUME, second.name());
    try (var files = Files.walk(second.data().resolve("volumes/.standby"))) {
      var copy = files.filter(file -> file.endsWith("table")).findFirst().orElseThrow();
      Files.writeString(copy, "four", StandardOpenOption.WRITE);
    }

    skein("volume move ? --to ?", VOLUME, second.name());

    assertThat(second.data().resolve("volumes/" + VOLUME + "/_data/table"))
        .hasContent("the owner's bytes");
    skein("volume move ? --to ? --keep-old 1h", VOLUME, first.name());
    awaitStandby(first, second);
    assertThat(skein("volume ls --cluster -f ? --format {{.Status}}", "node=" + second))
        .contains("old copy");

    skein("volume move ? --to ? --keep-old 0", VOLUME, second.name());
    awaitStandby(second, first);
    skein("volume move ? --to ? --keep-old 0", VOLUME, first.name());
    awaitStandby(first, second);
    assertThat(first.data().resolve("volumes/" + VOLUME + "/_data/table"))
        .hasContent("the owner's bytes");
  }

  @Test
  @Order(10)
  void aVolumeOnASecondDiskMovesAndABindIsBackedUp() throws Exception {
    Files.createDirectory(disk.resolve("skein-volumes"));
    var bound = Files.createDirectory(disk.resolve("srv"));
    Files.writeString(bound.resolve("file"), "in a bind");
    skein(
        "secret create restic ?", Files.writeString(disk.resolve("password"), "secret").toString());
    skein("volume repository add nas ? --password-secret restic", disk.resolve("repo").toString());
    skein(
        "service create --name fast --init --constraint node.role==worker --standby-every 1s"
            + " --mount ? ? sh -c ?",
        "source=fast,target=/data,volume-label=skein.disk=" + disk,
        lab.sandbox().orElseThrow().image(),
        "echo start >>/data/starts; exec sleep 1000");
    var owner = lab.node(skein("service ps --format {{.Node}} fast"));
    var other = lab.node(owner.name().equals("w1") ? "w2" : "w1");
    Standbys.awaitCaughtUp(cli, "fast", other.name());

    skein("volume move fast --to " + other);
    skein("volume checkpoint fast --name one");
    skein("volume revert --force fast one");
    Standbys.awaitCaughtUp(cli, "fast", owner.name());
    // A bind mount pins its replica, which then can't have a standby.
    skein(
        "service update --standby=false --accept-losses standby --mount-add ?"
            + " --backup-include-add /srv fast",
        "type=bind,target=/srv,source=" + bound);
    Files.move(bound, disk.resolve("replaced"));
    Files.createDirectory(bound);
    skein("volume backup fast.1-srv");
    skein("volume restore fast.1-srv --to " + other);

    assertThat(other.data().resolve("volumes/fast/_data/starts").toRealPath()).startsWith(disk);
    assertThat(other.data().resolve("volumes/fast.1-srv/_data/file")).hasContent("in a bind");
    skein("service rm fast");
    Await.soon(
        "its task is gone",
        () -> assertThat(lab.list("/tasks").toString()).doesNotContain("/data/starts"));

    var forget = "volume forget fast.1-srv orphaned";
    assertThat(cli.run(words("volume snapshots")).err()).contains("skein " + forget);
    skein(forget);
    assertThat(skein("volume snapshots --format {{.Volume}}")).isEqualTo("fast");
    assertThat(cli.run(words(forget)).err()).contains("has no orphaned snapshots");
  }

  @Test
  @Order(11)
  void removingTheStackEndsItsTaskAndKeepsTheData() throws Exception {
    skein("stack rm shop");

    Await.soon("no task is left", () -> assertThat(lab.list("/tasks")).isEmpty());
    assertThat(rows(first)).isNotEmpty();
    awaitOutput("volume jobs", "standby .*%s +%s +done".formatted(first, second));
  }
}
