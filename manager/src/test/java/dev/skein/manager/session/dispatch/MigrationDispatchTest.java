package dev.skein.manager.session.dispatch;

import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_FAILED;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_FINISHING;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_SWITCHING;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Times;
import dev.skein.manager.vm.state.Migrations;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.network.Networks;
import dev.skein.proto.v1.AgentHello;
import dev.skein.proto.v1.AgentMessage;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.VmSpec;
import dev.skein.proto.v1.VmSupport;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeReport;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Task `t` migrates from n1 to n2. It has a published port and an overlay network.
class MigrationDispatchTest {
  private final DispatchWorld world = new DispatchWorld();
  private long source;
  private long target;
  private long other;

  @BeforeEach
  void begin() {
    world.cluster();
    List.of("n1", "n2", "n3").forEach(id -> world.node(id, NodeState.NODE_STATE_READY));
    var network = Network.newBuilder().setId("net").setVni(5_000);
    network.getSpecBuilder().setName("net");
    world.change(ChangeSets.create(Kinds.NETWORK, network.build()).toBuilder());
    world.service("erp", DispatchWorld.ingress(443));
    world.task("t", "erp", "n1", TaskState.TASK_STATE_RUNNING);
    var task = task().toBuilder();
    task.addAttachmentsBuilder().setNetworkId("net").addAddresses("10.1.0.2/24");
    world.change(ChangeSets.update(task.build()).toBuilder());
    source = open("n1");
    target = open("n2");
    other = open("n3");
    report(source, TaskState.TASK_STATE_RUNNING, "");
    var job = VolumeJob.newBuilder().setId("j").setType(Migrations.TYPE).setTaskId("t");
    job.setSourceNodeId("n1").setTargetNodeId("n2").setPhase(VOLUME_JOB_PHASE_FINISHING);
    world.forgetSent();
    world.change(ChangeSets.create(Kinds.VOLUME_JOB, job.build()).toBuilder());
  }

  private long open(String node) {
    var hello = AgentHello.newBuilder().setAddr(DispatchWorld.addressOf(node));
    var description =
        hello.getDescriptionBuilder().setHostname(node).setFeatureLevel(FeatureLevels.PROGRAM);
    description.addCapabilitiesBuilder().setName(Networks.OVERLAY_CAPABILITY).setAvailable(true);
    description.getVmBuilder().setAcceleratorValue(99).addCpuModels("Nehalem");
    return world.open(node, hello);
  }

  private void report(long session, TaskState state, String message) {
    var update = DispatchWorld.status("t", state).toBuilder();
    update
        .getStatusBuilder()
        .setMessage(message)
        .addPorts(DispatchWorld.ingress(30_000))
        .getVmBuilder()
        .getHardwareBuilder()
        .setCpuModel("Nehalem")
        .setUserData("secret");
    world.report(session, 1, update.build());
    pass(Duration.ofMillis(10));
  }

  private void pass(Duration time) {
    world.pass(time, source, target, other);
  }

  private Task task() {
    return requireNonNull(world.store.state().task("t"));
  }

  private VolumeJob job() {
    return requireNonNull(world.store.state().objects(Kinds.VOLUME_JOB).get("j"));
  }

  private void tell(long session, Consumer<VolumeReport.Builder> edit) {
    var report = VolumeReport.newBuilder().setJobId("j").setPhase(job().getPhase());
    edit.accept(report);
    world.receive(session, AgentMessage.newBuilder().setVolumeReport(report));
  }

  private void targetHasAll() {
    tell(target, report -> report.setDone(true).addTaskPorts(DispatchWorld.ingress(31_000)));
  }

  private Stream<DispatcherMessage> sent(long session, Predicate<DispatcherMessage> kind) {
    return world.sentTo(session).stream().filter(kind);
  }

  @Test
  void onlyKnownValuesOfMachinesReachTheState() {
    assertThat(world.nodeOf("n1").getDescription().getVm())
        .isEqualTo(VmSupport.newBuilder().addCpuModels("Nehalem").build());
    assertThat(task().getStatus().getVm().getHardware())
        .isEqualTo(VmSpec.newBuilder().setCpuModel("Nehalem").build());
  }

  @Test
  void theTargetGetsTheMachineAndItsNetworksWhileTheJobLasts() {
    var order =
        sent(target, DispatcherMessage::hasVolumeOrders)
            .toList()
            .getLast()
            .getVolumeOrders()
            .getOrders(0);
    assertThat(order.getTask().getStatus().hasVm() && order.hasTaskSpec()).isTrue();
    assertThat(List.of(order.getServiceName(), order.getSourceAddr(), order.getTargetDataAddr()))
        .containsExactly("erp", "10.0.0.1", "10.0.0.2");
    assertThat(sent(target, DispatcherMessage::hasNetworks))
        .singleElement()
        .asString()
        .contains("10.1.0.2");
    assertThat(sent(other, DispatcherMessage::hasNetworks)).isEmpty();

    tell(target, report -> report.setError("no memory"));
    assertThat(
            sent(target, DispatcherMessage::hasNetworks)
                .toList()
                .getLast()
                .getNetworks()
                .getRemovedNetworksList())
        .containsExactly("net");
    assertThat(task().getNodeId()).isEqualTo("n1");
  }

  @Test
  void theTargetsReportSwitchesJobAndTaskInOneCommitAtOnce() {
    tell(source, report -> report.setDone(true));
    assertThat(job().getPhase()).isEqualTo(VOLUME_JOB_PHASE_FINISHING);
    world.proposals.clear();
    world.forgetSent();
    targetHasAll();

    assertThat(world.proposals).hasSize(1);
    assertThat(job().getPhase()).isEqualTo(VOLUME_JOB_PHASE_SWITCHING);
    assertThat(List.of(task().getNodeId(), task().getMigrationId())).containsExactly("n2", "j");
    for (var session : List.of(source, target)) {
      var messages =
          sent(session, each -> each.hasVolumeOrders() || each.hasAssignments()).toList();
      assertThat(messages).hasSize(2);
      assertThat(messages.getFirst().getVolumeOrders().getOrders(0).getJob()).isEqualTo(job());
      var assignments = messages.getLast().getAssignments();
      assertThat(
              session == source
                  ? assignments.getRemovedList().contains("t")
                  : assignments.getUpdated(0).hasSpec())
          .isTrue();
    }
    var endpoint =
        sent(other, DispatcherMessage::hasMesh)
            .toList()
            .getLast()
            .getMesh()
            .getServices(0)
            .getEndpoints(0);
    assertThat(endpoint.getAddr() + ":" + endpoint.getPorts(0).getPublishedPort())
        .isEqualTo("10.0.0.2:31000");

    tell(target, report -> report.setDone(true).setPause(Times.proto(Duration.ofMillis(80))));
    assertThat(Times.duration(job().getPause())).hasMillis(80);
  }

  @Test
  void theSourcesStatusesCountNoMoreAfterTheSwitch() {
    world.report(source, 2, DispatchWorld.status("t", TaskState.TASK_STATE_FAILED));
    targetHasAll();
    report(target, TaskState.TASK_STATE_RUNNING, "here");
    report(source, TaskState.TASK_STATE_FAILED, "gone");

    assertThat(task().getStatus().getMessage()).isEqualTo("here");
    assertThat(world.ended).isEmpty();
  }

  @Test
  void aSwitchThatWasNotCommittedFollowsTheTasksNextChangeAtOnce() {
    world.quorum = false;
    targetHasAll();
    world.quorum = true;
    assertThat(task().getNodeId()).isEqualTo("n1");

    world.change(
        ChangeSets.status(task(), task().getStatus().toBuilder().setMessage("new").build())
            .toBuilder());
    assertThat(task().getNodeId()).isEqualTo("n2");
  }

  @Test
  void aTaskThatIsToStopDoesNotSwitch() {
    world.desire("t", TaskState.TASK_STATE_SHUTDOWN);
    targetHasAll();

    assertThat(job().getPhase()).isEqualTo(VOLUME_JOB_PHASE_FAILED);
    assertThat(task().getNodeId()).isEqualTo("n1");
  }

  @Test
  void aMinuteWithoutProgressFailsTheJob() {
    for (var bytes : List.of(1, 2, 2)) {
      pass(Duration.ofSeconds(50));
      assertThat(job().getPhase()).isEqualTo(VOLUME_JOB_PHASE_FINISHING);
      tell(source, report -> report.getProgressBuilder().setBytesDone(bytes));
    }
    pass(Duration.ofSeconds(11));

    assertThat(job().getMessage()).isEqualTo("node n1: no progress for 60 s");
  }
}
