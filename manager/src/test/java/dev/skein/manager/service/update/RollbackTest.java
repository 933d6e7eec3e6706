package dev.skein.manager.service.update;

import static dev.skein.manager.plan.World.replicated;
import static dev.skein.manager.plan.World.restartPolicy;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.World;
import dev.skein.proto.v1.Autoscale;
import dev.skein.proto.v1.FailureAction;
import dev.skein.proto.v1.RestartCondition;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.UpdateCode;
import dev.skein.proto.v1.UpdateConfig;
import dev.skein.proto.v1.UpdateOrder;
import dev.skein.proto.v1.UpdateState;
import dev.skein.proto.v1.UpdateStatus;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/// What happens to tasks when a service goes back to an earlier specification.
class RollbackTest {
  private final World world = new World();

  private static boolean isNew(Task task) {
    return task.getSpecVersion() > 1 && task.getDesiredState() == TaskState.TASK_STATE_RUNNING;
  }

  private static ServiceSpec.Builder web(long replicas, UpdateConfig.Builder update) {
    return replicated("web", replicas).setUpdateConfig(update);
  }

  private static UpdateConfig.Builder update() {
    return UpdateConfig.newBuilder();
  }

  private static UpdateConfig.Builder startFirst() {
    return update()
        .setOrder(UpdateOrder.UPDATE_ORDER_START_FIRST)
        .setFailureAction(FailureAction.FAILURE_ACTION_ROLLBACK);
  }

  private UpdateStatus status() {
    return world.service("web").getUpdateStatus();
  }

  private List<Task> updated() {
    return world.live("web").stream().filter(task -> task.getSpecVersion() > 1).toList();
  }

  private static List<String> ids(List<Task> tasks) {
    return tasks.stream().map(Task::getId).toList();
  }

  @Test
  void withRollbackTheServiceGoesBackAndOnlyWhatWasReplacedIsReplacedAgain() {
    var config = update().setFailureAction(FailureAction.FAILURE_ACTION_ROLLBACK);
    world.nodes("a", "b").create(web(3, config)).work();
    var before = world.live("web");
    world.newArgs("web", "bad").workExcept(RollbackTest::isNew);
    var bad = updated().getFirst();
    world.fail(bad).settle();
    assertThat(status().getState()).isEqualTo(UpdateState.UPDATE_STATE_ROLLBACK_STARTED);
    assertThat(status().getMessage())
        .startsWith("update rolled back due to failure")
        .contains(bad.getId());
    world.passWorking(Duration.ofMinutes(1));
    assertThat(status().getState()).isEqualTo(UpdateState.UPDATE_STATE_ROLLBACK_COMPLETED);
    assertThat(world.running("web")).hasSize(3);
    assertThat(world.running("web").stream().filter(before::contains)).hasSize(2);
    assertThat(world.service("web").getSpec().getTaskTemplate().getContainerSpec().getArgsList())
        .isEmpty();
  }

  @Test
  void whatWasScaledByItselfMeanwhileKeepsItsReplicasWhenTheServiceGoesBack() {
    var config = update().setFailureAction(FailureAction.FAILURE_ACTION_ROLLBACK);
    var bounds = Autoscale.newBuilder().setMin(2).setMax(5).setTargetCpu(70);
    world.nodes("a").create(web(2, config).setAutoscale(bounds)).work().newArgs("web", "bad");
    world.scale("web", 5).workExcept(RollbackTest::isNew);
    world.fail(updated().getFirst()).passWorking(Duration.ofMinutes(1));
    assertThat(status().getState()).isEqualTo(UpdateState.UPDATE_STATE_ROLLBACK_COMPLETED);
    assertThat(world.running("web")).hasSize(5);
  }

  @Test
  void aRollbackThatFailsItselfIsPaused() {
    var config = update().setFailureAction(FailureAction.FAILURE_ACTION_ROLLBACK);
    world.nodes("a").create(web(2, config)).work().newArgs("web", "bad");
    world.workExcept(RollbackTest::isNew);
    world.fail(updated().getFirst()).workExcept(RollbackTest::isNew);
    world.fail(world.at("web", 3).getFirst()).passWorking(Duration.ofMinutes(1));
    assertThat(status().getState()).isEqualTo(UpdateState.UPDATE_STATE_ROLLBACK_PAUSED);
    assertThat(status().getMessage()).startsWith("rollback paused due to failure");
    assertThat(status().getMessageCode()).isEqualTo(UpdateCode.UPDATE_CODE_UNSPECIFIED);
  }

  @Test
  void aRollbackKeepsItsCodeWhenItCompletes() {
    world.cluster(5).nodes("a").create(web(2, startFirst())).work();
    world.newArgs("web", "bad").workExcept(RollbackTest::isNew);
    world.fail(updated().getFirst()).passWorking(Duration.ofMinutes(1));
    assertThat(status().getMessage()).startsWith("rollback completed: update rolled back");
    assertThat(status().getMessageCode()).isEqualTo(UpdateCode.UPDATE_CODE_AUTOMATIC_ROLLBACK);
  }

  @Test
  void aStartFirstUpdateThatFailsLeavesEveryOldTaskWhereItWas() {
    world.nodes("a", "b").create(web(3, startFirst().setParallelism(2))).work();
    var before = world.running("web");
    world.newArgs("web", "bad").workExcept(RollbackTest::isNew);
    assertThat(updated()).hasSize(2);
    var bad = updated().getFirst();
    world.fail(bad).passWorking(Duration.ofMinutes(1));
    assertThat(status().getState()).isEqualTo(UpdateState.UPDATE_STATE_ROLLBACK_COMPLETED);
    assertThat(status().getMessage())
        .startsWith("rollback completed: update rolled back due to failure")
        .contains(bad.getId());
    assertThat(world.live("web")).isEqualTo(before);
  }

  @Test
  void aNewTaskThatRunsJustWhenTheServiceGoesBackDoesNotEndTheOldOne() {
    world.nodes("a", "b").create(web(1, startFirst()));
    world.newArgs("web", "old").work();
    var before = ids(world.running("web"));
    world.newArgs("web", "new").workExcept(task -> task.getSpecVersion() == 3);
    var successor = world.at("web", 3).getFirst();
    world.newArgs("web", "old").report(successor, TaskState.TASK_STATE_RUNNING, "").work();
    assertThat(ids(world.live("web"))).isEqualTo(before);
  }

  @Test
  void aFailedTaskThatIsNotRestartedIsForgottenWhenTheServiceGoesBack() {
    var spec = web(1, startFirst().setFailureAction(FailureAction.FAILURE_ACTION_PAUSE));
    restartPolicy(spec).setCondition(RestartCondition.RESTART_CONDITION_NONE);
    world.nodes("a").create(spec).newArgs("web", "old").work();
    var before = ids(world.running("web"));
    world.newArgs("web", "bad").workExcept(task -> task.getSpecVersion() == 3);
    world.fail(world.at("web", 3).getFirst()).settle();
    assertThat(status().getState()).isEqualTo(UpdateState.UPDATE_STATE_PAUSED);
    world.newArgs("web", "old").passWorking(Duration.ofMinutes(1));
    assertThat(world.tasks("web"))
        .filteredOn(task -> task.getDesiredState() == TaskState.TASK_STATE_RUNNING)
        .extracting(Task::getId)
        .isEqualTo(before);
  }

  private void restart(RestartCondition condition) {
    world.update(
        "web",
        spec -> {
          spec.getTaskTemplateBuilder().getRestartPolicyBuilder().setCondition(condition);
          return spec;
        });
    world.passWorking(Duration.ofMinutes(1));
  }

  @Test
  void anotherRestartPolicyReplacesNothingThatRunsAndHoldsAtOnce() {
    world.nodes("a").create(replicated("web", 1)).work();
    var task = world.slot("web", 1);
    restart(RestartCondition.RESTART_CONDITION_NONE);
    assertThat(world.live("web")).containsExactly(task);
    world.fail(task).passWorking(Duration.ofMinutes(1));
    assertThat(world.tasks("web")).extracting(Task::getId).containsExactly(task.getId());
    restart(RestartCondition.RESTART_CONDITION_ANY);
    assertThat(world.running("web")).hasSize(1);
  }
}
