package dev.skein.manager.stack;

import static dev.skein.proto.v1.DependencyCondition.DEPENDENCY_CONDITION_COMPLETED;
import static dev.skein.proto.v1.DeploymentState.DEPLOYMENT_STATE_DEPLOYING;
import static dev.skein.proto.v1.DeploymentState.DEPLOYMENT_STATE_FAILED;
import static java.time.Duration.ofDays;
import static java.time.Duration.ofSeconds;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.skein.common.time.Times;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.route.RouteText;
import dev.skein.model.service.Defaults;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.DeployStackResponse;
import dev.skein.proto.v1.EditSecretRequest;
import dev.skein.proto.v1.EditServiceRequest;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.RegistryAuth;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class EditAdmissionTest extends StackWorld {
  private final Principal.Builder caller =
      Principal.newBuilder().setUser("eve").setRole(UserRole.USER_ROLE_ADMIN);

  private EditAdmission edits() {
    return new EditAdmission(world.state(), ids, caller.build(), world.now());
  }

  private static EditServiceRequest.Builder of(String service) {
    return EditServiceRequest.newBuilder().setRef(service);
  }

  private static EditServiceRequest.Builder mode(String service, String value) {
    return of(service).putSetVariables("MODE", value);
  }

  private DeployStackResponse edit(EditServiceRequest.Builder request) throws Rejection {
    return commit(edits().edit(request.build()));
  }

  private DeployStackResponse editKey(String data, long seen) throws Rejection {
    var request = EditSecretRequest.newBuilder().setRef("key").setSeenIndex(seen);
    return commit(edits().edit(request.setData(ByteString.copyFromUtf8(data)).build()));
  }

  private Stack stack() {
    return requireNonNull(world.state().byName(Kinds.STACK, "shop"));
  }

  private List<String> variables(String name) {
    return service(name).getSpec().getTaskTemplate().getContainerSpec().getEnvList();
  }

  private void scaleByHand(String name, int replicas) throws Rejection {
    var spec = service(name).getSpec().toBuilder();
    spec.getModeBuilder().getReplicatedBuilder().setReplicas(replicas);
    var update = UpdateServiceRequest.newBuilder().setRef(name).setSpec(spec);
    admit(new Mutation.UpdateService(update.build(), world.now()));
    world.passWorking(ofSeconds(10));
  }

  @Test
  void anEditIsARevisionOfItsUserThatARollbackUndoes() throws Rejection {
    container("web").addEnv("MODE=slow").addEnv("OLD=1").addEnv("KEPT=1");
    deployed();
    var answer = edit(mode("web", "fast").addRemoveVariables("OLD").setLimitMemory("64m"));

    assertThat(answer.getRevision()).isEqualTo(2);
    assertThat(answer.getChanges(0).getFieldsList()).hasSize(3);
    assertThat(answer.getChanges(0).getReplacedTasksList()).containsExactly("web.1");
    assertThat(status().getState()).isEqualTo(DEPLOYMENT_STATE_DEPLOYING);
    finish();
    assertThat(variables("web")).containsExactly("MODE=fast", "KEPT=1");
    assertThat(Stacks.latest(stack()).getUser()).isEqualTo("eve");
    assertThat(RevisionDiff.ofRevision(world.state(), stack(), 0, 2).getChanges(0).getFieldsList())
        .isEqualTo(answer.getChanges(0).getFieldsList());

    rollBack(0);
    finish();
    assertThat(variables("web")).containsExactly("MODE=slow", "OLD=1", "KEPT=1");
    assertThat(Stacks.latest(stack()).getEdited()).isFalse();
    rollBack(0);
    finish();
    assertThat(variables("web")).contains("MODE=fast");
    assertThat(Stacks.latest(stack()).getEdited()).isTrue();
  }

  @Test
  void anEditLeavesAScaleAStopTheExpiryTheLoginsAndTheOrderAlone() throws Rejection {
    job("migrate");
    depend("web", "migrate", DEPENDENCY_CONDITION_COMPLETED);
    entry("db");
    file.setExpiresAfter(Times.proto(ofDays(7)));
    file.putRegistryAuths("registry.test", RegistryAuth.newBuilder().setUsername("u").build());
    deployed();
    scaleByHand("web", 3);
    world.change(ChangeSets.update(StopStartSteps.stopped(world.state(), service("db"))));
    var before = stack();
    var job = service("migrate");

    edit(mode("web", "fast"));
    finish();
    edit(mode("db", "fast"));
    finish();

    assertThat(Defaults.replicas(service("web").getSpec())).isEqualTo(3);
    assertThat(service("db").getStopped()).isTrue();
    assertThat(service("migrate")).isEqualTo(job);
    assertThat(stack().getExpiry()).isEqualTo(before.getExpiry());
    assertThat(stack().getRegistryAuthsMap()).hasSize(1).isEqualTo(before.getRegistryAuthsMap());
    assertThat(status().getOrderList()).hasSize(1).isEqualTo(status(1).getOrderList());
  }

  @Test
  void aFileThatHasTheEditChangesNothingAndEndsTheMark() throws Rejection {
    entry("web");
    deployed();
    edit(mode("web", "fast"));
    finish();
    assertThat(lines(dryRun().answer())).containsExactly("UPDATE web");
    var task = task("web").getId();

    container("web").addEnv("MODE=fast");
    assertThat(deployed().getChangesList()).isEmpty();
    assertThat(task("web").getId()).isEqualTo(task);
    assertThat(Stacks.latest(stack()).getEdited()).isFalse();
    assertThat(dryRun().changes()).isEmpty();
  }

  @Test
  void aCompletedJobDoesNotRunAgain() throws Rejection {
    job("migrate");
    deployed();
    assertThat(edit(mode("migrate", "fast")).getWarningsList())
        .contains("job migrate has completed, and does not run again for this change");
    world.passWorking(ofSeconds(10));
    assertThat(world.state().tasks().values()).noneMatch(TaskStates::isLive);
    finish();
  }

  /// Otherwise the next deployment would take the migration for done.
  @Test
  void aFailedJobRunsWithTheEdit() throws Rejection {
    job("migrate");
    deploy();
    for (var round = 0; round < 10 && status().getState() != DEPLOYMENT_STATE_FAILED; round++) {
      world.passWorking(ofSeconds(30));
      world.state().tasks().values().stream().filter(TaskStates::isRunning).forEach(world::fail);
      world.passWorking(ofSeconds(0));
    }
    assertThat(edit(mode("migrate", "fast")).getWarningsList())
        .contains(
            "job migrate begins a new run with this change",
            "the deployment of revision 1 has failed, and this change does not complete it");
    world.passWorking(ofSeconds(10));
    assertThat(status().getState()).isEqualTo(DEPLOYMENT_STATE_DEPLOYING);
    finish();
  }

  @Test
  void anEditWhoseTasksCrashFailsItsRevision() throws Rejection {
    spec("web").getUpdateConfigBuilder().setMonitor(Times.proto(ofSeconds(30)));
    deployed();
    edit(mode("web", "wrong"));
    world.passWorking(ofSeconds(2));
    crash("web");
    assertThat(status().getState()).isEqualTo(DEPLOYMENT_STATE_FAILED);
  }

  @Test
  void aSecretGetsAVersionThatARollbackTakesBack() throws Rejection {
    secret("first");
    useSecret("web");
    job("migrate");
    useSecret("migrate");
    entry("db");
    deployed();
    var run = service("migrate").getJobStatus();

    assertThat(editKey("first", 0).getChangesList()).isEmpty();
    assertThatThrownBy(() -> editKey("", 0)).hasMessageContaining("is empty");
    var answer = editKey("second", 0);
    assertThat(lines(answer))
        .containsExactlyInAnyOrder("UPDATE key", "UPDATE web", "UPDATE migrate");
    assertThat(answer.getChangesList()).filteredOn(each -> each.getReplacedCount() > 0).hasSize(1);
    finish();
    assertThat(secretOf("web")).isEqualTo("second");
    assertThat(service("migrate").getJobStatus()).isEqualTo(run);
    assertThat(
            answer.toString() + stack() + Stacks.definition(world.state(), Stacks.latest(stack())))
        .doesNotContain("\"second\"");

    rollBack(0);
    finish();
    assertThat(secretOf("web")).isEqualTo("first");
  }

  @Test
  void whatHasChangedSinceTheDifferenceIsRefused() throws Rejection {
    secret("first");
    useSecret("web");
    entry("db");
    deployed();
    var seen = edits().edit(mode("web", "fast").build()).answer().getSeenIndex();
    scaleByHand("web", 2);

    assertThatThrownBy(() -> edit(mode("web", "fast").setSeenIndex(seen)))
        .hasMessageContaining("service web has changed since");
    assertThatThrownBy(() -> editKey("second", seen)).hasMessageContaining("service web has");
    assertThat(edit(mode("db", "fast").setSeenIndex(seen)).getRevision()).isEqualTo(3);
    var later = world.state().index();
    editKey("second", later);
    assertThatThrownBy(() -> editKey("third", later)).hasMessageContaining("secret key has");
  }

  @Test
  void anEditFollowsAnotherButNoRunningDeployment() throws Rejection {
    entry("web");
    deployed();
    entry("db");
    deploy();
    assertThatThrownBy(() -> edit(mode("web", "a"))).hasMessageContaining("deploying revision 2");
    finish();
    edit(mode("web", "a"));
    assertThat(edit(mode("web", "b")).getRevision()).isEqualTo(4);
    assertThat(edits().edit(mode("web", "b").build()).changes()).isEmpty();
    finish();
  }

  @Test
  void aServiceWithoutAStackGetsAPreviousSpec() throws Rejection {
    createByHand(spec("web").putLabels("skein.route", "label.test:80"));
    var before = service("web").getSpec();
    var answer = edit(of("web").addAddRoutes("a.test:80").addAddRoutes("b.test:80"));
    assertThat(answer.getRevision()).isZero();
    assertThat(service("web").getPreviousSpec()).isEqualTo(before);

    edit(of("web").addRemoveRoutes("a.test").addAddRoutes("b.test:81,h2c"));
    assertThat(service("web").getSpec().getRoutesList().stream().map(RouteText::format))
        .containsExactly("b.test:81,h2c", "label.test:80");
    assertThatThrownBy(() -> edit(of("web").addRemoveRoutes("label.test")))
        .hasMessageContaining("a label makes it");
    assertThatThrownBy(() -> edit(of("web").addAddRoutes("label.test:81")))
        .hasMessageContaining("label.test");
  }

  @ParameterizedTest
  @ValueSource(strings = {"maintenance", "hsts", "cors", "compress", "https", "request-header=A:"})
  void anOptionWithoutAValueIsADifference(String option) throws Rejection {
    spec("web").addRoutes(RouteText.parse("a.test:80"));
    deployed();
    assertThat(lines(edit(of("web").addAddRoutes("a.test:80," + option))))
        .containsExactly("UPDATE web");
    assertThat(RouteText.format(service("web").getSpec().getRoutes(0)))
        .isEqualTo("a.test:80," + option);
  }

  @Test
  void wrongTextIsRefusedWithItsCause() throws Rejection {
    entry("web");
    deployed();
    assertThatThrownBy(() -> edit(of("web").putSetVariables("A=B", "c")))
        .hasMessageContaining("name");
    assertThatThrownBy(() -> edit(of("web").addRemoveVariables("A")))
        .hasMessageContaining("no variable A");
    assertThatThrownBy(() -> edit(of("web").setLimitCpu("lots")))
        .isInstanceOf(Rejection.class)
        .hasMessageContaining("invalid number of CPUs");
    assertThatThrownBy(() -> edit(of("web").setLimitPids(-5))).isInstanceOf(Rejection.class);
    assertThatThrownBy(() -> edit(of("web").addAddRoutes("a.test:80,stiky")))
        .hasMessageContaining("did you mean sticky");
  }

  @Test
  void aDeployerHasTheRightsOfTheCommands() throws Rejection {
    secret("first");
    useSecret("agent");
    // Only the container is within a deployer's rights, and not the process.
    spec("web").getTaskTemplateBuilder().clear().getContainerSpecBuilder().setImage("nginx");
    deployed();
    caller.setRole(UserRole.USER_ROLE_DEPLOYER).addStacks("other");
    assertThatThrownBy(() -> edit(mode("web", "fast"))).hasMessageContaining("not found");
    assertThatThrownBy(() -> editKey("second", 0)).hasMessageContaining("not found");

    caller.addStacks("shop");
    assertThatThrownBy(() -> edit(mode("agent", "fast")))
        .hasMessageContaining("rights that you lack");
    assertThatThrownBy(() -> editKey("second", 0)).hasMessageContaining("rights that you lack");
    edit(mode("web", "fast"));
    finish();
  }
}
