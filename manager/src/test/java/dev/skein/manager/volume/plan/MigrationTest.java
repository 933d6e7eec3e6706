package dev.skein.manager.volume.plan;

import static dev.skein.manager.volume.plan.VmWorld.machine;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_FAILED;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_FINISHING;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.tuple;

import dev.skein.common.time.Times;
import dev.skein.manager.admission.Admission;
import dev.skein.manager.capacity.admission.RearrangeAdmission;
import dev.skein.manager.capacity.pack.ReservationPacking;
import dev.skein.manager.image.state.ServiceImages;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.plan.World;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.vm.plan.MigrationRules;
import dev.skein.manager.vm.state.Migrations;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Accelerator;
import dev.skein.proto.v1.Move;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.PublishMode;
import dev.skein.proto.v1.RearrangeRequest;
import dev.skein.proto.v1.Rearrangement;
import dev.skein.proto.v1.RearrangementPurpose;
import dev.skein.proto.v1.RegistryAuth;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.UpdateNodeRequest;
import dev.skein.proto.v1.VmSupport;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.proto.v1.VolumeJobCode;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class MigrationTest {
  private final VmWorld lab = new VmWorld();
  private final World world = lab.world;

  private Task startBeside(ServiceSpec.Builder spec) {
    var task = lab.start(spec);
    lab.join("a", _ -> {});
    return task;
  }

  private void assertRefused(Task task, String to, String reason) {
    assertThatThrownBy(() -> lab.begin(task, to))
        .isInstanceOf(Rejection.class)
        .hasMessageContaining(reason);
  }

  private List<VolumeClaim> claims(String node) {
    return requireNonNull(world.state().node(node)).getVolumeClaimsList();
  }

  @Test
  void theTaskChangesItsNodeWithoutStoppingAndItsClaimsFollow() throws Rejection {
    var task = startBeside(machine("erp", "disk"));
    lab.finish(lab.begin(task, ""));

    assertThat(world.tasks("erp"))
        .extracting(Task::getId, Task::getNodeId)
        .containsExactly(tuple(task.getId(), "a"));
    assertThat(world.state().tasksOfNode("z")).isEmpty();
    assertThat(claims("z")).isEmpty();
    assertThat(claims("a")).as("the named disk and the root").hasSize(2);
  }

  @Test
  void aMachineThatDiesJustAfterTheSwitchRestartsOnTheTarget() throws Rejection {
    var task = startBeside(machine("erp", "disk"));
    var job = lab.begin(task, "a");
    lab.switchOver(job);
    world.fail(world.task(task.getId())).passWorking(Duration.ofMinutes(1));
    assertThat(world.slot("erp", 1).getNodeId()).isEmpty();

    lab.step(job);
    assertThat(world.running("erp")).extracting(Task::getNodeId).containsExactly("a");
  }

  @Test
  void theStateRefusesATaskThatLeavesItsNodeBeforeTheSwitch() throws Rejection {
    var task = startBeside(machine("erp"));
    var moved = Migrations.onTarget(task, lab.begin(task, "a"));
    var set = ChangeSets.of(world.now(), ChangeSets.update(moved));

    assertThat(world.state().apply(world.state().index() + 1, List.of(set)).outcomes().toString())
        .contains("cannot leave node z");
  }

  @Test
  void theTargetKeepsRoomAndHostPortsUntilTheJobFails() throws Rejection {
    var spec = machine("erp");
    spec.getEndpointSpecBuilder()
        .addPortsBuilder()
        .setTargetPort(80)
        .setPublishedPort(80)
        .setPublishMode(PublishMode.PUBLISH_MODE_HOST);
    var job = lab.begin(startBeside(spec), "a");
    var large = machine("large");
    World.reservations(large).setMemoryBytes(3_500_000_000L);
    var small = spec.clone().setName("small");
    World.reservations(small).setMemoryBytes(1 << 20);
    small.getTaskTemplateBuilder().getVmBuilder().setMemoryBytes(32 << 20);
    world.create(large).create(small).work();
    assertThat(world.slot("large", 1).getNodeId() + world.slot("small", 1).getNodeId()).isEmpty();

    world.change(ChangeSets.update(Kinds.VOLUME_JOB, VolumeJobs.failed(job, "no", world.now())));
    world.work();
    assertThat(world.slot("large", 1).getNodeId() + world.slot("small", 1).getNodeId())
        .isEqualTo("aa");
  }

  @Test
  void theTargetGetsTheRegistrysLoginUntilTheSwitch() throws Rejection {
    var spec = machine("erp");
    spec.getTaskTemplateBuilder().getContainerSpecBuilder().setImage("own.example/erp");
    var task = startBeside(spec);
    var login = RegistryAuth.newBuilder().setUsername("u").build();
    world.change(ChangeSets.update(ServiceImages.withAuth(world.service("erp"), login)));
    var job = lab.begin(task, "a");
    assertThat(ServiceImages.authFor(world.state(), "a", task.getId())).isEqualTo(login);

    lab.finish(job);
    assertThat(ServiceImages.authFor(world.state(), "a", task.getId())).isNotEqualTo(login);
  }

  @Test
  void aMachineThatFillsItsTargetIsNotCountedTwice() throws Rejection {
    var spec = machine("erp", "disk");
    World.reservations(spec).setMemoryBytes(3_500_000_000L);
    lab.finish(lab.begin(startBeside(spec), "a"));
  }

  @Test
  void theJobFailsAtOnceWithItsTaskOrANode() throws Rejection {
    var task = startBeside(machine("erp"));
    var first = lab.begin(task, "a");
    world.nodeState("a", NodeState.NODE_STATE_DOWN).settle();
    assertThat(lab.fresh(first).getMessage()).isEqualTo("node a is down");

    lab.join("b", _ -> {});
    assertRefused(task, "b", "node z has not finished the migration of erp.1 to node a");
    world.change(
        ChangeSets.update(
            Kinds.VOLUME_JOB,
            lab.fresh(first).toBuilder().setSourceDone(VOLUME_JOB_PHASE_FAILED).build()));
    var second = lab.begin(task, "b");
    world.scale("erp", 0).settle();
    assertThat(lab.fresh(second).getMessage()).isEqualTo("the task is being stopped");
  }

  @Test
  void memoryThatIsNeverCopiedFailsTheJob() throws Rejection {
    var job = lab.begin(startBeside(machine("erp")), "a");
    lab.step(job);
    world.pass(Duration.ofMinutes(11));
    assertThat(lab.fresh(job).getPhase()).isEqualTo(VOLUME_JOB_PHASE_FINISHING);
    world.pass(Duration.ofMinutes(1));
    assertThat(lab.fresh(job).getMessage()).contains("faster than it is copied");
  }

  @Test
  void aNodeThatDoesNotSuitTheMachineSaysWhy() {
    var task = lab.start(machine("erp"));
    Map.<String, Consumer<VmSupport.Builder>>of(
            "its accelerator is emulation",
                vm -> vm.setAccelerator(Accelerator.ACCELERATOR_EMULATION),
            "lacks the CPU model Nehalem", VmSupport.Builder::clearCpuModels,
            "lacks the machine type pc-q35-7.2", VmSupport.Builder::clearMachineTypes,
            "its QEMU 6.10.1 is older", vm -> vm.setQemuVersion("6.10.1"),
            "firmware for UEFI", VmSupport.Builder::clearUefi)
        .forEach((reason, edit) -> {
          lab.join("a", edit);
          assertRefused(task, "a", reason);
          assertRefused(task, "", reason);
        });
    assertRefused(task, "z", "there already");
  }

  @Test
  void aMachineWithATpmMigratesOnlyToANodeWithSwtpm() {
    var task = lab.start(machine("erp"));
    var status = task.getStatus().toBuilder();
    status.getVmBuilder().getHardwareBuilder().setTpm(true);
    world.change(ChangeSets.status(task, status.build()));
    lab.join("a", _ -> {});
    assertRefused(task, "a", "install the package swtpm");
  }

  @Test
  void whatTiesAMachineToItsNodeIsNamed() {
    var devices = machine("devices");
    devices.getTaskTemplateBuilder().getVmBuilder().addPciDevices("0000:01:00.0");
    var tied = machine("tied");
    tied.getTaskTemplateBuilder().getPlacementBuilder().addConstraints("node.hostname==z");
    var tasks =
        Stream.of(devices, tied, machine("one", "both"), machine("two", "both"))
            .map(lab::start)
            .toList();
    lab.join("a", _ -> {});

    assertRefused(tasks.get(0), "a", "PCI devices");
    assertRefused(tasks.get(1), "a", "'node.hostname==z' does not hold");
    assertRefused(tasks.get(2), "a", "shares its volumes");
  }

  private void drain(Duration deadline, boolean moveVolumes) {
    world.node(
        "z",
        node ->
            node.setSpec(
                node.getSpec().toBuilder()
                    .setDrainDeadline(Times.proto(deadline))
                    .setMoveVolumes(moveVolumes)));
    world.drain("z").work();
  }

  @Test
  void aDrainMigratesAMachineThatStartsAfterItHasBegun() {
    world.create(machine("erp").setMaxUnavailable(0)).work();
    lab.join("a", _ -> {});
    drain(Duration.ofHours(1), false);
    assertThat(lab.jobs()).isEmpty();

    VmWorld.boot(world, world.running("erp").getFirst());
    world.work();
    assertThat(lab.job().getTargetNodeId()).isEqualTo("a");
  }

  @Test
  void aDrainStopsWaitingForAMigrationWhenTheLastSuitableNodeIsLost() {
    var task = startBeside(machine("erp"));
    drain(Duration.ofHours(1), false);
    lab.fail(lab.job(), "no room");
    assertThat(world.slot("erp", 1).getId()).isEqualTo(task.getId());

    world.drain("a").work();
    assertThat(world.slot("erp", 1).getId()).isNotEqualTo(task.getId());
  }

  @Test
  void aDrainMigratesTwoAtATimeEvenPastItsDeadlineAndWithoutABudget() {
    var spec = machine("web").setMaxUnavailable(0);
    spec.getModeBuilder().getReplicatedBuilder().setReplicas(2);
    lab.start(spec);
    startBeside(machine("erp", "disk"));
    var ids = world.state().tasks().keys();
    drain(Duration.ZERO, true);

    assertThat(lab.jobs()).hasSize(2).allMatch(Migrations::is);
    lab.jobs().forEach(lab::finish);
    lab.finish(lab.job());
    assertThat(world.state().tasksOfNode("a"))
        .allMatch(TaskStates::isLive)
        .extracting(Task::getId)
        .containsExactlyInAnyOrderElementsOf(ids);
  }

  @Test
  void aDrainPausesTriesAnotherTargetAndAtLastMovesTheMachineCold() {
    var task = startBeside(machine("erp", "disk"));
    lab.join("b", _ -> {});
    drain(Duration.ofHours(1), true);
    var targets = new ArrayList<String>();
    for (var attempt = 0; attempt < 2; attempt++) {
      targets.add(lab.job().getTargetNodeId());
      lab.fail(lab.job(), "broken");
      assertThat(lab.jobs()).isEmpty();
      world.passWorking(MigrationRules.PAUSE);
    }
    assertThat(targets).containsExactlyInAnyOrder("a", "b");
    assertThat(world.running("erp")).containsExactly(task);

    lab.fail(lab.job(), "broken");
    assertThat(lab.job().getType()).isEqualTo(VolumeJobType.VOLUME_JOB_TYPE_MOVE);
  }

  @Test
  void aMachineWaitsUntilTheDeadlineForATargetOrAfterACancellation() {
    var task = startBeside(machine("erp").setVolumeDiscard(true));
    world.nodeState("a", NodeState.NODE_STATE_UNKNOWN);
    drain(Duration.ofMinutes(5), false);
    world.passWorking(Duration.ofMinutes(1)).nodeState("a", NodeState.NODE_STATE_READY).work();
    var cancelled = VolumeJobs.failed(lab.job(), "other words", world.now()).toBuilder();
    cancelled.setMessageCode(VolumeJobCode.VOLUME_JOB_CODE_CANCELLED);
    world.change(ChangeSets.update(Kinds.VOLUME_JOB, cancelled.build()));
    lab.step(cancelled.build());
    world.passWorking(Duration.ofMinutes(3));
    assertThat(lab.jobs()).isEmpty();
    assertThat(world.running("erp")).containsExactly(task);

    world.passWorking(Duration.ofMinutes(1));
    assertThat(world.running("erp")).extracting(Task::getNodeId).containsExactly("a");
  }

  @Test
  void aDrainWarnsOfAMachineThatCannotMigrateAndReplacesIt() throws Rejection {
    var task = lab.start(machine("erp").setVolumeDiscard(true));
    lab.join("a", VmSupport.Builder::clearCpuModels);
    var request = UpdateNodeRequest.newBuilder().setRef("z");
    request
        .getSpecBuilder()
        .setRole(NodeRole.NODE_ROLE_WORKER)
        .setAvailability(NodeAvailability.NODE_AVAILABILITY_DRAIN);

    assertThat(apply(new Mutation.UpdateNode(request.build(), world.now())))
        .satisfiesExactly(
            first ->
                assertThat(first)
                    .isEqualTo(
                        "erp.1 can't migrate, and has to stop: no other node suits it (a: it lacks"
                            + " the CPU model Nehalem)"),
            second -> assertThat(second).startsWith("the disk of erp.1 is discarded"));
    assertThat(world.running("erp"))
        .hasSize(1)
        .extracting(Task::getId)
        .doesNotContain(task.getId());
  }

  @Test
  void theEndOfADrainAndAShutdownEndTheMigration() {
    var task = startBeside(machine("erp"));
    drain(Duration.ofHours(1), false);
    var first = lab.job();
    world.availability("z", NodeAvailability.NODE_AVAILABILITY_ACTIVE).pass(Duration.ofSeconds(1));
    assertThat(lab.fresh(first).getMessage()).isEqualTo("the drain has ended");
    lab.step(first);

    drain(Duration.ofHours(1), false);
    var second = lab.job();
    world
        .node("z", node -> node.setStatus(node.getStatus().toBuilder().setShuttingDown(true)))
        .work();
    assertThat(lab.fresh(second).getMessage()).isEqualTo("node z shuts down");
    assertThat(TaskStates.isLive(world.task(task.getId()))).isFalse();
  }

  private List<String> apply(Mutation mutation) throws Rejection {
    var admitted = new Admission(List::of, new SecureRandom()).admit(world.state(), mutation);
    admitted.changes().forEach(world::change);
    world.work();
    return admitted.warnings();
  }

  private Rearrangement rearrangement() {
    return requireNonNull(world.state().cluster()).getRearrangement();
  }

  @Test
  void aRebalanceMigratesWithVolumesAndOnlyToNodesThatSuit() throws Rejection {
    lab.start(machine("erp", "disk"));
    startBeside(machine("wiki", "pages"));
    lab.join("0", VmSupport.Builder::clearCpuModels);
    lab.join("b", _ -> {});
    var request =
        RearrangeRequest.newBuilder()
            .setPurpose(RearrangementPurpose.REARRANGEMENT_PURPOSE_REBALANCE);
    assertThat(apply(new RearrangeAdmission.Rearrange(request.build(), "r", world.now())))
        .isEmpty();
    assertThat(rearrangement().getMovesList()).singleElement().matches(Move::getLive);
    assertThat(lab.job().getTargetNodeId()).isEqualTo("a");

    lab.fail(lab.job(), "broken");
    assertThat(lab.jobs()).isEmpty();
    world.passWorking(MigrationRules.PAUSE);
    assertThat(lab.job().getTargetNodeId()).isEqualTo("b");
    lab.finish(lab.job());
    assertThat(rearrangement().getMessage()).isEqualTo("1 of 1 replicas moved");
    assertThat(world.state().tasks().size()).isEqualTo(2);
  }

  @Test
  void aConsolidationNamesTheMachinesThatRestart() {
    var tied = machine("tied").setVolumeDiscard(true);
    tied.getTaskTemplateBuilder().getVmBuilder().addArguments("-no-hpet");
    lab.start(tied);
    startBeside(machine("erp", "disk"));
    var large = machine("large");
    World.reservations(large).setMemoryBytes(1_500_000_000L);
    large.getTaskTemplateBuilder().getPlacementBuilder().addConstraints("node.hostname==a");
    lab.start(large);

    var plan = ReservationPacking.plan(world.state(), false);
    assertThat(plan.getEmptiedNodeIdsList()).containsExactly("z");
    assertThat(plan.getMovesList())
        .filteredOn(Move::getLive)
        .extracting(Move::getServiceId)
        .containsExactly("erp");
    assertThat(plan.getWarningsList())
        .singleElement()
        .asString()
        .startsWith("tied.1 can't migrate")
        .contains("arguments");
  }
}
