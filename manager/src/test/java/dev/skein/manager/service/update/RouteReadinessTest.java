package dev.skein.manager.service.update;

import static dev.skein.manager.plan.World.replicated;
import static dev.skein.proto.v1.RouteProbeResult.ROUTE_PROBE_RESULT_ANSWERS;
import static dev.skein.proto.v1.RouteProbeResult.ROUTE_PROBE_RESULT_REFUSES;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.World;
import dev.skein.manager.service.query.Convergence;
import dev.skein.model.route.RouteText;
import dev.skein.proto.v1.ConvergenceRequest;
import dev.skein.proto.v1.ConvergenceState;
import dev.skein.proto.v1.FailureAction;
import dev.skein.proto.v1.RestartCondition;
import dev.skein.proto.v1.RouteProbe;
import dev.skein.proto.v1.RouteProbeResult;
import dev.skein.proto.v1.ServiceConvergence;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.SlotProgress;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.UpdateOrder;
import dev.skein.proto.v1.UpdateState;
import dev.skein.proto.v1.UpdateStatus;
import dev.skein.state.ChangeSets;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class RouteReadinessTest {
  private final World world = new World().nodes("a", "b");
  private final ServiceSpec.Builder web =
      replicated("web", 3).addRoutes(RouteText.parse("shop.test:8080,tls=off"));

  private static RouteProbe.Builder result(RouteProbeResult result) {
    return RouteProbe.newBuilder().setPort(8080).setResult(result);
  }

  private void probed(List<Task> tasks, RouteProbe.Builder probe) {
    for (var task : tasks) {
      var status = task.getStatus().toBuilder().clearRouteProbes().addRouteProbes(probe);
      world.change(ChangeSets.status(task, status.build()));
    }
    world.work();
  }

  private void updateTo(RouteProbe.Builder probe) {
    probed(world.create(web).work().running("web"), result(ROUTE_PROBE_RESULT_ANSWERS));
    probed(world.newArgs("web", "new").work().at("web", 2), probe);
  }

  private UpdateStatus status() {
    return world.service("web").getUpdateStatus();
  }

  private ServiceConvergence convergence() {
    return Convergence.of(
        world.state(), world.service("web"), ConvergenceRequest.getDefaultInstance(), world.now());
  }

  @Test
  void aVersionThatNeverListensCostsOneReplicaAndFailsAtTheDeadline() {
    updateTo(result(ROUTE_PROBE_RESULT_REFUSES));
    world.passWorking(ofMinutes(9)).changeLeader().work();
    assertThat(world.at("web", 1)).hasSize(2);
    assertThat(convergence().getSlotsList())
        .map(SlotProgress::getProblem)
        .anyMatch(problem -> problem.contains("refuses port 8080"));
    world.passWorking(ofMinutes(1));
    assertThat(status().getState()).isEqualTo(UpdateState.UPDATE_STATE_PAUSED);
    assertThat(convergence().getState()).isEqualTo(ConvergenceState.CONVERGENCE_STATE_FAILED);
    assertThat(convergence().getMessage()).contains("shop.test", "refuses port 8080");
    assertThat(world.passWorking(ofMinutes(30)).at("web", 1)).hasSize(2);
  }

  @Test
  void aVersionOnLoopbackIsRolledBackAtOnce() {
    web.getUpdateConfigBuilder().setFailureAction(FailureAction.FAILURE_ACTION_ROLLBACK);
    updateTo(result(ROUTE_PROBE_RESULT_REFUSES).addLoopback(8080));
    assertThat(world.at("web", 1)).hasSize(2);
    assertThat(world.at("web", 3)).hasSize(1);
    assertThat(status().getMessage()).contains("only on a loopback address", "0.0.0.0:8080");
  }

  /// Such a check usually asks localhost, and so passes although no client gets an answer.
  @Test
  void aHealthCheckDoesNotHideAVersionOnLoopback() {
    web.getTaskTemplateBuilder()
        .getContainerSpecBuilder()
        .getHealthcheckBuilder()
        .addTest("CMD")
        .addTest("true");
    updateTo(result(ROUTE_PROBE_RESULT_REFUSES).addLoopback(8080));
    assertThat(world.at("web", 1)).hasSize(2);
    assertThat(status().getMessage()).contains("only on a loopback address");
  }

  @Test
  void aNewServiceThatExitsWithZeroFails() {
    web.getTaskTemplateBuilder()
        .getRestartPolicyBuilder()
        .setCondition(RestartCondition.RESTART_CONDITION_ON_FAILURE);
    world.create(web).work().running("web").forEach(world::complete);
    world.passWorking(ofMinutes(1));
    assertThat(convergence().getState()).isEqualTo(ConvergenceState.CONVERGENCE_STATE_FAILED);
    assertThat(convergence().getMessage()).contains("shop.test", "exited with code 0");
  }

  @Test
  void eachSlowStarterIsAwaited() {
    updateTo(result(ROUTE_PROBE_RESULT_REFUSES));
    world.passWorking(ofMinutes(2));
    probed(world.at("web", 2), result(ROUTE_PROBE_RESULT_ANSWERS));
    probed(List.of(world.slot("web", 2)), result(ROUTE_PROBE_RESULT_REFUSES));
    assertThat(world.passWorking(ofMinutes(2)).at("web", 1)).hasSize(1);
    probed(world.at("web", 2), result(ROUTE_PROBE_RESULT_ANSWERS));
    assertThat(world.at("web", 1)).isEmpty();
  }

  @Test
  void aTaskThatExitsBeforeItListensFailsTheUpdateAfterItsMonitorPeriodToo() {
    updateTo(result(ROUTE_PROBE_RESULT_REFUSES));
    var task = world.passWorking(ofSeconds(20)).at("web", 2).getFirst();
    var failed = task.getStatus().toBuilder().setState(TaskState.TASK_STATE_FAILED);
    world.change(ChangeSets.status(task, failed.build()));
    assertThat(world.passWorking(ofMinutes(1)).at("web", 1)).hasSize(2);
    assertThat(status().getState()).isEqualTo(UpdateState.UPDATE_STATE_PAUSED);
  }

  @Test
  void startFirstKeepsTheOldTaskUntilTheNewOneListens() {
    web.getUpdateConfigBuilder().setOrder(UpdateOrder.UPDATE_ORDER_START_FIRST);
    updateTo(result(ROUTE_PROBE_RESULT_REFUSES));
    assertThat(world.passWorking(ofMinutes(2)).at("web", 1)).hasSize(3);
    probed(world.at("web", 2), result(ROUTE_PROBE_RESULT_ANSWERS));
    assertThat(world.at("web", 1)).hasSize(2);
  }

  @Test
  void aNodeThatReportsNoProbeHoldsUpNoUpdate() {
    web.getUpdateConfigBuilder().setOrder(UpdateOrder.UPDATE_ORDER_START_FIRST);
    world.create(web).work().newArgs("web", "new").passWorking(ofSeconds(30));
    assertThat(status().getState()).isEqualTo(UpdateState.UPDATE_STATE_COMPLETED);
    assertThat(world.live("web")).hasSize(3);
  }

  @ParameterizedTest
  @ValueSource(strings = {"disabled", "maintenance"})
  void thePortIsNoCheckWith(String reason) {
    var check = web.getTaskTemplateBuilder().getContainerSpecBuilder().getHealthcheckBuilder();
    switch (reason) {
      case "disabled" -> check.addTest("NONE");
      default -> web.setRoutes(0, RouteText.parse("shop.test:8080,tls=off,maintenance"));
    }
    updateTo(result(ROUTE_PROBE_RESULT_REFUSES).addLoopback(8080));
    world.passWorking(ofSeconds(30));
    assertThat(status().getState()).isEqualTo(UpdateState.UPDATE_STATE_COMPLETED);
    assertThat(convergence().getState()).isEqualTo(ConvergenceState.CONVERGENCE_STATE_CONVERGED);
  }

  @Test
  void aNewServiceThatNeverListensFailsAndKeepsItsTasks() {
    var tasks = world.create(web).work().running("web");
    probed(tasks, result(ROUTE_PROBE_RESULT_REFUSES));
    world.passWorking(ofMinutes(9));
    assertThat(convergence().getState()).isEqualTo(ConvergenceState.CONVERGENCE_STATE_VERIFYING);
    world.passWorking(ofMinutes(1));
    assertThat(convergence().getState()).isEqualTo(ConvergenceState.CONVERGENCE_STATE_FAILED);
    assertThat(world.passWorking(ofMinutes(60)).running("web"))
        .map(Task::getId)
        .containsExactlyInAnyOrderElementsOf(tasks.stream().map(Task::getId).toList());
  }

  @Test
  void aRollbackOnlyWarnsOfADeadRoute() {
    web.getUpdateConfigBuilder().setFailureAction(FailureAction.FAILURE_ACTION_ROLLBACK);
    updateTo(result(ROUTE_PROBE_RESULT_REFUSES).addLoopback(8080));
    probed(world.at("web", 3), result(ROUTE_PROBE_RESULT_REFUSES));
    world.passWorking(ofSeconds(30));
    var request = ConvergenceRequest.newBuilder().setRollback(true).build();
    var outcome = Convergence.of(world.state(), world.service("web"), request, world.now());
    assertThat(outcome.getState()).isEqualTo(ConvergenceState.CONVERGENCE_STATE_CONVERGED);
    assertThat(outcome.getMessage()).contains("route shop.test does not answer");
  }

  @Test
  void aSlowStarterThatCrashesSoonAfterItAnswersCostsOneReplica() {
    world.cluster(5);
    updateTo(result(ROUTE_PROBE_RESULT_REFUSES));
    probed(world.passWorking(ofSeconds(20)).at("web", 2), result(ROUTE_PROBE_RESULT_ANSWERS));
    world.changeLeader().passWorking(ofSeconds(2));
    world.fail(world.at("web", 2).getFirst()).passWorking(ofMinutes(1));
    assertThat(world.at("web", 1)).hasSize(2);
    assertThat(status().getState()).isEqualTo(UpdateState.UPDATE_STATE_PAUSED);
  }
}
