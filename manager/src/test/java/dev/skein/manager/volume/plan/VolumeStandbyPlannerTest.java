package dev.skein.manager.volume.plan;

import static dev.skein.manager.volume.plan.VolumeWorld.completeRounds;
import static dev.skein.manager.volume.plan.VolumeWorld.draft;
import static dev.skein.manager.volume.plan.VolumeWorld.job;
import static dev.skein.manager.volume.plan.VolumeWorld.reach;
import static dev.skein.manager.volume.plan.VolumeWorld.stateful;
import static dev.skein.manager.volume.plan.VolumeWorld.withStandby;
import static dev.skein.proto.v1.NodeState.NODE_STATE_DOWN;
import static dev.skein.proto.v1.NodeState.NODE_STATE_READY;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_DONE;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_SWITCHING;
import static dev.skein.proto.v1.VolumeJobType.VOLUME_JOB_TYPE_MOVE;
import static dev.skein.proto.v1.VolumeJobType.VOLUME_JOB_TYPE_RESTORE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.common.time.Times;
import dev.skein.manager.backup.RestoredState;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.World;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.model.node.NodeConditions;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.ManagerStatus;
import dev.skein.proto.v1.NodeAilment;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodePart;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.RestoreRequest;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.StandbyConfig;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterBackup;
import dev.skein.state.IdSource;
import dev.skein.state.Kinds;
import dev.skein.state.ObjectChange;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.function.Consumer;
import java.util.stream.Gatherers;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// The replica `db.1` runs on node `z`, and has a complete standby on node `a`.
class VolumeStandbyPlannerTest {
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

  @Test
  void aStandbyBeginsOnlyWhenItsReplicaHasStartedAndGoesToTheNodeWithFewest() {
    var files = withStandby("files", "docs", false);
    world
        .availability("a", NodeAvailability.NODE_AVAILABILITY_PAUSE)
        .availability("b", NodeAvailability.NODE_AVAILABILITY_PAUSE);
    world.create(files).settle();
    world
        .availability("a", NodeAvailability.NODE_AVAILABILITY_ACTIVE)
        .availability("b", NodeAvailability.NODE_AVAILABILITY_ACTIVE);
    assertThat(VolumeStandbys.all(world.settle().state())).hasSize(1);
    assertThat(standbys()).containsExactlyInAnyOrder("z>a", "z>b");
  }

  @Test
  void changedSettingsReachTheJobAndReplaceNoTask() {
    var task = world.slot("db", 1).getId();
    var id = standby().getId();
    edit(spec -> spec.getStandbyBuilder().getEveryBuilder().setSeconds(7));
    assertThat(job(world, id).getStandby().getEvery().getSeconds()).isEqualTo(7);
    assertThat(job(world, id).getStandby().getMaxAge().getSeconds()).isEqualTo(314);

    edit(ServiceSpec.Builder::clearStandby);
    assertThat(standbys()).isEmpty();
    assertThat(job(world, id).getPhase()).isEqualTo(VOLUME_JOB_PHASE_DONE);
    assertThat(Times.duration(job(world, id).getKeepOld())).isEqualTo(VolumeJobs.KEEP_OLD);
    assertThat(world.slot("db", 1).getId()).isEqualTo(task);
  }

  @Test
  void servicesThatShareAVolumeGetTheStrictestSettings() {
    edit(spec -> spec.getStandbyBuilder().getFailoverAfterBuilder().setSeconds(60));
    var reader = withStandby("reader", "data", false);
    reader.getStandbyBuilder().getEveryBuilder().setSeconds(5);
    world.create(reader);

    assertThat(standbys()).containsExactly("z>a");
    assertThat(standby().getStandby().getEvery().getSeconds()).isEqualTo(5);
    assertThat(standby().getStandby().getFailover()).isTrue();
    assertThat(standby().getStandby().getFailoverAfter().getSeconds()).isEqualTo(60);
  }

  @Test
  void aStandbyIsReplacedAfterALongAbsenceAndEndsWhenItsSuccessorIsComplete() {
    world.nodeState("a", NODE_STATE_DOWN).pass(VolumeStandbyPlanner.ABSENCE_MAX.minusSeconds(1));
    assertThat(standbys()).containsExactly("z>a");
    world.pass(Duration.ofSeconds(1));
    assertThat(standbys()).containsExactly("z>a", "z>b");
    completeRounds(world);
    assertThat(standbys()).containsExactly("z>b");
  }

  @Test
  void theTimeWithoutALeaderIsNoAbsenceOfAStandbysNode() {
    world.nodeState("a", NODE_STATE_DOWN).settle().standstill(Duration.ofHours(12));
    world.pass(VolumeStandbyPlanner.ABSENCE_MAX.minusSeconds(1));
    assertThat(standbys()).containsExactly("z>a");
    world.pass(Duration.ofSeconds(1));
    assertThat(standbys()).containsExactly("z>a", "z>b");
  }

  @Test
  void aNodeThatReturnsBeforeTheSuccessorIsCompleteKeepsItsStandby() {
    world.drain("a").pass(VolumeStandbyPlanner.ABSENCE_MAX);
    assertThat(standbys()).containsExactly("z>a", "z>b");
    world.availability("a", NodeAvailability.NODE_AVAILABILITY_ACTIVE);
    assertThat(standbys()).containsExactly("z>a");
  }

  @Test
  void aStandbyLeavesANodeThatWasRemovedOrHasLostItsRoom() {
    world.removeNode("a");
    assertThat(standbys()).containsExactly("z>b");
    completeRounds(world);
    edit(spec -> World.reservations(spec).setMemoryBytes(3_000_000_000L));
    world.passWorking(Duration.ofMinutes(1));
    var hog = World.replicated("hog", 0);
    World.reservations(hog).setMemoryBytes(3_000_000_000L);
    hog.getTaskTemplateBuilder().getPlacementBuilder().addConstraints("node.hostname==b");
    VolumeWorld.join(world, "c");
    world.create(hog).work().scale("hog", 1).passWorking(VolumeStandbyPlanner.LOOK_AGAIN);
    assertThat(standbys()).containsExactly("z>b", "z>c");
  }

  @Test
  void theReasonsAreNamedIfNoNodeCanHoldAStandby() {
    world.nodeState("b", NodeState.NODE_STATE_DOWN);
    world.removeNode("a");
    assertThat(standbys()).isEmpty();
    assertThat(
            new StandbyTargets(world.state()).whyNone(VolumeGroup.of(world.state(), "z", "data")))
        .isEqualTo("no node can hold it (b: the node is not ready)");
  }

  @Test
  void aStandbyAvoidsAnotherReplicasVolumeOfTheSameName() {
    world.scale("db", 2).passWorking(VolumeStandbyPlanner.LOOK_AGAIN);
    completeRounds(world);
    assertThat(world.slot("db", 2).getNodeId()).isEqualTo("a");
    world.scale("db", 1).passWorking(VolumeStandbyPlanner.LOOK_AGAIN);
    assertThat(standbys()).containsExactlyInAnyOrder("z>b", "a>b");
  }

  @Test
  void aNewStandbyAvoidsDataOfTheSameNameAndAManagerThatTheQuorumNeeds() {
    edit(ServiceSpec.Builder::clearStandby);
    VolumeWorld.join(world, "c");
    world.node(
        "a",
        node -> {
          node.getDescriptionBuilder().getVolumesBuilder().addWithData("data");
          return node;
        });
    world.node("b", node -> node.setManagerStatus(ManagerStatus.newBuilder().setRaftId("b")));
    edit(spec -> spec.setStandby(StandbyConfig.getDefaultInstance()));
    assertThat(standbys()).containsExactly("z>c");
  }

  @Test
  void aServiceWithoutReplicasKeepsItsStandbyAndARemovedOneDoesNot() {
    var id = standby().getId();
    world.scale("db", 0).passWorking(Duration.ofDays(2)).changeLeader();
    assertThat(standby().getId()).isEqualTo(id);
    world.removeService("db");
    assertThat(standbys()).isEmpty();
  }

  @Test
  void anotherVolumeBeginsANewStandbyOfAll() {
    edit(spec -> spec.setTaskTemplate(stateful("db", "data", "logs").getTaskTemplate()));
    world.passWorking(Duration.ofMinutes(1));
    assertThat(standbys()).hasSize(1);
    assertThat(standby().getVolumesList()).containsExactly("data", "logs");
  }

  @Test
  void afterARestoreOnlyAUserTakesTheStandbyUntilItsNextRound() throws Rejection {
    var old = standby().getId();
    VolumeWorld.begin(world, draft("restore", VOLUME_JOB_TYPE_RESTORE, "z"), "z", "data");
    assertThat(standby().getId()).isEqualTo(old);
    reach(world, "restore", VOLUME_JOB_PHASE_SWITCHING);
    reach(world, "restore", VOLUME_JOB_PHASE_DONE);
    assertThat(standbys()).containsExactly("z>a");
    assertThat(standby().getBaseId()).isEqualTo(old);

    world.nodeState("z", NODE_STATE_DOWN).passWorking(Duration.ofMinutes(1));
    assertThat(FailoverRules.whyNotAutomatic(world.state(), "z", "data", world.now()))
        .isEqualTo(StandbySuccession.OUTDATED);
    assertThat(FailoverRules.begin(world.state(), "z", "data", world.now()).job().getBaseId())
        .isEqualTo(old);
  }

  @Test
  void aMoveToTheStandbysNodeKeepsTheStandbyUntilItsCopyIsInPlaceOrItsNodeIsLost()
      throws Rejection {
    var id = standby().getId();
    world.node(
        "a", node -> node.setDescription(node.getDescription().toBuilder().removeCapabilities(1)));
    VolumeWorld.begin(world, draft("move", VOLUME_JOB_TYPE_MOVE, "a"), "z", "data");
    assertThat(job(world, "move").getStandbyId()).isEqualTo(id);
    reach(world, "move", VOLUME_JOB_PHASE_SWITCHING);
    assertThat(standby().getId()).isEqualTo(id);
    world.nodeState("a", NODE_STATE_DOWN).pass(Duration.ofHours(1));
    assertThat(job(world, "move").getPhase()).isEqualTo(VOLUME_JOB_PHASE_DONE);
    // Otherwise it would be the standby of a volume that a restore brings back to its source.
    assertThat(standbys()).isEmpty();

    world.nodeState("a", NODE_STATE_READY);
    VolumeWorld.report(world, "move");
    assertThat(standbys()).containsExactly("a>z");
  }

  @Test
  void aMoveThatVerifiesAllFilesTakesTheStandbyToo() throws Rejection {
    VolumeWorld.begin(
        world, draft("move", VOLUME_JOB_TYPE_MOVE, "a").setVerifyAll(true), "z", "data");
    assertThat(job(world, "move").getStandbyId()).isEqualTo(standby().getId());
    assertThat(job(world, "move").getByRounds()).isFalse();
  }

  @Test
  void aMoveGivesNoStandbyItsFirstRound() throws Rejection {
    edit(ServiceSpec.Builder::clearStandby);
    edit(spec -> spec.getStandbyBuilder().setFailover(true));
    var target = standby().getTargetNodeId();
    VolumeWorld.begin(world, draft("move", VOLUME_JOB_TYPE_MOVE, target), "z", "data");
    assertThat(job(world, "move").getStandbyId()).isEmpty();
    assertThat(job(world, "move").getByRounds()).isTrue();
  }

  @Test
  void anyDrainMovesAReplicaWithFailoverToItsStandby() {
    var task = world.slot("db", 1).getId();
    world.drain("z").work();
    assertThat(world.running("db")).map(Task::getId).containsExactly(task);
    var move = VolumeJobs.unfinished(world.state()).getFirst();
    assertThat(move.getStandbyId()).isEqualTo(standby().getId());

    reach(world, move.getId(), VOLUME_JOB_PHASE_DONE);
    assertThat(world.running("db")).map(Task::getNodeId).containsExactly("a");
    assertThat(standbys()).containsExactly("a>z");
    assertThat(standby().getBaseId()).isEqualTo(move.getId());
    assertThat(standby().hasRound()).isTrue();
  }

  @Test
  void aReplicaFailsOverToADrainedNodeAndLeavesItWhenItHasAStandbyElsewhere() {
    world.drain("z").work();
    var move = VolumeJobs.unfinished(world.state()).getFirst().getId();
    reach(world, move, VOLUME_JOB_PHASE_DONE);

    world.nodeState("a", NODE_STATE_DOWN).passWorking(Duration.ofSeconds(3));
    reach(world, VolumeJobs.unfinished(world.state()).getFirst().getId(), VOLUME_JOB_PHASE_DONE);
    world.passWorking(Duration.ofDays(2));
    assertThat(world.running("db"))
        .filteredOn(TaskStates::wantsToRun)
        .map(Task::getNodeId)
        .containsExactly("z");

    completeRounds(world);
    assertThat(VolumeJobs.unfinished(world.state()).getFirst().getTargetNodeId()).isEqualTo("b");
  }

  @Test
  void aMoveElsewhereLeavesTheStandbyWithItsRound() throws Rejection {
    var before = standby();
    VolumeWorld.begin(world, DrainMovePlanner.draft("", "b").setId("move"), "z", "data");

    reach(world, "move", VOLUME_JOB_PHASE_DONE);

    assertThat(standbys()).containsExactly("b>a");
    assertThat(standby().getRound().getInstant()).isEqualTo(before.getRound().getInstant());
  }

  private void room(String node, long bytes) {
    world.node(node, it -> it.setDescription(it.getDescription().toBuilder().setVolumeRoom(bytes)));
  }

  @Test
  void aStandbyWithoutRoomMovesOnlyToANodeWithMore() {
    room("b", 0);
    room("a", 0);
    assertThat(standbys()).containsExactly("z>a");

    room("b", 1 << 30);
    assertThat(standbys()).containsExactlyInAnyOrder("z>a", "z>b");
    completeRounds(world);
    assertThat(standbys()).containsExactly("z>b");
  }

  private void fillDisk(String node) {
    var full = NodeConditions.of(NodePart.NODE_PART_DISK, NodeAilment.NODE_AILMENT_FULL, "full");
    world.node(
        node,
        it -> {
          it.getDescriptionBuilder().getChecksBuilder().clear().addConditions(full);
          return it;
        });
    world.work();
  }

  @Test
  void aReplicaLeavesOneFullDiskButDoesNotTourTheOthers() {
    fillDisk("z");
    var move = VolumeJobs.unfinished(world.state()).getFirst();
    assertThat(move.getTargetNodeId()).isEqualTo("a");
    reach(world, move.getId(), VOLUME_JOB_PHASE_DONE);
    VolumeWorld.report(world, move.getId());
    completeRounds(world);
    assertThat(standbys()).containsExactly("a>b");

    VolumeWorld.join(world, "c");
    fillDisk("a");

    assertThat(VolumeJobs.unfinished(world.state())).isEmpty();
  }

  @Test
  void withoutFailoverOnlyADrainThatMovesVolumesUsesTheStandby() {
    edit(spec -> spec.getStandbyBuilder().setFailover(false));
    world.create(World.replicated("web", 2)).work().scale("web", 1).drain("z").work();
    assertThat(VolumeJobs.unfinished(world.state())).isEmpty();
    assertThat(world.running("db")).isEmpty();

    world.node("z", node -> node.setSpec(node.getSpec().toBuilder().setMoveVolumes(true))).work();
    assertThat(VolumeJobs.unfinished(world.state()))
        .map(VolumeJob::getStandbyId)
        .containsExactly(standby().getId());
  }

  @Test
  void aStandbyCannotBeCancelled() {
    assertThatThrownBy(() -> VolumeJobRules.cancelled(standby(), world.now()))
        .hasMessageContaining("--standby=false");
  }

  @Test
  void aRoundWakesNoPlanner() {
    var before = standby();
    var after = before.toBuilder().setMessage("slow");
    after.getRoundBuilder().setNumber(9);
    var dirty = new DirtyKeys();
    dirty.mark(new ObjectChange<>(Kinds.VOLUME_JOB, before, after.build()));
    assertThat(dirty.isClean()).isTrue();
    dirty.mark(
        new ObjectChange<>(Kinds.VOLUME_JOB, before.toBuilder().clearRound().build(), before));
    assertThat(dirty.volumeJobs()).isTrue();
  }

  @Test
  void aHostThatJoinsAgainLearnsThatItsStandbyHasEnded() {
    var id = standby().getId();
    world.nodeState("a", NODE_STATE_DOWN);
    VolumeWorld.join(world, "heir");
    world
        .node(
            "heir",
            node -> node.setDescription(node.getDescription().toBuilder().addFormerNodeIds("a")))
        .work();
    assertThat(job(world, id).getPhase()).isEqualTo(VOLUME_JOB_PHASE_DONE);
    assertThat(VolumeJobs.hasWork(job(world, id), "heir")).isTrue();
  }

  @Test
  void aRestoredSwarmNeverCopiesAnEmptyVolumeOverAStandby() throws Exception {
    var self = World.aNode("z").toBuilder().setId("manager");
    self.getManagerStatusBuilder().setAddr("10.0.0.1:2377");
    var cluster = Objects.requireNonNull(world.state().cluster()).toBuilder();
    cluster.getRestorationBuilder().setIndex(world.state().index() + 1);
    var backup = ClusterBackup.of(world.state(), world.now());

    var restored =
        RestoredState.of(
            backup, RestoreRequest.getDefaultInstance(), cluster.build(), self.build());

    assertThat(VolumeStandbys.all(restored)).containsExactly(standby());
    assertThat(VolumeGroup.allOn(restored, "manager")).isEmpty();
    assertThat(VolumeGroup.of(restored, "z", "data").claims()).hasSize(1);
  }

  @Test
  void roundsAfterTheFirstDontAdvanceTheIndexThatPagesAndProblemsFollow() {
    var before = world.state();
    assertThat(before.notableIndex()).isEqualTo(before.index());
    completeRounds(world);
    assertThat(world.state().index()).isGreaterThan(before.index());
    assertThat(world.state().notableIndex()).isEqualTo(before.index());
    edit(ServiceSpec.Builder::clearStandby);
    assertThat(world.state().notableIndex()).isEqualTo(world.state().index());
  }

  @Test
  void standbysThatBeginTogetherKeepTheLimitOfJobs() {
    world.create(VolumeWorld.stateful("x", "xs")).create(VolumeWorld.stateful("y", "ys")).work();
    for (var name : List.of("x", "y")) {
      world.update(name, spec -> spec.setStandby(StandbyConfig.getDefaultInstance()));
    }
    var ended =
        VolumeStandbys.all(world.state()).getFirst().toBuilder().setPhase(VOLUME_JOB_PHASE_DONE);
    var fillers =
        IntStream.range(1, VolumeBackupPlanner.room(world.state()))
            .mapToObj(i -> ChangeSets.create(Kinds.VOLUME_JOB, ended.setId("j" + i).build()));
    fillers
        .gather(Gatherers.windowFixed(5_000))
        .forEach(it -> world.store().commit(ChangeSets.of(world.now(), it)));
    var state = world.state();

    var plan =
        new VolumeStandbyPlanner(new IdSource(new SplittableRandom(1)))
            .plan(state, DirtyKeys.everythingIn(state), world.now());

    assertThat(plan.changes()).hasSize(1);
  }
}
