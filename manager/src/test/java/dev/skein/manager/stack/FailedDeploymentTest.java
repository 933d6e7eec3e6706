package dev.skein.manager.stack;

import static dev.skein.proto.v1.DependencyCondition.DEPENDENCY_CONDITION_HEALTHY;
import static dev.skein.proto.v1.DeploymentState.DEPLOYMENT_STATE_DEPLOYING;
import static dev.skein.proto.v1.DeploymentState.DEPLOYMENT_STATE_FAILED;
import static dev.skein.proto.v1.StackServiceState.STACK_SERVICE_STATE_FAILED;
import static dev.skein.proto.v1.TaskState.TASK_STATE_FAILED;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.proto.v1.RestartCondition;
import dev.skein.proto.v1.StackServiceStatus;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ChangeSets;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/// What a failed deployment says about its services.
class FailedDeploymentTest extends StackWorld {
  private void withoutRestarts(String... names) {
    for (var name : names) {
      spec(name)
          .getTaskTemplateBuilder()
          .getRestartPolicyBuilder()
          .setCondition(RestartCondition.RESTART_CONDITION_NONE);
    }
  }

  private String exit(String name, int code) {
    var task = task(name);
    world.report(task, TASK_STATE_FAILED, "exit code " + code).settle();
    return task.getId();
  }

  @Test
  void servicesThatCrashAreAllNamedEvenWithTriesLeft() throws Exception {
    entry("api");
    entry("web");
    deploy();
    world.work();
    for (var i = 0; i < 2; i++) {
      exit("api", 3);
      exit("web", 4);
      world.passWorking(ofSeconds(5));
    }
    exit("api", 3);
    assertThat(status().getMessage()).isEqualTo("api: exit code 3; web: exit code 4");
    assertThat(status().getServicesList())
        .allMatch(each -> each.getState() == STACK_SERVICE_STATE_FAILED)
        .extracting(StackServiceStatus::getMessage)
        .containsExactly(
            "its task has failed 3 times: exit code 3", "its task has failed 2 times: exit code 4");
  }

  @Test
  void aServiceThatBreaksAMomentLaterIsNamedToo() throws Exception {
    withoutRestarts("api", "web");
    deploy();
    world.work();
    var first = exit("api", 3);
    world.pass(Duration.ofMillis(500)).changeLeader();
    assertThat(status().getState()).isEqualTo(DEPLOYMENT_STATE_DEPLOYING);
    assertThat(status().getServicesCount()).isEqualTo(2);
    var second = exit("web", 4);
    assertThat(status().getMessage()).isEqualTo("api: exit code 3; web: exit code 4");
    assertThat(status().getFailedTaskId()).isEqualTo(first);
    assertThat(status().getServicesList())
        .extracting(StackServiceStatus::getFailedTaskId)
        .containsExactly(first, second);
  }

  @Test
  void theWaitIsBoundedAndAFailureStandsMeanwhile() throws Exception {
    entry("api");
    entry("slow");
    deploy();
    world.settle();
    for (var i = 0; i < 3; i++) {
      world.pass(ofSeconds(5));
      world.report(task("api"), TaskState.TASK_STATE_REJECTED, "no such image").settle();
    }
    world.pass(StackPlanner.OUTCOME_WAIT.minusSeconds(1));
    workExcept("slow");
    assertThat(status().getState()).isEqualTo(DEPLOYMENT_STATE_DEPLOYING);
    world.pass(ofSeconds(1));
    assertThat(status().getMessage())
        .isEqualTo("api: its task has failed 3 times: no such image; still starting: slow");
  }

  @Test
  void removingTheBrokenServiceDoesNotResumeTheDeployment() throws Exception {
    withoutRestarts("api", "web");
    deploy();
    world.work();
    exit("api", 3);
    var api = Objects.requireNonNull(world.state().serviceByName("api"));
    world.change(ChangeSets.update(api.toBuilder().setPendingDelete(true).build()));
    world.settle();
    world.pass(StackPlanner.OUTCOME_WAIT);
    assertThat(world.state().serviceByName("api")).isNull();
    assertThat(status().getState()).isEqualTo(DEPLOYMENT_STATE_FAILED);
    assertThat(status().getMessage()).startsWith("api: ");
  }

  @Test
  void servicesBehindABrokenOneSayWhyTheyWereNotDeployed() throws Exception {
    withoutRestarts("db");
    depend("api", "db", DEPENDENCY_CONDITION_HEALTHY);
    depend("web", "api", DEPENDENCY_CONDITION_HEALTHY);
    deploy();
    world.settle();
    exit("db", 1);
    assertThat(status().getMessage()).endsWith("; blocked by a failed dependency: api, web");
    assertThat(status().getServices(2).getMessage())
        .isEqualTo("not deployed, because db has failed");
  }

  @Test
  void aRollbackWaitsForNoOtherService() throws Exception {
    entry("base");
    deployed();
    withoutRestarts("api", "web");
    file.setRollbackOnFailure(true);
    deploy();
    world.work();
    exit("api", 3);
    assertThat(status(2).getRollbackRevision()).isEqualTo(3);
    assertThat(status(2).getMessage()).endsWith("; still starting: web");
  }

  @Test
  void longCausesLeaveRoomForTheOtherServicesInANotification() {
    var broken =
        IntStream.rangeClosed(1, 12)
            .mapToObj(i -> new FailureSummary.Broken("shop_s" + i, "", "x".repeat(1000)))
            .toList();
    assertThat(new FailureSummary(broken, List.of(), List.of()).text())
        .hasSizeLessThan(400)
        .contains("shop_s1: xxx", "shop_s5: xxx")
        .endsWith("; also failed: shop_s6, shop_s7, shop_s8, shop_s9, shop_s10 and 2 more");
  }
}
