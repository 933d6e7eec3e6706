package dev.skein.manager.volume.plan;

import static dev.skein.manager.volume.plan.VolumeWorld.completeRounds;
import static dev.skein.manager.volume.plan.VolumeWorld.draft;
import static dev.skein.manager.volume.plan.VolumeWorld.job;
import static dev.skein.manager.volume.plan.VolumeWorld.reach;
import static dev.skein.manager.volume.plan.VolumeWorld.withStandby;
import static dev.skein.proto.v1.NodeState.NODE_STATE_DOWN;
import static dev.skein.proto.v1.NodeState.NODE_STATE_READY;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_COPYING;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_DONE;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_FAILED;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_FINISHING;
import static dev.skein.proto.v1.VolumeJobType.VOLUME_JOB_TYPE_MOVE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.World;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.model.node.NodeConditions;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.NodeAilment;
import dev.skein.proto.v1.NodeCode;
import dev.skein.proto.v1.NodePart;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.RebootState;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// The replica `db.1` runs on node `z`, and has a complete standby on node `a`.
class FailoverTest {
  private static final Duration DELAY = Duration.ofSeconds(3);

  private final World world = VolumeWorld.create("z");

  @BeforeEach
  void start() {
    world.create(withStandby("db", "data", true)).work();
    VolumeWorld.join(world, "a");
    VolumeWorld.join(world, "b");
    completeRounds(world);
  }

  private List<String> standbys() {
    return VolumeStandbys.all(world.work().state()).stream()
        .map(job -> job.getSourceNodeId() + ">" + job.getTargetNodeId())
        .toList();
  }

  private VolumeJob standby() {
    return VolumeStandbys.all(world.work().state()).getFirst();
  }

  private void edit(Consumer<ServiceSpec.Builder> change) {
    world
        .update(
            "db",
            spec -> {
              change.accept(spec);
              return spec;
            })
        .work();
  }

  private VolumeJob failover() {
    return VolumeJobs.unfinished(world.work().state()).stream()
        .filter(StandbySettings::isFailover)
        .findFirst()
        .orElseThrow();
  }

  private void lose() {
    world.nodeState("z", NODE_STATE_DOWN).passWorking(DELAY);
  }

  private void assertWaits(String reason) {
    assertThat(VolumeJobs.unfinished(world.work().state())).noneMatch(StandbySettings::isFailover);
    assertThat(FailoverRules.whyNotAutomatic(world.state(), "z", "data", world.now()))
        .contains(reason);
  }

  private VolumeJob byHand() throws Rejection {
    return FailoverRules.begin(world.state(), "z", "data", world.now()).job();
  }

  @Test
  void theReplicaStartsOnTheStandbysNodeAfterTheDelayAndNeverGoesBack() {
    var lost = world.slot("db", 1).getId();
    var round = standby().getRound();
    var lostAt = Times.timestamp(world.elapse(Duration.ofSeconds(20)).now());
    world.removeNode("b").nodeState("z", NODE_STATE_DOWN).pass(DELAY.minusMillis(1));
    assertWaits("it waits for the node until");

    world.pass(Duration.ofMillis(1));
    var job = failover();
    assertThat(job.getRound()).isEqualTo(round);
    assertThat(job.getLostAt()).isEqualTo(lostAt);
    assertThat(job.hasKeepOld()).isFalse();
    reach(world, job.getId(), VOLUME_JOB_PHASE_DONE);
    world.nodeState("z", NODE_STATE_READY).passWorking(Duration.ofMinutes(1));
    assertThat(world.running("db"))
        .singleElement()
        .matches(task -> task.getNodeId().equals("a") && !task.getId().equals(lost));

    // The former owner gets the standby once it has retired its copy.
    assertThat(standbys()).isEmpty();
    VolumeWorld.report(world, job.getId());
    assertThat(standbys()).containsExactly("a>z");
    world.pass(Duration.ofHours(23));
    assertThat(job(world, job.getId()).getPhase()).isEqualTo(VOLUME_JOB_PHASE_DONE);
  }

  @Test
  void aTaskGoesOnIfItsNodeReturnsBeforeAFailover() {
    world.report(world.slot("db", 1), TaskState.TASK_STATE_RUNNING, "");
    var task = world.slot("db", 1).getId();
    world.nodeState("z", NODE_STATE_DOWN).pass(Duration.ofSeconds(1));
    world.nodeState("z", NODE_STATE_READY).work();
    assertThat(world.running("db")).map(Task::getId).containsExactly(task);
  }

  @Test
  void aFailoverFailsIfTheOwnerReturnsBeforeTheSwitch() {
    var task = world.slot("db", 1).getId();
    lose();
    var id = failover().getId();
    world.nodeState("z", NODE_STATE_READY).passWorking(Duration.ofMinutes(1));
    assertThat(world.running("db")).map(Task::getId).containsExactly(task);
    assertThat(job(world, id).getMessage())
        .isEqualTo("node z is back, and its data is newer than the standby");
    assertThat(world.running("db")).map(Task::getNodeId).containsExactly("z");
    assertThat(standbys()).containsExactly("z>a");
  }

  @Test
  void aStandbyThatIsTooOldIsLeftToTheUserAndStays() throws Rejection {
    world.pass(Duration.ofMinutes(8));
    lose();
    assertWaits("the standby was 480 s old when the node went down, and the limit is 420 s");
    world.nodeState("a", NODE_STATE_DOWN).pass(Duration.ofMinutes(10));
    assertThatThrownBy(this::byHand).hasMessageContaining("node a, which has the standby");
    world.nodeState("a", NODE_STATE_READY);
    assertThat(standbys()).containsExactly("z>a");
    assertThat(byHand().getStandbyId()).isEqualTo(standby().getId());
  }

  @Test
  void aMachineThatWasShutDownGetsTimeToReturn() {
    world.nodeState("z", NODE_STATE_DOWN);
    world.node(
        "z",
        node ->
            node.setStatus(
                node.getStatus().toBuilder().setMessageCode(NodeCode.NODE_CODE_SHUT_DOWN)));
    world.pass(FailoverRules.BOOT_WAIT.minusSeconds(1));
    assertWaits("it waits for the node");
    world.pass(Duration.ofSeconds(1));
    assertThat(failover().getOrigin()).isEqualTo(FailoverRules.ORIGIN);
  }

  @Test
  void aPlannedRebootAndAServiceWithoutReplicasCauseNoFailover() {
    var cluster = Objects.requireNonNull(world.state().cluster()).toBuilder();
    cluster.getRebootBuilder().setState(RebootState.REBOOT_STATE_REBOOTING).setNodeId("z");
    world.change(ChangeSets.update(cluster.build()));
    lose();
    assertWaits("being rebooted");
    world.scale("db", 0).work();
    world.change(
        ChangeSets.update(
            Objects.requireNonNull(world.state().cluster()).toBuilder().clearReboot().build()));
    assertWaits("no replica waits");
  }

  @Test
  void aCancelHoldsForTheWholeOutageAndNoLonger() throws Rejection {
    lose();
    var cancelled = VolumeJobRules.cancelled(failover(), world.now());
    world.change(
        ChangeSets.update(
            Kinds.VOLUME_JOB,
            cancelled.toBuilder()
                .setSourceDone(VOLUME_JOB_PHASE_FAILED)
                .setTargetDone(VOLUME_JOB_PHASE_FAILED)
                .build()));
    world.elapse(Duration.ofDays(2)).changeLeader();
    assertWaits("cancelled");

    world.nodeState("z", NODE_STATE_READY);
    completeRounds(world);
    lose();
    assertThat(failover().getPhase()).isEqualTo(VOLUME_JOB_PHASE_COPYING);
  }

  @Test
  void aFailoverHasATimeLimitAndIsTriedThreeTimes() {
    lose();
    world.pass(VolumeJobPlanner.FAILOVER_PATIENCE.multipliedBy(5));
    assertWaits("did not take over in time");
    assertThat(world.state().objects(Kinds.VOLUME_JOB).values())
        .filteredOn(StandbySettings::isFailover)
        .hasSize(3);
  }

  @Test
  void anUnfinishedMoveOfTheLostOwnerGivesWay() throws Rejection {
    VolumeWorld.begin(world, draft("move", VOLUME_JOB_TYPE_MOVE, "a"), "z", "data");
    reach(world, "move", VOLUME_JOB_PHASE_FINISHING);
    lose();
    assertThat(job(world, "move").getMessage()).isEqualTo("node z was lost");
    reach(world, failover().getId(), VOLUME_JOB_PHASE_DONE);
    assertThat(world.running("db")).map(Task::getNodeId).containsExactly("a");
  }

  @Test
  void aStandbyThatEndsWhileItsOwnerIsLostKeepsItsCopyForEver() {
    var id = standby().getId();
    world.nodeState("z", NODE_STATE_DOWN);
    edit(ServiceSpec.Builder::clearStandby);
    assertThat(job(world, id).getPhase()).isEqualTo(VOLUME_JOB_PHASE_DONE);
    assertThat(job(world, id).hasKeepOld()).isFalse();
  }

  @Test
  void aRemovedOwnerFailsOverOnlyByHand() throws Rejection {
    var owner = Objects.requireNonNull(world.state().node("z"));
    world.change(
        ChangeSets.update(
            Objects.requireNonNull(VolumeClaimHolders.afterRemoval(world.state(), owner))));
    world.removeNode("z").passWorking(Duration.ofMinutes(1));
    assertWaits("removed");
    assertThat(world.slot("db", 1).getStatus().getErr()).contains("skein volume failover data");

    world.change(ChangeSets.create(Kinds.VOLUME_JOB, byHand().toBuilder().setId("f").build()));
    reach(world, "f", VOLUME_JOB_PHASE_DONE);
    assertThat(world.running("db")).map(Task::getNodeId).containsExactly("a");
  }

  @Test
  void eachRefusalNamesItsCause() {
    assertThatThrownBy(this::byHand).hasMessageContaining("skein volume move data --to a");
    world.nodeState("a", NodeState.NODE_STATE_DISCONNECTED).nodeState("z", NODE_STATE_DOWN).work();
    assertThatThrownBy(this::byHand).hasMessageContaining("node a can't take volume data");
    world.change(ChangeSets.update(Kinds.VOLUME_JOB, standby().toBuilder().clearRound().build()));
    assertThatThrownBy(this::byHand).hasMessageContaining("no complete copy");
    edit(ServiceSpec.Builder::clearStandby);
    assertThatThrownBy(this::byHand).hasMessageContaining("has no standby");
  }

  private void disk(String node, NodeAilment... ailments) {
    world.node(
        node,
        it -> {
          var checks = it.getDescriptionBuilder().getChecksBuilder().clear();
          for (var ailment : ailments) {
            checks.addConditions(
                NodeConditions.of(NodePart.NODE_PART_DISK, ailment, "its disk hangs"));
          }
          return it;
        });
    world.work();
  }

  @Test
  void aReplicaLeavesAnOwnerWhoseDiskHangsAlthoughItsTaskNeverEnds() {
    disk("z", NodeAilment.NODE_AILMENT_HANGS);
    world.pass(DELAY);
    var job = failover();
    var frozen = world.slot("db", 1).getId();
    assertThat(job.getCause()).isEqualTo("its disk hangs");
    world.pass(StandbySettings.LEASE);
    assertThat(VolumeStandbys.isFenced(world.state(), world.state().task(frozen))).isTrue();

    for (var i = 0; i < 3; i++) {
      VolumeWorld.report(world, job.getId());
      world.settle();
    }

    assertThat(TaskStates.isRunning(world.state().task(frozen))).isTrue();
    assertThat(world.slot("db", 1).getNodeId()).isEqualTo("a");
    assertThat(world.slot("db", 1).getDesiredState()).isEqualTo(TaskState.TASK_STATE_RUNNING);
  }

  @ParameterizedTest
  @CsvSource({"0, true", "1, false"})
  void aRejectedReplicaFailsOverOnlyIfItWillBeRestarted(int maxAttempts, boolean failsOver) {
    edit(spec ->
        World.restartPolicy(spec).setMaxAttempts(maxAttempts).getDelayBuilder().setSeconds(600));
    world.fail(world.slot("db", 1)).settle();
    world.report(world.slot("db", 1), TaskState.TASK_STATE_REJECTED, "read-only file system");
    disk("z", NodeAilment.NODE_AILMENT_HANGS);
    world.pass(DELAY);

    assertThat(VolumeJobs.unfinished(world.state()).stream().anyMatch(StandbySettings::isFailover))
        .isEqualTo(failsOver);
  }

  @Test
  void aSecondDiskThatFailsCostsAVolumeOnAnotherDiskNoWrite() {
    var failed = NodeConditions.of(NodePart.NODE_PART_DISK, NodeAilment.NODE_AILMENT_FAILS, "gone");
    world.node(
        "z",
        it -> {
          it.getDescriptionBuilder()
              .getChecksBuilder()
              .addConditions(failed.toBuilder().setSecondDisk(true));
          return it;
        });

    world.work().pass(DELAY.multipliedBy(2));

    assertThat(VolumeJobs.unfinished(world.state())).noneMatch(StandbySettings::isFailover);
    assertThat(FailoverRules.whyNotAutomatic(world.state(), "z", "data", world.now()))
        .contains("does not hold the volume");
  }

  @Test
  void aDiskThatRecoversBeforeTheSwitchKeepsItsReplica() {
    disk("z", NodeAilment.NODE_AILMENT_HANGS);
    world.pass(DELAY);
    var id = failover().getId();

    disk("z");

    assertThat(job(world, id).getPhase()).isEqualTo(VolumeJobPhase.VOLUME_JOB_PHASE_FAILED);
  }

  @Test
  void aUserMayGiveUpAnOwnerThatIsUpOnceAMoveDoesNotEnd() throws Rejection {
    VolumeWorld.begin(world, DrainMovePlanner.draft("", "a").setId("move"), "z", "data");

    var failover = FailoverRules.begin(world.state(), "z", "data", world.now());
    world.change(ChangeSets.update(Kinds.VOLUME_JOB, failover.abandoned().getFirst()));
    world.change(
        ChangeSets.create(Kinds.VOLUME_JOB, failover.job().toBuilder().setId("f").build()));

    reach(world, "f", VOLUME_JOB_PHASE_DONE);
    assertThat(world.slot("db", 1).getNodeId()).isEqualTo("a");
  }

  @Test
  void theDelayOfAFailoverStartsAgainAfterAColdStart() {
    world.nodeState("z", NODE_STATE_DOWN).settle();

    world.standstill(Duration.ofHours(1)).pass(DELAY.minusMillis(1));

    assertWaits("it waits for the node until");
    world.pass(Duration.ofMillis(1));
    assertThat(failover().getTargetNodeId()).isEqualTo("a");
  }

  @Test
  void anOwnerGetsItsTimeAfterAStandstillAlsoIfTheFailoverHasBegun() {
    lose();
    var id = failover().getId();
    world.node(
        "z",
        it ->
            it.setStatus(it.getStatus().toBuilder().setAwaitedSince(Times.timestamp(world.now()))));
    VolumeWorld.report(world, id);

    world.passWorking(FailoverRules.BOOT_WAIT.minusSeconds(1));
    assertThat(job(world, id).getPhase()).isEqualTo(VolumeJobPhase.VOLUME_JOB_PHASE_COPYING);
    world.passWorking(Duration.ofSeconds(1));
    assertThat(job(world, id).getPhase()).isEqualTo(VolumeJobPhase.VOLUME_JOB_PHASE_SWITCHING);
  }
}
