package dev.skein.manager.stack;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.plan.VolumeWorld;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.proto.v1.UserRole;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.state.Kinds;
import java.time.Duration;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Deployments that change the constraint of a database whose data is on node `a`.
class StackConstraintsTest extends StackWorld {
  private static final String DB = "shop_db";

  @BeforeEach
  void start() throws Rejection {
    addWriter(DB);
    deployed();
  }

  private void addWriter(String name) {
    spec(name).getTaskTemplateBuilder().setRuntime("container");
    container(name)
        .setImage("db")
        .addMountsBuilder()
        .setType(MountType.MOUNT_TYPE_VOLUME)
        .setSource("shop_data")
        .setTarget("/data");
    constrain(name, "a");
  }

  private void constrain(String name, String node) {
    var placement = spec(name).getTaskTemplateBuilder().getPlacementBuilder();
    placement.clearConstraints().addConstraints("node.hostname==" + node);
  }

  private String node() {
    world.work().passWorking(Duration.ofSeconds(30));
    return world.slot(service(DB).getId(), 1).getNodeId();
  }

  private static Principal deployerOf(String stack) {
    return Principal.newBuilder()
        .setUser("alice")
        .setRole(UserRole.USER_ROLE_DEPLOYER)
        .addStacks(stack)
        .build();
  }

  @Test
  void aDeploymentIsRefusedUntilItsLabelMovesTheData() throws Rejection {
    constrain(DB, "b");
    assertThatThrownBy(this::deploy)
        .hasMessageContaining(
            "\"skein service update --move-volumes --constraint-rm 'node.hostname==a'"
                + " --constraint-add 'node.hostname==b' shop_db\"");

    spec(DB).putLabels("skein.move-volumes", "1");
    deploy();
    assertThat(node()).isEqualTo("a");
    var move = world.state().objects(Kinds.VOLUME_JOB).values().iterator().next();
    VolumeWorld.reach(world, move.getId(), VolumeJobPhase.VOLUME_JOB_PHASE_DONE);
    finish();
    assertThat(node()).isEqualTo("b");
  }

  @Test
  void theRefusalFirstFreesTheServicesThatShareTheVolume() throws Rejection {
    addWriter("shop_dump");
    deployed();
    constrain(DB, "b");
    constrain("shop_dump", "b");

    assertThatThrownBy(this::deploy)
        .hasMessageContaining(
            "\"skein service update --constraint-rm 'node.hostname==a' shop_dump && skein service"
                + " update --move-volumes ")
        .hasMessageNotContaining("skein.move-volumes");
  }

  @Test
  void aRollbackThatBringsTheLabelBackAbandonsNothing() throws Rejection {
    spec(DB).putLabels("skein.abandon-data", "1").getTaskTemplateBuilder().clearPlacement();
    container(DB).addEnv("A=1");
    deployed();
    spec(DB).clearLabels();
    deployed();

    rollBack(0);
    finish();
    assertThat(service(DB).getSpec().getLabelsMap()).containsKey("skein.abandon-data");
    world.drain("a");
    assertThat(node()).isEmpty();
  }

  @Test
  void aDeployerMayAbandonTheDataOfItsOwnStackButMoveNone() throws Rejection {
    constrain(DB, "b");
    spec(DB).putLabels("skein.move-volumes", "1");
    assertThatThrownBy(() ->
            new StackAdmission(ids, deployerOf("shop"), world.now())
                .deploy(world.state(), file.build()))
        .hasMessageContaining("only an admin may move volumes");

    var request = UpdateServiceRequest.newBuilder().setRef(DB).addAbandonSlots(1);
    var abandon = new Mutation.UpdateService(request.build(), world.now());
    assertThatThrownBy(() -> TrialState.ADMISSION.admit(world.state(), deployerOf("blog"), abandon))
        .isInstanceOf(Rejection.class);
    TrialState.ADMISSION
        .admit(world.state(), deployerOf("shop"), abandon)
        .changes()
        .forEach(world::change);
    spec(DB).clearLabels();
    deployed();
    assertThat(node()).isEqualTo("b");
  }
}
