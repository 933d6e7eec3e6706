package dev.skein.manager.stack;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.migration.Migration;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.CreateRunRequest;
import dev.skein.proto.v1.DependencyCondition;
import dev.skein.proto.v1.FailureAction;
import dev.skein.proto.v1.FieldChange;
import dev.skein.proto.v1.RenewRunRequest;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// A firewall exception is an admin's grant, which deployments keep and no deployer can add.
class GrantedExceptionsTest extends DeployerWorld {
  private static final String WEB = "shop_web";
  private static final String PORT = "host-firewall:8080/tcp";

  GrantedExceptionsTest() throws Rejection {
    entry(WEB).setSpec(named(WEB));
    publish(WEB, 8080);
    deployed();
  }

  private void grant(String... exceptions) throws Rejection {
    isAdmin = true;
    update(WEB, spec -> spec.clearTaskFirewallAllow().addAllTaskFirewallAllow(List.of(exceptions)));
    isAdmin = false;
  }

  private void deployedByAdmin() throws Rejection {
    isAdmin = true;
    deployed();
    isAdmin = false;
  }

  private List<String> exceptions() {
    return service(WEB).getSpec().getTaskFirewallAllowList();
  }

  private void setImage(String image) throws Rejection {
    update(WEB, spec -> spec.getTaskTemplateBuilder().getContainerSpecBuilder().setImage(image));
  }

  @Test
  void aDeployersDeploymentThatOutlastsAnUpgradeGetsItsExceptions() throws Rejection {
    entry("shop_late").setSpec(named("shop_late"));
    container(WEB).setImage("nginx:2");
    depend("shop_late", WEB, DependencyCondition.DEPENDENCY_CONDITION_STARTED);
    deploy();
    var pending = world.state().cluster().toBuilder().setExceptionsPending(true);
    world.change(ChangeSets.update(pending.build()));
    while (world.state().cluster().getExceptionsPending()) {
      Migration.nextChanges(world.state(), FeatureLevels.PROGRAM, world.now())
          .forEach(world::change);
    }
    assertThat(world.state().serviceByName("shop_late")).isNull();

    finish();

    assertThat(service("shop_late").getUnconfirmedExceptionsList())
        .containsExactly("metadata", "ports");
  }

  @Test
  void aDeployerDeploysScalesUpdatesAndRollsBackWithThem() throws Rejection {
    grant("metadata", "host-firewall:8080");
    assertThat(dryRun().changes()).isEmpty();

    container(WEB).setImage("nginx:2");
    var deployment = deployed();
    assertThat(deployment.getChanges(0).getFieldsList())
        .extracting(FieldChange::getPath)
        .containsExactly("TaskTemplate.ContainerSpec.Image");
    rollBack(1);
    finish();
    scale(WEB, 2);
    setImage("nginx:3");
    rollBackService(WEB);

    assertThat(exceptions()).containsExactly("metadata", PORT);
  }

  @Test
  void aDeployerAddsNone() throws Rejection {
    grant("metadata");

    assertThatThrownBy(() -> update(WEB, spec -> spec.addTaskFirewallAllow("ports")))
        .hasMessageContaining("only an admin may set the exception ports");
    assertThatThrownBy(() -> create(named("shop_new").addTaskFirewallAllow("metadata")))
        .hasMessageContaining("only an admin may set the exception metadata");
    spec(WEB).addTaskFirewallAllow(PORT);
    assertThatThrownBy(this::dryRun).hasMessageContaining("--task-firewall-allow-add " + PORT);
  }

  @Test
  void aFileDropsOnlyWhatItHad() throws Rejection {
    spec(WEB).addTaskFirewallAllow("metadata");
    deployedByAdmin();
    grant("metadata", "ports");

    spec(WEB).clearTaskFirewallAllow();
    deployed();
    assertThat(exceptions()).containsExactly("ports");

    grant("metadata");
    assertThat(dryRun().changes()).as("a later grant is not the file's").isEmpty();
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void noRollbackRestoresAClosedOne(boolean byAdmin) throws Rejection {
    spec(WEB).addTaskFirewallAllow("metadata");
    deployedByAdmin();
    container(WEB).setImage("nginx:2");
    deployed();
    grant();
    isAdmin = byAdmin;

    rollBackService(WEB);
    assertThat(exceptions()).isEmpty();
    assertThat(rollBack(2).getWarningsList())
        .anyMatch(it -> it.contains("--task-firewall-allow-add metadata shop_web"));
    finish();

    assertThat(exceptions()).isEmpty();
  }

  @Test
  void anAutomaticRollbackKeepsThePresentOnes() throws Rejection {
    grant("metadata");
    update(
        WEB,
        spec -> {
          spec.getUpdateConfigBuilder().setFailureAction(FailureAction.FAILURE_ACTION_ROLLBACK);
          spec.getTaskTemplateBuilder().getContainerSpecBuilder().setImage("broken");
        });
    grant("ports");
    world.passWorking(Duration.ofSeconds(1));

    crash(WEB);

    assertThat(UpdateStates.hasRolledBackByItself(service(WEB))).isTrue();
    assertThat(exceptions()).containsExactly("ports");
  }

  @Test
  void aStepUndoesNothingThatAnAdminDidAfterTheDeploymentBegan() throws Rejection {
    grant("metadata");
    container(WEB).setImage("nginx:2");
    beginWaitingDeployment();

    grant("ports");
    finish();

    assertThat(exceptions()).containsExactly("ports");
    assertThat(service(WEB).getSpec().getTaskTemplate().getContainerSpec().getImage())
        .isEqualTo("nginx:2");
  }

  /// Begins a deployment whose step for the web service waits for another service.
  private void beginWaitingDeployment() throws Rejection {
    entry("shop_db").setSpec(named("shop_db"));
    depend(WEB, "shop_db", DependencyCondition.DEPENDENCY_CONDITION_STARTED);
    deploy();
    assertThat(service(WEB).getDeployment().getRevision()).isEqualTo(1);
  }

  @Test
  void aChangeOfModeKeepsThem() throws Rejection {
    grant("metadata", PORT);
    var id = service(WEB).getId();

    spec(WEB).getModeBuilder().getGlobalBuilder();
    deployed();

    assertThat(service(WEB).getId()).isNotEqualTo(id);
    assertThat(exceptions()).containsExactly("metadata", PORT);
    assertThat(world.state().byName(Kinds.STACK, "shop").getHeldExceptionsList()).isEmpty();
  }

  @Test
  void aRemovedServiceReturnsWithoutThem() throws Rejection {
    grant("metadata");
    removeByHand(WEB);
    world.passWorking(Duration.ofSeconds(30));

    deployed();

    assertThat(exceptions()).isEmpty();
  }

  @Test
  void aRunSharesThemUntilTheyAreClosed() throws Rejection {
    grant("metadata", PORT);
    var request = CreateRunRequest.newBuilder().setService(WEB);
    request.getProjectBuilder().setName("shop");
    Mutation.ForDeployers creation =
        state -> StackRuns.create(state, caller(), request.build(), ids, world.now());
    var id = ask(caller(), creation).id();
    assertThat(world.state().service(id).getSpec().getTaskFirewallAllowList())
        .containsExactly("metadata");

    grant();
    var renewal = RenewRunRequest.newBuilder().setId(id).setStart(true).build();
    StackRuns.renewal(ReadScope.all(world.state()), renewal, world.now()).forEach(world::change);

    assertThat(world.state().service(id).getSpec().getTaskFirewallAllowList()).isEmpty();
  }

  @Test
  void aPortsExceptionNeedsThatPort() {
    assertThatThrownBy(() -> grant("host-firewall:8080/udp"))
        .hasMessageContaining("doesn't publish the port of the exception host-firewall:8080/udp");
  }

  @Test
  void aPortsExceptionLastsOnlyWhileARollbackCanRestoreThePort() throws Rejection {
    grant(PORT);
    spec(WEB).clearEndpointSpec();
    deployed();
    rollBack(1);
    finish();
    assertThat(exceptions()).containsExactly(PORT);

    deployed();
    container(WEB).setImage("nginx:2");
    deployed();

    assertThat(exceptions()).isEmpty();
  }

  @Test
  void aRemovedPortsExceptionOpensNoOtherTarget() throws Rejection {
    grant(PORT);
    spec(WEB).clearEndpointSpec();
    deployed();

    publish(WEB, 8080);
    spec(WEB).getEndpointSpecBuilder().getPortsBuilder(0).setTargetPort(5432);
    assertThat(deployed().getWarningsList()).anyMatch(it -> it.contains(PORT + " of service"));

    assertThat(exceptions()).isEmpty();
  }

  @Test
  void aDeploymentThatKeepsThePortAnnouncesNoEnd() throws Rejection {
    grant(PORT);
    container(WEB).setImage("nginx:2");

    assertThat(deployed().getWarningsList()).noneMatch(it -> it.contains(PORT));
  }
}
