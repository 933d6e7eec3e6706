package dev.skein.manager.volume.plan;

import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_DONE;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_FINISHING;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_SWITCHING;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.World;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.vm.state.Migrations;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Accelerator;
import dev.skein.proto.v1.Firmware;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VmSupport;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.util.List;
import java.util.function.Consumer;

/// Steps for tests of migrations in a [World]. Machines begin on node `z`.
public final class VmWorld {
  public final World world = VolumeWorld.create("z");

  public VmWorld() {
    join("z", _ -> {});
  }

  /// Adds a node that runs machines.
  public void join(String name, Consumer<VmSupport.Builder> edit) {
    join(world, name, edit);
  }

  public static void join(World world, String name, Consumer<VmSupport.Builder> edit) {
    world.node(
        name,
        node -> {
          var description = node.getDescriptionBuilder().setFeatureLevel(FeatureLevels.PROGRAM);
          description.clearCapabilities().addCapabilitiesBuilder().setName("vm").setAvailable(true);
          edit.accept(
              description
                  .clearVm()
                  .getVmBuilder()
                  .setAccelerator(Accelerator.ACCELERATOR_KVM)
                  .setQemuVersion("7.2.22")
                  .addMachineTypes("pc-q35-7.2")
                  .addCpuModels("Nehalem")
                  .setUefi(true));
          return node;
        });
  }

  public static ServiceSpec.Builder machine(String name, String... volumes) {
    var spec = VolumeWorld.stateful(name, volumes);
    spec.getTaskTemplateBuilder().setRuntime("vm");
    World.reservations(spec).setMemoryBytes(1_000_000_000);
    return spec;
  }

  /// Starts a service, and returns its first task.
  public Task start(ServiceSpec.Builder spec) {
    world.create(spec).work();
    world.running(spec.getName()).forEach(task -> boot(world, task));
    return world.work().slot(spec.getName(), 1);
  }

  /// Reports the hardware of a running task.
  public static void boot(World world, Task task) {
    var status = task.getStatus().toBuilder();
    status.getContainerStatusBuilder().setPid(1);
    status
        .getVmBuilder()
        .setAccelerator(Accelerator.ACCELERATOR_KVM)
        .getHardwareBuilder()
        .setMachineType("pc-q35-7.2")
        .setCpuModel("Nehalem")
        .setFirmware(Firmware.FIRMWARE_UEFI)
        .setMemoryBytes(1 << 29);
    world.change(ChangeSets.status(task, status.build()));
  }

  public VolumeJob begin(Task task, String to) throws Rejection {
    var draft = VolumeJob.newBuilder().setId("j" + world.state().index()).setTargetNodeId(to);
    var job =
        new VolumeJobRules(world.state(), world.now())
            .migrate(draft, world.task(task.getId()), List.of());
    world.change(ChangeSets.create(Kinds.VOLUME_JOB, job));
    world.work();
    return fresh(job);
  }

  public List<VolumeJob> jobs() {
    return VolumeJobs.unfinished(world.state());
  }

  public VolumeJob job() {
    assertThat(jobs()).hasSize(1);
    return jobs().getFirst();
  }

  public VolumeJob fresh(VolumeJob job) {
    return VolumeWorld.job(world, job.getId());
  }

  /// Both nodes complete the job's phase, and then the leader changes.
  public void step(VolumeJob job) {
    var phase = fresh(job).getPhase();
    var done = fresh(job).toBuilder().setSourceDone(phase).setTargetDone(phase);
    world.change(ChangeSets.update(Kinds.VOLUME_JOB, done.build()));
    world.changeLeader().work();
  }

  /// Takes the job up to its switch, which the dispatcher commits. No planner has seen that yet.
  public void switchOver(VolumeJob job) {
    step(job);
    assertThat(fresh(job).getPhase()).isEqualTo(VOLUME_JOB_PHASE_FINISHING);
    world.change(
        ChangeSets.update(
            Kinds.VOLUME_JOB,
            VolumeJobs.entering(fresh(job), VOLUME_JOB_PHASE_SWITCHING, world.now()).build()));
    world.change(ChangeSets.update(Migrations.onTarget(world.task(job.getTaskId()), job)));
  }

  public void finish(VolumeJob job) {
    switchOver(job);
    step(job);
    assertThat(fresh(job).getPhase()).isEqualTo(VOLUME_JOB_PHASE_DONE);
  }

  public void fail(VolumeJob job, String reason) {
    world.change(
        ChangeSets.update(Kinds.VOLUME_JOB, VolumeJobs.failed(fresh(job), reason, world.now())));
    step(job);
  }
}
