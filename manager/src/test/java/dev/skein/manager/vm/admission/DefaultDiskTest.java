package dev.skein.manager.vm.admission;

import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.admission.Admission;
import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.plan.World;
import dev.skein.manager.review.ChangeReview;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.session.feed.AssignmentBuilder;
import dev.skein.manager.volume.plan.VmWorld;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.UpdateOrder;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.state.ChangeSets;
import java.security.SecureRandom;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// A VM that names no volume for its disk. It begins on node `z`, and would go to `a` without data.
class DefaultDiskTest {
  private static final String DISK = AnonymousVolumes.name("erp.1", "/");
  private final VmWorld machines = new VmWorld();
  private final World world = machines.world;

  private static ServiceSpec.Builder erp(String image) {
    var spec = VmWorld.machine("erp");
    spec.getTaskTemplateBuilder().getContainerSpecBuilder().clear().setImage(image);
    return spec;
  }

  private Task start(ServiceSpec.Builder spec) {
    var task = machines.start(spec);
    machines.join("a", _ -> {});
    return task;
  }

  private AdmissionResult admit(ServiceSpec.Builder spec) throws Rejection {
    var request = UpdateServiceRequest.newBuilder().setRef("erp").setSpec(spec).build();
    return new Admission(List::of, new SecureRandom())
        .admit(world.state(), new Mutation.UpdateService(request, world.now()));
  }

  private List<String> assignedVolumes() {
    var spec = AssignmentBuilder.full(world.state(), world.slot("erp", 1)).getSpec();
    return spec.getContainerSpec().getMountsList().stream().map(MountSpec::getSource).toList();
  }

  private String nodeAfterLossOfZ() {
    world.nodeState("z", NodeState.NODE_STATE_DOWN).passWorking(ofSeconds(60));
    return world.slot("erp", 1).getNodeId();
  }

  @Test
  void theDiskIsAVolumeThatPinsTheMachine() {
    var task = start(erp("legacy:1"));
    assertThat(assignedVolumes()).containsExactly(DISK);
    assertThat(VolumeGroup.of(world.state(), task).volumes()).containsExactly(DISK);
    assertThat(nodeAfterLossOfZ()).isEmpty();
  }

  @Test
  void theLabelDiscardsTheDisk() {
    start(erp("legacy:1").putLabels("skein.volume-discard", "true"));
    assertThat(assignedVolumes()).isEmpty();
    assertThat(nodeAfterLossOfZ()).isEqualTo("a");
  }

  @Test
  void aMachineOfTheLastReleaseKeepsRunningAndItsSuccessorGetsTheDiskOnItsNode() {
    var task = start(erp("legacy:1").setVolumeDiscard(true));
    var service = world.service("erp").toBuilder();
    service.getSpecBuilder().clearVolumeDiscard();
    world.change(ChangeSets.update(service.build()));
    world.changeLeader().passWorking(ofSeconds(60));
    assertThat(world.running("erp")).extracting(Task::getId).containsExactly(task.getId());
    assertThat(assignedVolumes()).isEmpty();
    assertThat(VolumeGroup.allOn(world.state(), "z")).as("no job may ask for it yet").isEmpty();

    world.fail(world.slot("erp", 1)).passWorking(ofSeconds(60));
    assertThat(world.slot("erp", 1).getNodeId()).isEqualTo("z");
    assertThat(assignedVolumes()).containsExactly(DISK);
  }

  @Test
  void theNodeOfAStoppedMachineOfTheLastReleaseIsToldToKeepTheDisk() {
    var task = start(erp("legacy:1").setVolumeDiscard(true));
    world.update("erp", ServiceSpec.Builder::clearVolumeDiscard).work();
    assertThat(AssignmentBuilder.brief(world.state(), task).getAdoptingVolume()).isEmpty();

    world.scale("erp", 0).settle();
    assertThat(AssignmentBuilder.brief(world.state(), world.task(task.getId())).getAdoptingVolume())
        .isEqualTo(DISK);
  }

  @Test
  void anotherImageNeedsAnotherVolumeOrADiscard() throws Rejection {
    start(erp("legacy:1"));
    assertThatThrownBy(() -> admit(erp("legacy:2")))
        .hasMessageContainingAll("can't change its image", "--keep-disk", "--volume-discard");

    admit(erp("legacy:2").setVolumeDiscard(true));
    var named = erp("legacy:2");
    named
        .getTaskTemplateBuilder()
        .getContainerSpecBuilder()
        .addMountsBuilder()
        .setType(MountType.MOUNT_TYPE_VOLUME)
        .setSource("next")
        .setTarget("/");
    admit(named);
  }

  @Test
  void aRollbackKeepsTheVolumeThatTookTheDiskOver() throws Rejection {
    start(erp("legacy:1"));
    var named = erp("legacy:1");
    named
        .getTaskTemplateBuilder()
        .getContainerSpecBuilder()
        .addMountsBuilder()
        .setType(MountType.MOUNT_TYPE_VOLUME)
        .setSource("root")
        .setTarget("/");
    admit(named).changes().forEach(world::change);
    world.passWorking(ofSeconds(60));

    var request = UpdateServiceRequest.newBuilder().setRef("erp").setRollback(true).build();
    new Admission(List::of, new SecureRandom())
        .admit(world.state(), new Mutation.UpdateService(request, world.now()))
        .changes()
        .forEach(world::change);
    world.passWorking(ofSeconds(60));
    assertThat(assignedVolumes()).containsExactly("root");
  }

  @Test
  void startFirstNeedsADiscard() throws Rejection {
    start(erp("legacy:1"));
    var spec = erp("legacy:1");
    spec.getUpdateConfigBuilder().setOrder(UpdateOrder.UPDATE_ORDER_START_FIRST);
    assertThatThrownBy(() -> admit(spec)).hasMessageContaining("--volume-discard");
    admit(spec.setVolumeDiscard(true));
  }

  @Test
  void discardingAKeptDiskNeedsConsent() {
    start(erp("legacy:1"));
    var before = world.state();
    world.update("erp", spec -> spec.setVolumeDiscard(true));
    assertThat(ChangeReview.needingConsent(before, world.state(), Map.of(), List.of()))
        .singleElement()
        .matches(Loss::getNeedsConsent)
        .asString()
        .contains(DISK);
  }
}
