package dev.skein.manager.upgrade;

import static dev.skein.proto.v1.UpgradeStage.UPGRADE_STAGE_FAILED;
import static dev.skein.proto.v1.UpgradeStage.UPGRADE_STAGE_INSTALLING;
import static dev.skein.proto.v1.UpgradeStage.UPGRADE_STAGE_KEPT;
import static dev.skein.proto.v1.UpgradeStage.UPGRADE_STAGE_PREPARED;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.World;
import dev.skein.manager.plan.cluster.FeatureLevelPlanner;
import dev.skein.manager.upgrade.state.Upgrades;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.ManagerStatus;
import dev.skein.proto.v1.Upgrade;
import dev.skein.proto.v1.UpgradeReport;
import dev.skein.proto.v1.UpgradeStage;
import dev.skein.proto.v1.UpgradeState;
import dev.skein.proto.v1.UpgradeStepState;
import dev.skein.state.ChangeSets;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Managers a (the leader), b and c and the worker w go from version 1 to 2, one feature level up.
class UpgradeStepsTest {
  private static final int NEWER = FeatureLevels.PROGRAM + 1;
  private static final Duration MONITOR = Duration.ofSeconds(10);
  private static final Duration LONG = Duration.ofHours(1);

  private final World world = new World().cluster(5);
  private final Set<String> reachable = new HashSet<>(Set.of("a", "b", "c"));
  private final Map<String, UpgradeReport> reports = new HashMap<>();

  @BeforeEach
  void allNodesArePrepared() {
    var upgrade =
        Upgrade.newBuilder()
            .setId("u")
            .setDigest("d")
            .setState(UpgradeState.UPGRADE_STATE_PREPARING)
            .setTimeout(Times.proto(Duration.ofMinutes(1)))
            .setMonitor(Times.proto(MONITOR));
    for (var name : List.of("a", "b", "c", "w")) {
      runs(name, "1", UPGRADE_STAGE_PREPARED);
      upgrade
          .addStepsBuilder()
          .setNodeId(name)
          .setState(UpgradeStepState.UPGRADE_STEP_STATE_WAITING);
    }
    reachable.forEach(name ->
        world.node(
            name, node -> node.setManagerStatus(ManagerStatus.newBuilder().setRaftId(name))));
    world.create(World.replicated("web", 4).setMaxUnavailable(1)).work();
    store(upgrade.build());
  }

  @Test
  void workersGoFirstAndTheLeaderLastAndOnlyThenTheLevelRises() {
    for (var name : List.of("w", "b", "c", "a")) {
      assertThat(after(Duration.ZERO)).isEqualTo(name + ": installing");
      succeed(name);
    }
    assertThat(after(Duration.ZERO)).isEqualTo("Done: 4 of 4 nodes brought to 2.");
    assertThat(levelRises()).isTrue();
  }

  @Test
  void theLevelWaitsForALastManagerThatMayStillGoBack() {
    List.of("w", "b", "c").forEach(this::succeed);
    runs("a", "2", UPGRADE_STAGE_INSTALLING);
    // The old daemon reports before its description is stored.
    reports.put("a", report("1", UPGRADE_STAGE_FAILED).build());
    assertThat(after(MONITOR)).isEqualTo("a: installing");
    assertThat(after(LONG)).startsWith("Stopped at a: it neither finished");
    assertThat(levelRises()).isFalse();
    assertThat(Upgrades.restarting(world.state())).isEmpty();
  }

  @Test
  void allNodesThatCannotTakePartAreNamedBeforeAnythingChanges() {
    reports.put("a", report("1", UPGRADE_STAGE_FAILED).build());
    reports.put("b", report("1", UPGRADE_STAGE_PREPARED).setFeatureLevel(1).build());
    reports.put("w", report("1", UPGRADE_STAGE_PREPARED).setId("earlier").build());
    assertThat(after(MONITOR)).isEmpty();
    assertThat(after(LONG))
        .contains("3 of 4", "a: no luck", "b: 2 has feature level 1", "w: it did not prepare");
  }

  @Test
  void aPackageThatSkipsAReleaseIsRefused() {
    reports.put("w", report("1", UPGRADE_STAGE_PREPARED).setFeatureLevel(NEWER + 1).build());
    assertThat(after(MONITOR)).contains("w: 2 skips a release", "one release at a time");
  }

  @Test
  void aSpentBudgetHoldsTheNode() {
    world.fail(world.on("web", "a")).settle();
    assertThat(after(MONITOR)).startsWith("w: waiting: service web has used up");
    assertThat(after(LONG)).startsWith("Stopped before w");
  }

  @Test
  void anUnreachableManagerHoldsManagersButNoWorker() {
    reachable.remove("c");
    succeed("w");
    assertThat(after(LONG)).startsWith("Stopped before b: restarting it would lose the quorum");
  }

  @Test
  void aFailedTaskSendsTheNodeBack() {
    after(Duration.ZERO);
    runs("w", "2", UPGRADE_STAGE_INSTALLING);
    var task = world.on("web", "w");
    world.fail(task);
    assertThat(after(Duration.ZERO)).isEqualTo("w: going back");
    runs("w", "1", UPGRADE_STAGE_FAILED);
    assertThat(after(Duration.ZERO))
        .startsWith("Stopped at w: task " + task.getId())
        .endsWith("It runs 1.");
  }

  @Test
  void newTroubleWithholdsTheVerdict() {
    after(Duration.ZERO);
    runs("w", "2", UPGRADE_STAGE_INSTALLING);
    world.fail(world.on("web", "a")).settle();
    assertThat(after(MONITOR)).isEqualTo("w: waiting: service web lacks 1 of its replicas");
    world.node(
        "w",
        node -> {
          node.getDescriptionBuilder().getCapabilitiesBuilder(0).setAvailable(false);
          return node;
        });
    assertThat(after(MONITOR)).startsWith("w: waiting: it lacks 'process'");
    assertThat(step()).isEqualTo(UpgradeStepState.UPGRADE_STEP_STATE_INSTALLING);
  }

  @Test
  void aStopLetsTheCurrentNodeFinish() {
    after(Duration.ZERO);
    store(Upgrades.of(world.state()).toBuilder().setStopping(true).build());
    succeed("w");
    assertThat(after(Duration.ZERO)).isEqualTo("Stopped on request.");
  }

  private void succeed(String name) {
    after(Duration.ZERO);
    runs(name, "2", UPGRADE_STAGE_INSTALLING);
    // The time before the new daemon was seen does not count.
    after(MONITOR);
    assertThat(step()).isEqualTo(UpgradeStepState.UPGRADE_STEP_STATE_INSTALLING);
    after(MONITOR);
    assertThat(step()).isEqualTo(UpgradeStepState.UPGRADE_STEP_STATE_KEEPING);
    assertThat(levelRises()).isFalse();
    runs(name, "2", UPGRADE_STAGE_KEPT);
    after(Duration.ZERO);
  }

  /// The message after all rounds that change something.
  private String after(Duration time) {
    var before = Upgrades.of(world.state());
    var next =
        Upgrades.isRunning(before)
            ? new UpgradeSteps(world.state(), "a", reachable, reports, time, time).next()
            : before;
    store(next);
    return next.equals(before) ? next.getMessage() : after(Duration.ZERO);
  }

  private UpgradeStepState step() {
    return requireNonNull(Upgrades.unsettled(Upgrades.of(world.state()))).getState();
  }

  private boolean levelRises() {
    return !new FeatureLevelPlanner(NEWER)
        .plan(world.state(), DirtyKeys.everythingIn(world.state()), world.now())
        .changes()
        .isEmpty();
  }

  private void runs(String name, String version, UpgradeStage stage) {
    world.node(
        name,
        node -> {
          node.getDescriptionBuilder()
              .setFeatureLevel(version.equals("2") ? NEWER : FeatureLevels.PROGRAM)
              .getEngineBuilder()
              .setEngineVersion(version);
          return node;
        });
    reports.put(name, report(version, stage).build());
  }

  private static UpgradeReport.Builder report(String running, UpgradeStage stage) {
    return UpgradeReport.newBuilder()
        .setId("u")
        .setStage(stage)
        .setRunning(running)
        .setVersion("2")
        .setFeatureLevel(NEWER)
        .setProblem("no luck");
  }

  private void store(Upgrade upgrade) {
    world.change(
        ChangeSets.update(
            requireNonNull(world.state().cluster()).toBuilder().setUpgrade(upgrade).build()));
  }
}
