package dev.skein.manager.service.update;

import static dev.skein.manager.plan.World.replicated;
import static java.time.Duration.ofMillis;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.World;
import dev.skein.proto.v1.FailureAction;
import dev.skein.proto.v1.RestartCondition;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.UpdateOrder;
import dev.skein.proto.v1.UpdateState;
import org.junit.jupiter.api.Test;

class FirstBatchTest {
  private final World world = new World().nodes("a", "b", "c");
  private final ServiceSpec.Builder web = replicated("web", 3);

  private void update() {
    world.create(web).work().newArgs("web", "new").work();
  }

  /// Every task of an update exits two seconds after its start.
  private void crashFor(int seconds) {
    for (var second = 0; second < seconds; second++) {
      world.passWorking(ofSeconds(1));
      for (var task : world.running("web")) {
        var ran = world.now().getEpochSecond() - task.getRunningSince().getSeconds();
        if (task.getSpecVersion() > 1 && ran >= 2) {
          world.fail(task);
        }
      }
    }
    world.work();
  }

  private UpdateState state() {
    return world.service("web").getUpdateStatus().getState();
  }

  private void twoGoodReplicasAreLeft() {
    assertThat(state()).isEqualTo(UpdateState.UPDATE_STATE_PAUSED);
    assertThat(world.running("web")).filteredOn(task -> task.getSpecVersion() == 1).hasSize(2);
  }

  @Test
  void aVersionThatExitsAfterTwoSecondsCostsOneReplica() {
    update();
    crashFor(60);
    twoGoodReplicasAreLeft();
  }

  @Test
  void theSameHoldsForAGlobalService() {
    web.getModeBuilder().getGlobalBuilder();
    update();
    crashFor(60);
    twoGoodReplicasAreLeft();
  }

  @Test
  void theSameHoldsForStartFirstAndANewLeader() {
    web.getUpdateConfigBuilder().setOrder(UpdateOrder.UPDATE_ORDER_START_FIRST);
    update();
    world.changeLeader();
    crashFor(60);
    twoGoodReplicasAreLeft();
  }

  @Test
  void resumingTheBadUpdateCostsNoFurtherReplica() {
    update();
    crashFor(4);
    world.update("web", spec -> spec);
    crashFor(60);
    twoGoodReplicasAreLeft();
  }

  @Test
  void theNextBadVersionTakesTheSameReplicaEvenWhileThatRuns() {
    world.create(web).work().fail(world.slot("web", 3)).settle().newArgs("web", "new").work();
    world.fail(world.slot("web", 3)).passWorking(ofSeconds(11));
    assertThat(world.running("web")).hasSize(3);
    world.newArgs("web", "newer");
    crashFor(60);
    twoGoodReplicasAreLeft();
  }

  @Test
  void onlyTheFirstBatchWaits() {
    web.getModeBuilder().getReplicatedBuilder().setReplicas(7);
    web.getUpdateConfigBuilder().setParallelism(2);
    update();
    world.passWorking(ofMillis(4_999));
    assertThat(world.at("web", 2)).hasSize(2);
    world.passWorking(ofMillis(1));
    assertThat(world.at("web", 2)).hasSize(7);
  }

  @Test
  void brokenReplicasDoNotWait() {
    world.create(web).work().fail(world.slot("web", 2)).fail(world.slot("web", 3)).settle();
    world.newArgs("web", "new").work();
    assertThat(world.at("web", 2)).map(Task::getSlot).containsExactlyInAnyOrder(2, 3);
  }

  @Test
  void aRollbackDoesNotWait() {
    web.getUpdateConfigBuilder().setFailureAction(FailureAction.FAILURE_ACTION_ROLLBACK);
    update();
    world.passWorking(ofSeconds(5)).fail(world.slot("web", 3)).work();
    assertThat(world.at("web", 3)).hasSize(3);
  }

  @Test
  void anUpdateThatToleratesFailuresEnds() {
    web.getUpdateConfigBuilder().setFailureAction(FailureAction.FAILURE_ACTION_CONTINUE);
    update();
    crashFor(20);
    assertThat(world.at("web", 2)).hasSize(3);
    world.passWorking(ofMinutes(1));
    assertThat(state()).isEqualTo(UpdateState.UPDATE_STATE_COMPLETED);
  }

  private void updateToAVersionThatExitsWithZero() {
    World.restartPolicy(web).setCondition(RestartCondition.RESTART_CONDITION_NONE);
    update();
    for (var second = 0; second < 30; second++) {
      world.running("web").stream()
          .filter(task -> task.getSpecVersion() > 1)
          .forEach(world::complete);
      world.passWorking(ofSeconds(1));
    }
  }

  @Test
  void aServerThatExitsWithZeroCostsOneReplica() {
    web.getEndpointSpecBuilder().addPortsBuilder().setTargetPort(80).setPublishedPort(8080);
    updateToAVersionThatExitsWithZero();
    twoGoodReplicasAreLeft();
  }

  @Test
  void aOneTimeCommandMayExitWithZero() {
    updateToAVersionThatExitsWithZero();
    assertThat(state()).isEqualTo(UpdateState.UPDATE_STATE_COMPLETED);
  }
}
