package dev.skein.manager.stack;

import static dev.skein.proto.v1.DependencyCondition.DEPENDENCY_CONDITION_COMPLETED;
import static dev.skein.proto.v1.DependencyCondition.DEPENDENCY_CONDITION_HEALTHY;
import static dev.skein.proto.v1.DependencyCondition.DEPENDENCY_CONDITION_STARTED;
import static dev.skein.proto.v1.DeploymentState.DEPLOYMENT_STATE_DEPLOYED;
import static dev.skein.proto.v1.DeploymentState.DEPLOYMENT_STATE_DEPLOYING;
import static dev.skein.proto.v1.DeploymentState.DEPLOYMENT_STATE_FAILED;
import static dev.skein.proto.v1.DeploymentState.DEPLOYMENT_STATE_SUPERSEDED;
import static dev.skein.proto.v1.TaskState.TASK_STATE_RUNNING;
import static dev.skein.proto.v1.TaskState.TASK_STATE_STARTING;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.common.time.Times;
import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.service.state.JobRuns;
import dev.skein.proto.v1.FailureAction;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.ObjectKind;
import dev.skein.proto.v1.RemoveObjectRequest;
import dev.skein.proto.v1.RestartCondition;
import dev.skein.proto.v1.RevisionSummary;
import dev.skein.proto.v1.StackServiceStatus;
import dev.skein.state.Kinds;
import java.util.List;
import org.junit.jupiter.api.Test;

class StackPlannerTest extends StackWorld {
  @Test
  void eachServiceWaitsForItsDependenciesWhoeverLeads() throws Exception {
    job("migrate");
    depend("web", "migrate", DEPENDENCY_CONDITION_COMPLETED);
    depend("migrate", "db", DEPENDENCY_CONDITION_HEALTHY);
    depend("admin", "db", DEPENDENCY_CONDITION_STARTED);
    entry("cache");
    file.getContentBuilder().addNetworksBuilder().setName("net");
    spec("db").getTaskTemplateBuilder().addNetworksBuilder().setTarget("net");
    deploy();
    world.settle().changeLeader().settle();
    assertThat(names()).containsExactly("cache", "db");
    assertThat(status().getServicesList())
        .extracting(StackServiceStatus::getMessage)
        .contains("waits for db to be healthy", "waits for migrate to complete");

    world.report(task("db"), TASK_STATE_STARTING, "").changeLeader().settle();
    assertThat(names()).containsExactly("admin", "cache", "db");
    world.work();
    assertThat(names()).containsExactly("admin", "cache", "db", "migrate");
    world.complete(task("migrate")).changeLeader().work();
    assertThat(names()).contains("web");
    assertThat(status().getState()).isEqualTo(DEPLOYMENT_STATE_DEPLOYING);
    world.passWorking(ofSeconds(1));
    assertThat(status().getState()).isEqualTo(DEPLOYMENT_STATE_DEPLOYED);

    world.fail(task("db")).fail(task("web")).pass(ofSeconds(5));
    workExcept("db");
    assertThat(task("web").getStatus().getState()).isEqualTo(TASK_STATE_RUNNING);
  }

  @Test
  void aNewSecretReachesTheStackInOrderAndOthersAtOnce() throws Exception {
    secret("old");
    depend("web", "db", DEPENDENCY_CONDITION_HEALTHY);
    useSecret("web");
    deployed();
    createByHand(service("web").getSpec().toBuilder().setName("other").clearLabels());
    world.work();

    secret("new");
    container("db").addEnv("A=1");
    container("web").addEnv("A=1");
    assertThat(lines(deploy()))
        .containsExactly("UPDATE key", "UPDATE db", "UPDATE web", "UPDATE other");
    workExcept("db");
    assertThat(secretOf("other")).isEqualTo("new");
    assertThat(secretOf("web")).isEqualTo("old");
    finish();
    assertThat(secretOf("web")).isEqualTo("new");
    assertThat(service("web").getSpecVersion()).isEqualTo(2);
  }

  @Test
  void aFailureTakesAllBackAndRunsNoOldMigration() throws Exception {
    secret("old");
    job("migrate");
    depend("web", "migrate", DEPENDENCY_CONDITION_COMPLETED);
    useSecret("web");
    deployed();

    secret("new");
    container("migrate").addEnv("SCHEMA=2");
    entry("added");
    file.setRollbackOnFailure(true).getContentBuilder().addNetworksBuilder().setName("net");
    deploy();
    world.work().complete(task("migrate")).work();
    var broken = task("web");
    world.fail(broken).settle();
    assertThat(status(2).getState()).isEqualTo(DEPLOYMENT_STATE_FAILED);
    assertThat(status(2).getMessage())
        .startsWith("web: service update paused")
        .contains("exit code 1");
    assertThat(status(2).getFailedTaskId()).isEqualTo(broken.getId());
    assertThat(status(2).getRollbackRevision()).isEqualTo(3);

    world.passWorking(ofSeconds(20));
    assertThat(status(3).getState()).isEqualTo(DEPLOYMENT_STATE_DEPLOYED);
    assertThat(names()).containsExactly("migrate", "web");
    assertThat(status(3).getServices(0).getMessage()).isEqualTo("job is not run again");
    assertThat(secretOf("web")).isEqualTo("old");
    assertThat(world.state().byName(Kinds.NETWORK, "net")).isNull();
    assertThat(service("migrate").getSpec().getTaskTemplate().getContainerSpec().getEnvList())
        .isEmpty();
    assertThat(world.tasks(service("migrate").getId()))
        .noneMatch(task -> task.getSpecVersion() == 3);

    assertThat(lines(deployed())).contains("UPDATE migrate", "UPDATE key", "CREATE added");
  }

  @Test
  void anUpdateThatRollsItselfBackFailsAtOnce() throws Exception {
    spec("web").getUpdateConfigBuilder().setFailureAction(FailureAction.FAILURE_ACTION_ROLLBACK);
    deployed();
    container("web").addEnv("A=1");
    deploy();
    var broken = world.work().slot(service("web").getId(), 1);
    world.fail(broken).settle();
    assertThat(status().getMessage()).startsWith("web: update rolled back");
    assertThat(status().getFailedTaskId()).isEqualTo(broken.getId());
    world.passWorking(ofSeconds(20));
    assertThat(lines(deployed())).containsExactly("UPDATE web");
  }

  @Test
  void aNewServiceMayCrashTwiceAndTheFirstRevisionHasNoWayBack() throws Exception {
    entry("web");
    file.setRollbackOnFailure(true);
    deploy();
    world.work();
    crash("web");
    crash("web");
    assertThat(status().getState()).isEqualTo(DEPLOYMENT_STATE_DEPLOYING);
    var last = task("web");
    world.fail(last).settle();
    assertThat(status().getMessage())
        .isEqualTo(
            "web: its task has failed 3 times: exit code 1; there is no successful revision to roll"
                + " back to");
    assertThat(status().getFailedTaskId()).isEqualTo(last.getId());

    // Earlier failures don't count against the next deployment.
    assertThat(deployed().getRevision()).isEqualTo(2);
  }

  @Test
  void aServiceMayCrashForAsLongAsAnotherOneStarts() throws Exception {
    entry("web");
    entry("db");
    deploy();
    world.settle();
    for (var i = 0; i < 6; i++) {
      workExcept("db");
      world.fail(task("web")).pass(ofSeconds(5));
    }
    world.work();
    for (var i = 0; i < 6; i++) {
      crash("web");
    }
    assertThat(status().getState()).isEqualTo(DEPLOYMENT_STATE_DEPLOYING);
    crash("web");
    assertThat(status().getState()).isEqualTo(DEPLOYMENT_STATE_FAILED);
  }

  @Test
  void aJobRunsAgainOnlyAfterAChangeOrAFailure() throws Exception {
    job("migrate");
    spec("migrate")
        .getTaskTemplateBuilder()
        .getRestartPolicyBuilder()
        .setCondition(RestartCondition.RESTART_CONDITION_NONE);
    depend("web", "migrate", DEPENDENCY_CONDITION_COMPLETED);
    deploy();
    world.work().fail(task("migrate")).settle();
    assertThat(status().getMessage()).startsWith("migrate: job failed");
    assertThat(names()).containsExactly("migrate");

    deployed();
    assertThat(JobRuns.iteration(service("migrate"))).isEqualTo(1);
    container("web").addEnv("A=1");
    assertThat(lines(deployed())).containsExactly("UPDATE web");
    assertThat(JobRuns.iteration(service("migrate"))).isEqualTo(1);
  }

  @Test
  void theTimeoutStartsAgainAfterAColdStart() throws Exception {
    depend("web", "db", DEPENDENCY_CONDITION_HEALTHY);
    file.setTimeout(Times.proto(ofSeconds(40)));
    deploy();
    world.settle().standstill(ofSeconds(600)).pass(ofSeconds(39));
    assertThat(status().getState()).isEqualTo(DEPLOYMENT_STATE_DEPLOYING);
    world.pass(ofSeconds(1));
    assertThat(status().getState()).isNotEqualTo(DEPLOYMENT_STATE_DEPLOYING);
  }

  @Test
  void theTimeoutNamesWhatWasAwaited() throws Exception {
    depend("web", "db", DEPENDENCY_CONDITION_HEALTHY);
    file.setTimeout(Times.proto(ofSeconds(40)));
    deploy();
    world.settle().report(task("db"), TASK_STATE_STARTING, "").pass(ofSeconds(40));
    assertThat(status().getMessage())
        .startsWith("not deployed within 40s: db has 0 of 1 tasks")
        .endsWith("; web waits for db to be healthy");
    assertThat(status().getFailedTaskId()).isEqualTo(task("db").getId());
  }

  @Test
  void anOptionalDependencyThatFailsHoldsNobodyUp() throws Exception {
    depend("web", "cache", DEPENDENCY_CONDITION_HEALTHY).setOptional(true);
    spec("cache")
        .getTaskTemplateBuilder()
        .getRestartPolicyBuilder()
        .setCondition(RestartCondition.RESTART_CONDITION_NONE);
    deploy();
    world.settle().fail(task("cache")).passWorking(ofSeconds(2));
    assertThat(task("web").getStatus().getState()).isEqualTo(TASK_STATE_RUNNING);
    assertThat(status().getMessage()).startsWith("cache: service failed");
  }

  @Test
  void restartReplacesTheDependantAfterItsDependency() throws Exception {
    depend("web", "db", DEPENDENCY_CONDITION_HEALTHY).setRestart(true);
    depend("admin", "db", DEPENDENCY_CONDITION_HEALTHY);
    deployed();
    var web = task("web").getId();
    container("db").addEnv("A=1");
    assertThat(lines(deploy())).containsExactly("UPDATE db", "UPDATE web");
    workExcept("db");
    assertThat(task("web").getId()).isEqualTo(web);
    finish();
    assertThat(task("web").getId()).isNotEqualTo(web);
    assertThat(dryRun().changes()).isEmpty();
  }

  @Test
  void aCanaryEndsTheDeploymentAndHoldsNoRollback() throws Exception {
    spec("web").getUpdateConfigBuilder().setCanary(1);
    spec("web").getModeBuilder().getReplicatedBuilder().setReplicas(3);
    deployed();
    container("web").addEnv("A=1");
    deployed();
    assertThat(status().getServices(0).getMessage()).contains("waits to be promoted");
    assertThat(deployed().getWarningsList())
        .singleElement()
        .asString()
        .contains("only its canaries");
    world.promote(service("web").getId()).passWorking(ofSeconds(30));
    rollBack(0);
    finish();
    assertThat(world.at(service("web").getId(), 3)).hasSize(3);
  }

  @Test
  void portsMoveBetweenServicesInAnyOrder() throws Exception {
    publish("one", 8001);
    publish("two", 8002);
    deployed();
    publish("one", 8002);
    publish("two", 8001);
    deployed();
    assertThat(service("one").getEndpoint().getPorts(0).getPublishedPort()).isEqualTo(8002);

    drop("one");
    publish("renamed", 8002);
    assertThatThrownBy(this::dryRun).hasMessageContaining("already in use by service 'one'");
    file.setPrune(true);
    deployed();
    assertThat(names()).containsExactly("renamed", "two");
  }

  @Test
  void anotherModeMakesAnotherServiceOnceTheTasksHaveStopped() throws Exception {
    entry("work");
    deployed();
    job("work");
    assertThat(deploy().getLossesList())
        .singleElement()
        .matches(Loss::getNeedsConsent)
        .matches(loss -> loss.getText().contains("removed and created again"));
    world.settle();
    assertThat(names()).isEmpty();
    finish();
    assertThat(JobRuns.isJob(service("work"))).isTrue();
  }

  @Test
  void pruningComesLastAndARollbackBringsItsSecretBack() throws Exception {
    secret("old");
    useSecret("gone");
    entry("web");
    deployed();
    drop("gone");
    container("web").addEnv("A=1");
    file.setPrune(true).getContentBuilder().clearSecrets();
    assertThat(lines(deploy())).containsExactly("UPDATE web", "REMOVE gone", "REMOVE key");
    workExcept("web");
    assertThat(names()).contains("gone");
    finish();
    world.passWorking(ofMinutes(5));
    assertThat(world.state().byName(Kinds.SECRET, "key")).isNull();

    assertThat(lines(rollBack(0))).containsExactly("CREATE key", "CREATE gone", "UPDATE web");
    finish();
    assertThat(secretOf("gone")).isEqualTo("old");
  }

  @Test
  void changesByHandStayUntilTheNextDeployment() throws Exception {
    entry("web");
    entry("db");
    deployed();
    removeByHand("db");
    world.scale(service("web").getId(), 4).changeLeader().passWorking(ofMinutes(20));
    assertThat(names()).containsExactly("web");
    assertThat(lines(deployed())).containsExactly("UPDATE web", "CREATE db");
  }

  @Test
  void theStackGoesWithItsLastObjectEvenDuringADeployment() throws Exception {
    depend("web", "db", DEPENDENCY_CONDITION_HEALTHY);
    secret("old");
    deploy();
    world.settle();
    removeByHand("db");
    world.work();
    assertThat(status().getMessage()).isEqualTo("service db was removed during the deployment");
    var removal =
        RemoveObjectRequest.newBuilder().setKind(ObjectKind.OBJECT_KIND_SECRET).setRef("key");
    admit(new Mutation.RemoveObject(removal.build()));
    world.work();
    assertThat(StackViews.list(ReadScope.all(world.state())).getStacksList()).isEmpty();
    world.pass(StackPlanner.UPLOAD_TIME);
    assertThat(world.state().objects(Kinds.STACK_DEFINITION).values()).isEmpty();
  }

  @Test
  void aStackOfAHundredServicesKeepsTenRevisionsAndTheLastGoodOne() throws Exception {
    for (var i = 0; i < 100; i++) {
      container("web" + i).addEnv("A=" + "a".repeat(2_000));
    }
    secret("0");
    deployed();
    for (var i = 1; i <= 12; i++) {
      secret(Integer.toString(i));
      deploy();
    }
    assertThat(status(12).getState()).isEqualTo(DEPLOYMENT_STATE_SUPERSEDED);
    assertThat(
            StackViews.history(ReadScope.all(world.state()), "shop", world.now())
                .getRevisionsList())
        .extracting(RevisionSummary::getRevision)
        .containsExactly(1L, 4L, 5L, 6L, 7L, 8L, 9L, 10L, 11L, 12L, 13L);
    world.passWorking(ofMinutes(2));
    assertThat(world.state().objects(Kinds.STACK_DEFINITION).size()).isEqualTo(11);
    assertThat(world.state().objects(Kinds.SECRET).size()).isEqualTo(11);
  }

  @Test
  void aServiceThatIsNotRestartedIsDoneWhenItCompletes() throws Exception {
    spec("init")
        .getTaskTemplateBuilder()
        .getRestartPolicyBuilder()
        .setCondition(RestartCondition.RESTART_CONDITION_NONE);
    depend("web", "init", DEPENDENCY_CONDITION_COMPLETED);
    for (var version : List.of("A=1", "A=2")) {
      container("init").addEnv(version);
      deploy();
      world.passWorking(ofSeconds(3));
      assertThat(status().getState()).isEqualTo(DEPLOYMENT_STATE_DEPLOYING);
      world.complete(task("init"));
      finish();
      assertThat(status().getServices(0).getMessage()).isEqualTo("exited with code 0");
      assertThat(dryRun().changes()).isEmpty();
    }
  }

  @Test
  void theOrderOfPortsCountsWhereATaskUsesTheFirst() throws Exception {
    spec("image").getTaskTemplateBuilder().setRuntime("container");
    container("image").setImage("nginx");
    spec("process").getTaskTemplateBuilder().setRuntime("process");
    for (var name : List.of("image", "process")) {
      spec(name).getEndpointSpecBuilder().addPortsBuilder().setTargetPort(80);
      spec(name).getEndpointSpecBuilder().addPortsBuilder().setTargetPort(81);
    }
    deployed();
    var before = task("process").getId();

    for (var name : List.of("image", "process")) {
      var endpoint = spec(name).getEndpointSpecBuilder();
      var reversed = List.copyOf(endpoint.getPortsList()).reversed();
      endpoint.clearPorts().addAllPorts(reversed);
    }
    assertThat(lines(deployed())).containsExactly("UPDATE process");
    assertThat(task("process").getId()).isNotEqualTo(before);
  }
}
