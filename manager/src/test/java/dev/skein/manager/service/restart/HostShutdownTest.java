package dev.skein.manager.service.restart;

import static dev.skein.manager.plan.World.replicated;
import static dev.skein.manager.plan.World.restartPolicy;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.World;
import dev.skein.model.service.Defaults;
import dev.skein.proto.v1.GlobalMode;
import dev.skein.proto.v1.ReplicatedJob;
import dev.skein.proto.v1.RestartCondition;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.UpdateOrder;
import dev.skein.proto.v1.UpdateState;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/// What the planners do together when a node's machine shuts down.
class HostShutdownTest {
  private final World world = new World();

  private World shuttingDown(String name, boolean value) {
    return world.node(
        name,
        node ->
            node.setStatus(
                node.getStatus().toBuilder()
                    .setShuttingDown(value)
                    .setSince(Times.timestamp(world.now()))));
  }

  private static ServiceSpec.Builder neverRestarted(String name, long replicas) {
    var spec = replicated(name, replicas);
    restartPolicy(spec).setCondition(RestartCondition.RESTART_CONDITION_NONE);
    return spec;
  }

  /// A replicated service, a global service and a job that may be repeated, each with one task on
  /// node `a`.
  private List<String> oneOfEachOnA() {
    var global = neverRestarted("agent", 1);
    global.getModeBuilder().clear().setGlobal(GlobalMode.getDefaultInstance());
    var job = replicated("job", 1);
    job.getModeBuilder().clear().setReplicatedJob(ReplicatedJob.getDefaultInstance());
    world.nodes("a").create(neverRestarted("web", 1)).create(global).create(job).work();
    return List.of("web", "agent", "job");
  }

  private void requireNewTasksWithoutRestarts(List<String> services, List<Task> before) {
    for (var service : services) {
      assertThat(world.running(service))
          .singleElement()
          .satisfies(task -> {
            assertThat(before).extracting(Task::getId).doesNotContain(task.getId());
            assertThat(task.getRestarts()).isZero();
          });
    }
  }

  @Test
  void allReplicasMoveAtOnceWhateverTheBudgetAndWaitForTheirPredecessors() {
    world.nodes("a").create(replicated("web", 3).setMaxUnavailable(1)).work().nodes("b").settle();
    shuttingDown("a", true).settle();
    assertThat(world.live("web"))
        .hasSize(3)
        .allMatch(task -> task.getNodeId().equals("b"))
        .allMatch(task -> task.getDesiredState() == TaskState.TASK_STATE_READY);
    assertThat(world.work().running("web")).hasSize(3);
  }

  @Test
  void startFirstReplicasDoNotWaitForTheirPredecessors() {
    var spec = replicated("web", 1);
    spec.getUpdateConfigBuilder().setOrder(UpdateOrder.UPDATE_ORDER_START_FIRST);
    world.nodes("a").create(spec).work().nodes("b").settle();
    shuttingDown("a", true).settle();
    assertThat(world.live("web"))
        .extracting(Task::getDesiredState)
        .containsExactly(TaskState.TASK_STATE_RUNNING);
  }

  @Test
  void tasksThatTheManagersWithdrewReturnWithTheirNode() {
    var services = oneOfEachOnA();
    var before = services.stream().map(name -> world.running(name).getFirst()).toList();
    shuttingDown("a", true).work();
    services.forEach(name -> assertThat(world.running(name)).isEmpty());
    shuttingDown("a", false).work();
    requireNewTasksWithoutRestarts(services, before);
  }

  @Test
  void tasksThatTheirNodeStoppedAloneAreReplacedWhateverTheRestartPolicy() {
    var services = oneOfEachOnA();
    var before = services.stream().map(name -> world.running(name).getFirst()).toList();
    before.forEach(task -> world.report(task, TaskState.TASK_STATE_SHUTDOWN, ""));
    world.work();
    requireNewTasksWithoutRestarts(services, before);
  }

  private UpdateState updateState() {
    return world.service("web").getUpdateStatus().getState();
  }

  @Test
  void anUpdateWhoseTaskCouldNotStartOutlastsALongShutdownOfTheOnlyMachine() {
    world.nodes("a").create(replicated("web", 1)).work();
    world.newArgs("web", "new").workExcept(task -> task.getSpecVersion() == 2);
    shuttingDown("a", true).passWorking(Defaults.UPDATE_PROGRESS_DEADLINE.multipliedBy(2));
    shuttingDown("a", false).settle().passWorking(Duration.ofMinutes(1));
    assertThat(updateState()).isEqualTo(UpdateState.UPDATE_STATE_COMPLETED);
  }

  @Test
  void anUpdatedReplicaThatWaitsForItsMachineFailsNoUpdate() {
    var spec = replicated("web", 1);
    spec.getTaskTemplateBuilder().getPlacementBuilder().addConstraints("node.id==a");
    spec.getUpdateConfigBuilder().setMonitor(Times.proto(Duration.ofHours(1)));
    world.nodes("a", "b").create(spec).work().newArgs("web", "new").work();
    shuttingDown("a", true).passWorking(Defaults.UPDATE_PROGRESS_DEADLINE.multipliedBy(2));
    shuttingDown("a", false).passWorking(Duration.ofHours(2));
    assertThat(updateState()).isEqualTo(UpdateState.UPDATE_STATE_COMPLETED);
  }
}
