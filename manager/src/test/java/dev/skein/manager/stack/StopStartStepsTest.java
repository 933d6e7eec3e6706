package dev.skein.manager.stack;

import static dev.skein.proto.v1.DependencyCondition.DEPENDENCY_CONDITION_STARTED;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.query.ServiceExplanation;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.RestartCondition;
import dev.skein.proto.v1.StackServiceState;
import dev.skein.proto.v1.StopStartRequest;
import dev.skein.proto.v1.StopStartResponse;
import dev.skein.proto.v1.Task;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

final class StopStartStepsTest extends StackWorld {
  private StopStartResponse step(boolean start, String... names) throws Rejection {
    var request =
        StopStartRequest.newBuilder()
            .setStack("shop")
            .setStart(start)
            .addAllServices(List.of(names));
    var step = new StopStartSteps(ReadScope.all(world.state()), request.build(), world.now());
    step.changes().forEach(world::change);
    return step.answer().build();
  }

  private void carryOut(boolean start, String... names) throws Rejection {
    for (var round = 0; round < 20; round++) {
      step(start, names);
      world.passWorking(ofSeconds(1));
    }
    assertThat(step(start, names).getServicesList())
        .allMatch(each -> each.getState() == StackServiceState.STACK_SERVICE_STATE_DONE);
  }

  private List<Task> live(String name) {
    return world.state().tasksOfService(service(name).getId()).stream()
        .filter(TaskStates::isLive)
        .toList();
  }

  private void completeOnce(String name) throws Rejection {
    spec(name)
        .getTaskTemplateBuilder()
        .getRestartPolicyBuilder()
        .setCondition(RestartCondition.RESTART_CONDITION_ON_FAILURE);
    deployed();
    world.complete(task(name));
    world.passWorking(ofSeconds(10));
  }

  @Test
  void aServiceStopsAfterItsUsersAndStartsBeforeThem() throws Rejection {
    depend("web", "db", DEPENDENCY_CONDITION_STARTED);
    deployed();
    assertThat(step(false).getServices(0).getMessage()).isEqualTo("waits for web to stop");
    carryOut(false);
    assertThat(live("db")).isEmpty();
    assertThat(ServiceExplanation.of(world.state(), service("db"), world.now()).getAsDesired())
        .isTrue();
    assertThat(step(true).getServices(1).getMessage()).isEqualTo("waits for db to start");
    carryOut(true);
    assertThat(live("web")).hasSize(1);
  }

  private void order(StopStartRequest.Builder request) throws Rejection {
    new StopStartSteps(ReadScope.all(world.state()), request.setStack("shop").build(), world.now())
        .orders()
        .forEach(world::change);
  }

  @Test
  void theLeaderFinishesARestartInOrderWithoutItsClient() throws Rejection {
    depend("web", "db", DEPENDENCY_CONDITION_STARTED);
    deployed();
    var before = List.of(task("web").getId(), task("db").getId());

    order(StopStartRequest.newBuilder().setRestart(true));
    world.settle();
    assertThat(live("web")).isEmpty();
    assertThat(live("db")).hasSize(1);
    world.changeLeader().passWorking(ofSeconds(20));

    for (var name : List.of("web", "db")) {
      assertThat(live(name)).singleElement().extracting(Task::getId).isNotIn(before);
      assertThat(service(name).hasOrder()).isFalse();
    }
  }

  @Test
  void aWatcherLearnsOfAStopThatItHasMissed() throws Rejection {
    depend("web", "db", DEPENDENCY_CONDITION_STARTED);
    deployed();
    var watch =
        StopStartRequest.newBuilder().setStack("shop").setStart(true).setWatch(true).build();

    order(StopStartRequest.newBuilder().setRestart(true));
    var early = new StopStartSteps(ReadScope.all(world.state()), watch, world.now());
    world.passWorking(ofSeconds(20));
    var late = new StopStartSteps(ReadScope.all(world.state()), watch, world.now());

    assertThat(early.answer().getHaveStopped()).isFalse();
    assertThat(late.answer().getHaveStopped()).isTrue();
  }

  @Test
  void aLaterStopEndsARestart() throws Rejection {
    depend("web", "db", DEPENDENCY_CONDITION_STARTED);
    deployed();
    order(StopStartRequest.newBuilder().setRestart(true));
    world.settle();

    order(StopStartRequest.newBuilder());
    world.passWorking(ofSeconds(20));

    assertThat(List.of(service("web"), service("db")))
        .allMatch(each -> each.getStopped() && !each.hasOrder());
  }

  @Test
  void aStartThatWaitsForLongIsAProblem() throws Rejection {
    depend("web", "db", DEPENDENCY_CONDITION_STARTED);
    deployed();
    carryOut(false);
    order(StopStartRequest.newBuilder().setStart(true));
    world.settle();

    var later = world.now().plusSeconds(601);
    assertThat(StopStartProblems.of(new Observation(world.state(), Map.of(), List.of(), later)))
        .singleElement()
        .extracting(Problem::getCause)
        .asString()
        .contains("web is still stopped");
  }

  @Test
  void aStopThatWaitsForLongIsAProblem() throws Rejection {
    depend("web", "db", DEPENDENCY_CONDITION_STARTED);
    deployed();
    order(StopStartRequest.newBuilder());
    world.settle();

    var later = world.now().plusSeconds(601);
    assertThat(StopStartProblems.of(new Observation(world.state(), Map.of(), List.of(), later)))
        .singleElement()
        .extracting(Problem::getCause)
        .asString()
        .contains("waits for the tasks of service web to end");
  }

  @Test
  void aStartFillsTheSlotsThatWereFilled() throws Rejection {
    spec("web").getModeBuilder().getReplicatedBuilder().setReplicas(2);
    deployed();
    world.fail(task("web"));
    spec("web").getModeBuilder().getReplicatedBuilder().setReplicas(1);
    deployed();
    assertThat(live("web")).extracting(Task::getSlot).containsExactly(2);
    carryOut(false);
    carryOut(true);
    assertThat(live("web")).extracting(Task::getSlot).containsExactly(2);
  }

  @Test
  void aDeploymentStartsItsServicesAndNamesAStoppedDependency() throws Rejection {
    depend("web", "db", DEPENDENCY_CONDITION_STARTED);
    spec("db").getModeBuilder().getGlobalBuilder();
    deployed();
    carryOut(false, "db");
    assertThat(live("db")).isEmpty();
    file.addOnly("web");
    assertThatThrownBy(this::dryRun).hasMessageContaining("db, which is stopped");
    file.clearOnly();
    assertThat(lines(deployed())).containsExactly("UPDATE db");
    assertThat(live("db")).hasSize(2);
  }

  @Test
  void aCompletedServiceIsNotRunAgainByAStartOrAnUnchangedDeployment() throws Rejection {
    completeOnce("seed");
    var done = List.copyOf(world.state().tasks().values());
    carryOut(false);
    carryOut(true);
    deployed();
    assertThat(world.state().tasks().values()).containsExactlyElementsOf(done);
    assertThat(ServiceExplanation.of(world.state(), service("seed"), world.now()).getAsDesired())
        .isTrue();
  }

  @Test
  void aRollbackRestoresACompletedServiceWithoutRunningIt() throws Rejection {
    completeOnce("seed");
    container("seed").addEnv("V=2");
    deployed();
    rollBack(1);
    finish();
    assertThat(service("seed").getSpec().getTaskTemplate().getContainerSpec().getEnvList())
        .isEmpty();
    assertThat(live("seed")).isEmpty();
    deployed();
    assertThat(live("seed")).hasSize(1);
  }

  @Test
  void aRollbackBringsBackAServerWhoseNewVersionHasExited() throws Rejection {
    entry("web");
    deployed();
    container("web").addEnv("V=2");
    completeOnce("web");
    rollBack(1);
    finish();
    assertThat(live("web")).hasSize(1);
  }
}
