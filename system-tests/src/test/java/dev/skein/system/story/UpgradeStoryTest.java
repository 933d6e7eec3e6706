package dev.skein.system.story;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.google.gson.JsonParser;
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
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;
import org.junit.jupiter.api.extension.RegisterExtension;

/// A cluster that an earlier build founded moves to this one. `system-tests/upgrade` makes the
/// earlier build and runs this test. A volume takes part as far as the earlier build has volumes,
/// moves and standbys.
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

  /// A command that needs level 5.
  private static final String[] BACKUPS =
      "swarm update --backup-schedule @yearly --backup-dir /nonexistent --backup-secret newest"
          .split(" ");

  /// A command that level 1 has, with a setting that level 1 lacks.
  private static final String[] PORT_OPTION =
      ("service update -d --publish-add target=80,app=http " + SERVICE).split(" ");

  private static int foundedAt;

  /// Null until the cluster's level has volumes.
  private static @Nullable MovingVolume ledger;

  /// The nodes that have been rolled to this build.
  private static final Set<TestNode> upgraded = new HashSet<>();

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
    if (ledger != null) {
      moveForthAndBackUnderBothLeaders(ledger);
      // Those moves took the standby. Without a standby, a move makes its own copy.
      ledger.removeStandby();
      moveForthAndBackUnderBothLeaders(ledger);
      ledger.addStandby();
    }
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
    // An earlier release does not repeat a hand-over that has lost its election.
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
  void aNewFeatureIsRefusedUntilAllManagersHaveIt() throws Exception {
    var passphrase =
        Files.writeString(first.directory().resolve("passphrase"), "correct horse battery");
    String[] secret = {"secret", "create", "newest", passphrase.toString()};
    var hasSecrets = foundedAt >= Feature.FEATURE_CONTAINERS_VALUE;
    if (hasSecrets) {
      first.cli().ok(secret);
    }
    // Later levels have no setting that a user could ask for too early.
    if (foundedAt < Feature.FEATURE_PROJECTS_VALUE) {
      for (var leader : List.of(last, first)) {
        handOverTo(leader);
        Await.soon(
            "the leader has stored the level of n1",
            () ->
                assertThatThrownBy(this::useTheNewestFeature)
                    .hasMessageContaining("update skein on n2, n3"));
        for (var newer : hasSecrets ? List.<String[]>of() : List.of(secret, PORT_OPTION)) {
          assertThat(first.cli().run(newer).toString()).contains("update skein on n2, n3");
        }
      }
    }
    assertThat(level()).isEqualTo(foundedAt);
    roll(current, second, last, worker);
    Await.soon("this build's level", () -> assertThat(level()).isEqualTo(FeatureLevels.PROGRAM));
    if (!hasSecrets) {
      first.cli().ok(secret);
    }
    first.cli().ok(BACKUPS);
    useTheNewestFeature();
  }

  private void useTheNewestFeature() throws IOException {
    var spec =
        """
        {"Name": "newest", "Mode": {"Replicated": {"Replicas": 0}},
         "TaskTemplate": {"ContainerSpec": {"Image": "registry.invalid/app", "IPCShareable": true}}}
        """;
    try (var client = first.client()) {
      client.post("/services/create", JsonParser.parseString(spec));
    }
  }

  @Test
  @Order(5)
  void theUpgradedClusterMovesTheVolumeToItsStandby() throws Exception {
    if (ledger == null) {
      ledger = MovingVolume.start(first, worker, first, CLUSTER.image());
    }
    ledger.addStandby();
    ledger.move();
  }

  @Test
  @Order(6)
  void aManagerBelowTheClustersLevelStopsAndKeepsItsState() throws Exception {
    assumeTrue(foundedAt < FeatureLevels.PROGRAM, "the earlier build has the same feature level");
    assumeTrue(foundedAt > Feature.FEATURE_BASE_VALUE, "the earlier build predates feature levels");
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
        var _ = program.equals(current) ? upgraded.add(node) : upgraded.remove(node);
        if (ledger != null && (upgraded.contains(first) || upgraded.contains(worker))) {
          ledger.requireGoesOn();
        } else if (ledger != null) {
          // Between two earlier nodes, a new leader may never learn the owner's port.
          ledger.requireWrites();
        }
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
    var level = first.get("/swarm").get("FeatureLevel");
    return FeatureLevels.known(level == null ? 0 : level.getAsInt());
  }
}
