package dev.skein.system.story;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Feature;
import dev.skein.system.client.Tasks;
import dev.skein.system.client.Writers;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Launcher;
import dev.skein.testcluster.TestCluster;
import dev.skein.testcluster.TestNode;
import dev.skein.testing.ReleaseOnly;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;
import org.junit.jupiter.api.extension.RegisterExtension;

/// A cluster that the previous release founded moves to this build. `system-tests/upgrade` builds
/// that release and runs this test.
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@EnabledIfEnvironmentVariable(
    named = "SKEIN_EARLIER",
    matches = ".+",
    disabledReason = "runs in system-tests/upgrade")
@ReleaseOnly(cheaper = {"FeatureLevelPlannerTest", "ReleasedDataStoryTest"})
final class UpgradeStoryTest {
  @RegisterExtension static final TestCluster CLUSTER = TestCluster.outsiders(4).withContainers();

  private static final Duration SOON = Duration.ofMinutes(2);
  private static final String SERVICE = "upgrade-idle";

  private static int foundedAt;
  private static MovingVolume ledger;

  private final Path earlier = Path.of(System.getenv("SKEIN_EARLIER"));
  private final Path current = Launcher.script();
  private final TestNode first = CLUSTER.node("n1");
  private final TestNode second = CLUSTER.node("n2");
  private final TestNode last = CLUSTER.node("n3");
  private final TestNode worker = CLUSTER.node("n4");

  @Test
  @Order(1)
  void theEarlierBuildFoundsTheCluster() throws Exception {
    for (var node : CLUSTER.nodes()) {
      restart(node, earlier);
    }
    // A node that counts as down loses its tasks. It gets two heartbeats, and a starved manager
    // needs most of a minute to restart.
    CLUSTER.init(first, "--snapshot-interval", "20", "--dispatcher-heartbeat", "1m");
    CLUSTER.join(second, first, "manager");
    CLUSTER.join(last, first, "manager");
    CLUSTER.join(worker, first, "worker");
    CLUSTER.awaitReady(4, 3);
    first
        .cli()
        .ok("service", "create", "--name", SERVICE, "--replicas", "4", "--process", "sleep", "1d");
    var container = "service create -d --name upgrade-uploader --replicas 0 --no-resolve-image ";
    first.cli().ok((container + CLUSTER.image()).split(" "));
    foundedAt = level();
    ledger = MovingVolume.start(first, worker, first, CLUSTER.image());
    ledger.addStandby();
  }

  @Test
  @Order(2)
  void nodesGoForthAndBackInBothOrdersWhileOneManagerStays() throws Exception {
    roll(current, first, second, worker);
    roll(earlier, first, second, worker);
    roll(current, worker, second, first);
    roll(earlier, worker, second, first);
    assertThat(level()).isEqualTo(foundedAt);
  }

  @Test
  @Order(3)
  void aVolumeMovesBothWaysBetweenAnOldAndANewNode() throws Exception {
    roll(current, first);
    moveForthAndBackUnderBothLeaders(ledger);
    // Those moves took the standby. Without a standby, a move copies every file.
    ledger.removeStandby();
    moveForthAndBackUnderBothLeaders(ledger);
    ledger.addStandby();
  }

  private void moveForthAndBackUnderBothLeaders(MovingVolume moving) throws Exception {
    for (var leader : List.of(last, first)) {
      handOverTo(leader);
      moving.requireGoesOn();
      moving.move();
      moving.move();
    }
  }

  private void handOverTo(TestNode leader) throws Exception {
    // A hand-over can lose its election.
    Await.soon(
        leader.name() + " leads",
        () -> {
          first.cli().ok("node", "lead", leader.name());
          CLUSTER.awaitReady(4, 3);
          assertThat(CLUSTER.leader()).isSameAs(leader);
        });
  }

  @Test
  @Order(4)
  void theLevelRisesOnlyWhenAllManagersAreUpgraded() throws Exception {
    roll(current, second, worker);
    assertThat(level()).isEqualTo(foundedAt);
    roll(current, last);
    Await.soon("this build's level", () -> assertThat(level()).isEqualTo(FeatureLevels.PROGRAM));
    var passphrase =
        Files.writeString(first.directory().resolve("passphrase"), "correct horse battery");
    first.cli().ok("secret", "create", "backups", passphrase.toString());
    var backups = "--backup-schedule @yearly --backup-dir /nonexistent --backup-secret backups";
    first.cli().ok(("swarm update " + backups).split(" "));
  }

  @Test
  @Order(5)
  void theUpgradedClusterMovesTheVolumeToItsStandby() throws Exception {
    ledger.addStandby();
    ledger.move();
  }

  @Test
  @Order(6)
  void theRecordedExceptionsAreAProblemUntilOneCommandClosesThem() throws Exception {
    assumeTrue(foundedAt < Feature.FEATURE_SAFE_DEFAULTS_VALUE, "the earlier build needs none");
    var cli = first.cli();
    var tasks = Tasks.ids(Tasks.awaitRunning(first, SERVICE, 4));
    Await.soon(
        "the problem is listed",
        () -> assertThat(cli.run("alert", "ls").out()).contains("exceptions-unconfirmed"));
    assertThat(cli.ok("swarm", "exceptions"))
        .containsPattern("upgrade-uploader +metadata +unconfirmed")
        .doesNotContain(SERVICE);

    cli.ok("service", "update", "-d", "--task-firewall-allow-add", "metadata", "upgrade-uploader");
    cli.ok("swarm", "exceptions", "close");

    assertThat(cli.ok("swarm", "exceptions"))
        .containsPattern("upgrade-uploader +metadata +confirmed")
        .doesNotContain("unconfirmed", " ports ");
    Await.soon(
        "the problem is gone",
        () -> assertThat(cli.run("alert", "ls").out()).doesNotContain("exceptions-unconfirmed"));
    assertThat(Tasks.ids(Tasks.awaitRunning(first, SERVICE, 4))).isEqualTo(tasks);
    ledger.requireGoesOn();
  }

  @Test
  @Order(7)
  void aManagerBelowTheClustersLevelStopsAndKeepsItsState() throws Exception {
    assumeTrue(foundedAt < FeatureLevels.PROGRAM, "the earlier build has the same feature level");
    last.kill();
    last.useProgram(earlier);
    last.launch();
    assertThat(last.awaitEnd()).isNotZero();
    assertThat(last.logTail()).contains("update skein on this node").doesNotContain("rm -r");
    restart(last, current);
    CLUSTER.awaitReady(4, 3);
    assertThat(last.cli().ok("info")).contains("@yearly");
  }

  /// Replaces daemons one by one under load. No write may be lost and no task replaced.
  private void roll(Path program, TestNode... nodes) throws Exception {
    var managers = List.of(first, second, last);
    var tasks = Tasks.ids(Tasks.awaitRunning(first, SERVICE, 4));
    try (var writers = Writers.start(2, managers)) {
      for (var node : nodes) {
        restart(node, program);
        CLUSTER.awaitReady(4, 3);
        writers.awaitMore(20, SOON);
        ledger.requireGoesOn();
      }
      writers.stop();
      for (var manager : managers) {
        writers.requireKept(manager);
      }
      writers.removeServices(first);
    }
    assertThat(Tasks.ids(Tasks.awaitRunning(first, SERVICE, 4))).isEqualTo(tasks);
  }

  private static void restart(TestNode node, Path program) throws Exception {
    node.kill();
    node.useProgram(program);
    node.start();
  }

  private int level() throws IOException {
    return first.get("/swarm").get("FeatureLevel").getAsInt();
  }
}
