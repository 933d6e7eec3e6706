package dev.skein.manager.migration;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Wait;
import dev.skein.manager.leader.LeaderRoutine;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.cluster.OlderReleaseException;
import dev.skein.model.network.FirewallExceptions;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.DeploymentState;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.UpgradeState;
import dev.skein.proto.v1.UpgradeStepState;
import dev.skein.state.ChangeSets;
import dev.skein.state.Fixtures;
import dev.skein.state.InMemoryStore;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// The leader is `m`, and the worker `w` last ran an old release.
class MigrationRoutineTest {
  private static final Duration LONG = Duration.ofSeconds(30);

  private final InMemoryStore store = new InMemoryStore();
  private final List<String> events = new CopyOnWriteArrayList<>();
  private final CompletableFuture<Throwable> failure = new CompletableFuture<>();
  private MigrationRoutine migration;

  @AfterEach
  void endTheLeadership() {
    migration.end();
  }

  @Test
  void theOtherRoutinesBeginOnMigratedStateOnceAllNodesRunThisRelease() {
    lead(cluster(8), LONG);
    assertThat(migration.isPending()).isTrue();

    migration.heard("w", FeatureLevels.PROGRAM);

    await("the routines", () -> !events.isEmpty());
    assertThat(events).containsExactly("begin at 13");
    assertThat(migration.isPending()).isFalse();
  }

  @Test
  void aSilentNodeOnlyDelaysTheMigration() {
    lead(cluster(8), Duration.ofMillis(50));

    await("the routines", () -> !events.isEmpty());
  }

  /// The level is 13 as soon as the managers run 0.9.0.
  @ParameterizedTest
  @ValueSource(ints = {8, 13})
  void aNodeThatStillRunsAnOlderReleaseStopsTheLeaderBeforeAnyChange(int level) {
    lead(cluster(level), LONG);
    var before = store.state();

    migration.heard("w", 8);

    assertThat(failure.orTimeout(15, TimeUnit.SECONDS).join())
        .isInstanceOf(OlderReleaseException.class)
        .hasMessageContainingAll("node host-w", "install 0.9.0 on all nodes", "stop all daemons");
    assertThat(store.state()).isSameAs(before);
    assertThat(events).isEmpty();
  }

  @Test
  void anOlderReleasesUpgradeCanStillRollBack() {
    lead(upgrading("m"), LONG);

    assertThat(failure.orTimeout(15, TimeUnit.SECONDS).join())
        .isInstanceOf(OlderReleaseException.class)
        .hasMessageContaining("upgrade to 0.9.0 first");
    assertThat(store.state().cluster().getFeatureLevel()).isEqualTo(8);
  }

  @Test
  void anAbandonedUpgradeOfAnotherNodeDoesNotPreventTheMigration() {
    lead(upgrading("w"), LONG);

    migration.heard("w", FeatureLevels.PROGRAM);

    await("the routines", () -> !events.isEmpty());
  }

  @Test
  void aLeadershipThatEndsDuringTheWaitBeginsAndEndsNoRoutine() {
    lead(cluster(8), LONG);
    migration.end();
    migration.begin();
    migration.heard("w", FeatureLevels.PROGRAM);
    await("the routines", () -> !events.isEmpty());

    migration.end();

    assertThat(events).containsExactly("begin at 13", "end");
  }

  @Test
  void thePreviousReleasesStateIsServedAtOnceAndCompletedWhenItsLevelHasRisen() {
    var old = cluster(13).setFormerLevelWasFirst(true);
    old.getFormerDefaultsUntilBuilder().setSeconds(1);
    lead(old, 13, LONG);
    assertThat(events).containsExactly("begin at 13");

    var raised = store.state().cluster().toBuilder().setFeatureLevel(FeatureLevels.PROGRAM);
    store.commit(Fixtures.set(ChangeSets.update(raised.build())));

    await("the last step", () -> !store.state().cluster().hasFormerDefaultsUntil());
  }

  @Test
  void aNewLeaderRecordsTheExceptionsAndLeavesTheRestToARunningDeployment() {
    var stack = Stack.newBuilder().setId("s");
    stack.getSpecBuilder().setName("shop");
    stack.addRevisionsBuilder().setNumber(1).setState(DeploymentState.DEPLOYMENT_STATE_DEPLOYING);
    var service = Fixtures.service("web", "shop_web").toBuilder();
    service.getSpecBuilder().getTaskTemplateBuilder().setRuntime("container");
    store.commit(
        Fixtures.set(
            ChangeSets.create(Kinds.STACK, stack.build()), ChangeSets.create(service.build())));

    lead(FeatureLevels.raise(cluster(13).build(), FeatureLevels.PROGRAM), 13, LONG);

    await("the exceptions", () -> FirewallExceptions.areRecorded(store.state().cluster()));
    assertThat(store.state().service("web").getUnconfirmedExceptionsList()).contains("metadata");
    var running = store.state().objects(Kinds.STACK).get("s").getRevisions(0);
    assertThat(running.getRecordsExceptions()).isTrue();
  }

  private static Cluster.Builder cluster(int level) {
    return Fixtures.cluster("c").toBuilder().setFeatureLevel(level);
  }

  private static Cluster.Builder upgrading(String node) {
    var cluster = cluster(8);
    cluster
        .getUpgradeBuilder()
        .setState(UpgradeState.UPGRADE_STATE_ROLLING)
        .addStepsBuilder()
        .setNodeId(node)
        .setState(UpgradeStepState.UPGRADE_STEP_STATE_INSTALLING);
    return cluster;
  }

  private void lead(Cluster.Builder cluster, Duration nodesWait) {
    lead(cluster, 8, nodesWait);
  }

  private void lead(Cluster.Builder cluster, int workerLevel, Duration nodesWait) {
    var worker = Fixtures.node("w").toBuilder();
    worker.getDescriptionBuilder().setFeatureLevel(workerLevel);
    store.commit(
        Fixtures.set(
            ChangeSets.create(cluster.build()),
            ChangeSets.create(Fixtures.node("m")),
            ChangeSets.create(worker.build())));
    var other =
        new LeaderRoutine() {
          @Override
          public void begin() {
            events.add("begin at " + store.state().cluster().getFeatureLevel());
          }

          @Override
          public void end() {
            events.add("end");
          }
        };
    migration =
        new MigrationRoutine(
            "m", store, InstantSource.system(), nodesWait, List.of(other), failure::complete);
    migration.begin();
  }

  private static void await(String what, Wait.Condition<RuntimeException> condition) {
    Wait.upTo(LONG.dividedBy(2)).require(what, AssertionError::new, condition);
  }
}
