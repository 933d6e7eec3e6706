package dev.skein.manager.vm.admission;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.admission.Admission;
import dev.skein.manager.image.state.ImageReferences;
import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.plan.World;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.plan.VmWorld;
import dev.skein.model.service.Defaults;
import dev.skein.proto.v1.KeptDisk;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.RemoveServiceRequest;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.state.ChangeSets;
import java.security.SecureRandom;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;

class DiskWarningsTest {
  private static final String DIGEST = "sha256:" + "a".repeat(64);
  private final VmWorld machines = new VmWorld();
  private final World world = machines.world;
  private final Task first = machines.start(erp());

  private static ServiceSpec.Builder erp() {
    var spec = VmWorld.machine("erp").setVolumeDiscard(true);
    spec.getTaskTemplateBuilder().getContainerSpecBuilder().clear().setImage("legacy:1");
    return spec;
  }

  private static ServiceSpec.Builder kept() {
    var spec = erp();
    spec.getTaskTemplateBuilder()
        .getContainerSpecBuilder()
        .addMountsBuilder()
        .setType(MountType.MOUNT_TYPE_VOLUME)
        .setSource("root")
        .setTarget("/");
    return spec;
  }

  private AdmissionResult admit(Mutation mutation) throws Rejection {
    return new Admission(List::of, new SecureRandom()).admit(world.state(), mutation);
  }

  private AdmissionResult update(ServiceSpec.Builder spec) throws Rejection {
    var request = UpdateServiceRequest.newBuilder().setRef("erp").setSpec(spec);
    return admit(new Mutation.UpdateService(request.build(), world.now()));
  }

  private String said(ServiceSpec.Builder spec) throws Rejection {
    return update(spec).warnings().toString();
  }

  private void holdDisk(String name) {
    var disk = KeptDisk.newBuilder().setVolume("root").setImage("legacy@" + DIGEST);
    world.node(
        name, node -> node.setDescription(node.getDescription().toBuilder().addKeptDisks(disk)));
  }

  @Test
  void anUpdateAScaleDownAndARemovalNameTheDisk() throws Rejection {
    var none = erp();
    none.getModeBuilder().getReplicatedBuilder().setReplicas(0);
    var forced = erp();
    forced.getTaskTemplateBuilder().setForceUpdate(1);
    var removal =
        new Mutation.RemoveService(RemoveServiceRequest.newBuilder().setRef("erp").build());

    assertThat(List.of(said(none), said(forced), admit(removal).warnings().toString()))
        .allSatisfy(text -> assertThat(text).contains("the disk of erp.1 is discarded", "7 days"));
  }

  @Test
  void aScaleDownNamesTheReplicaThatGoesAndLaterChangesNameTheOthers() throws Rejection {
    // Admission fills in defaults, which the later updates must not count as changes.
    update(erp()).changes().forEach(world::change);
    world.scale("erp", 2).passWorking(Defaults.UPDATE_MONITOR);
    machines.join("a", _ -> {});
    world.scale("erp", 3).work().running("erp").forEach(task -> VmWorld.boot(world, task));
    assertThat(world.slot("erp", 3).getNodeId()).isEqualTo("a");
    var two = erp();
    two.getModeBuilder().getReplicatedBuilder().setReplicas(2);

    assertThat(said(two)).contains("the disk of erp.2").doesNotContain("erp.1", "erp.3");

    assertThat(world.scale("erp", 2).work().running("erp"))
        .extracting(Task::getSlot)
        .containsExactlyInAnyOrder(1, 3);
    two.getTaskTemplateBuilder().setForceUpdate(1);
    assertThat(said(two)).contains("the disk of erp.1", "the disk of erp.3");
  }

  @Test
  void aStopNamesTheDisk() {
    var stopped =
        Objects.requireNonNull(world.state().serviceByName("erp")).toBuilder().setStopped(true);
    var before = world.state();
    world.change(ChangeSets.update(stopped.build()));
    assertThat(DiskWarnings.between(before, world.state()).toString())
        .contains("the disk of erp.1 is discarded");
  }

  @Test
  void aRebootAlsoNamesADiskThatMayMigrate() {
    assertThat(DiskWarnings.ofReboot(world.state(), List.of("z")).toString())
        .startsWith("[the disk of erp.1 is discarded");
    machines.join("a", _ -> {});
    assertThat(DiskWarnings.ofReboot(world.state(), List.of("z")).toString())
        .startsWith("[without a live migration, the disk of erp.1 is discarded");
    assertThat(DiskWarnings.ofReboot(world.state(), List.of("a"))).isEmpty();
  }

  @Test
  void aKeptDiskAdoptsTheRunningOneOnItsNode() throws Rejection {
    machines.join("a", _ -> {});
    assertThat(said(kept())).doesNotContain("disk of erp.1");

    update(kept()).changes().forEach(world::change);
    world.work();

    assertThat(world.slot("erp", 1).getId()).isNotEqualTo(first.getId());
    assertThat(world.slot("erp", 1).getNodeId()).isEqualTo("z");
  }

  @Test
  void aVolumeThatHasADiskWinsAndKeepsItsImageInUse() throws Rejection {
    machines.join("a", _ -> {});
    holdDisk("a");
    assertThat(said(kept())).contains("the disk of erp.1 is discarded");

    update(kept()).changes().forEach(world::change);

    assertThat(world.work().slot("erp", 1).getNodeId()).isEqualTo("a");
    assertThat(new ImageReferences(world.state()).of(DIGEST))
        .isEqualTo("the disk in the volume root on node a");
  }
}
