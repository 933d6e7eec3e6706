package dev.skein.manager.volume.plan;

import static dev.skein.manager.volume.plan.VolumeWorld.stateful;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.admission.Admission;
import dev.skein.manager.capacity.admission.RearrangeAdmission;
import dev.skein.manager.capacity.rearrange.Rearrangements;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.plan.World;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.proto.v1.Move;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.NodeSpec;
import dev.skein.proto.v1.RearrangeRequest;
import dev.skein.proto.v1.Rearrangement;
import dev.skein.proto.v1.RearrangementPurpose;
import dev.skein.proto.v1.RestartCondition;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.UpdateNodeRequest;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Drains and rearrangements that move volumes. The replicas `db.1` and `wiki.1` begin on node `z`.
class NodeEvacuationTest {
  private final World world = VolumeWorld.create("z");
  private final Admission admission = new Admission(List::of, new SecureRandom());

  @BeforeEach
  void start() {
    for (var spec : List.of(stateful("db", "data"), stateful("wiki", "pages"))) {
      World.reservations(spec).setMemoryBytes(1 << 20);
      world.create(spec);
    }
    world.work();
    VolumeWorld.join(world, "a");
  }

  private List<String> apply(Mutation mutation) throws Rejection {
    var admitted = admission.admit(world.state(), mutation);
    admitted.changes().forEach(world::change);
    world.work();
    return admitted.warnings();
  }

  private List<String> set(NodeAvailability availability, boolean moveVolumes) throws Rejection {
    var spec =
        NodeSpec.newBuilder()
            .setRole(NodeRole.NODE_ROLE_WORKER)
            .setAvailability(availability)
            .setMoveVolumes(moveVolumes);
    return apply(
        new Mutation.UpdateNode(
            UpdateNodeRequest.newBuilder().setRef("z").setSpec(spec).build(), world.now()));
  }

  private List<String> drain(boolean moveVolumes) throws Rejection {
    return set(NodeAvailability.NODE_AVAILABILITY_DRAIN, moveVolumes);
  }

  private void rearrange(RearrangementPurpose purpose, boolean moveVolumes) throws Rejection {
    var request = RearrangeRequest.newBuilder().setPurpose(purpose).setMoveVolumes(moveVolumes);
    apply(new RearrangeAdmission.Rearrange(request.build(), "r", world.now()));
  }

  private Rearrangement rearrangement() {
    return requireNonNull(world.state().cluster()).getRearrangement();
  }

  private List<VolumeJob> jobs() {
    return VolumeJobs.unfinished(world.state());
  }

  private VolumeJob job() {
    assertThat(jobs()).hasSize(1);
    return jobs().getFirst();
  }

  /// Both nodes complete the job's phase, and then the leader changes.
  private void step(VolumeJob job) {
    var done = job.toBuilder().setSourceDone(job.getPhase()).setTargetDone(job.getPhase());
    world.change(ChangeSets.update(Kinds.VOLUME_JOB, done.build()));
    world.changeLeader().work();
  }

  private void finish() {
    var id = job().getId();
    for (var i = 0; i < 4; i++) {
      step(VolumeWorld.job(world, id));
    }
    assertThat(VolumeWorld.job(world, id).getPhase())
        .isEqualTo(VolumeJobPhase.VOLUME_JOB_PHASE_DONE);
  }

  private void fail(String reason) {
    var failed = VolumeJobs.failed(job(), reason, world.now());
    var undone =
        failed.toBuilder().setSourceDone(failed.getPhase()).setTargetDone(failed.getPhase());
    world.change(ChangeSets.update(Kinds.VOLUME_JOB, undone.build()));
    world.work();
  }

  private List<String> running(String service) {
    return world.running(service).stream().map(Task::getNodeId).toList();
  }

  @Test
  void aPlainDrainNamesTheFlagWhichThenMovesTheWaitingReplicas() throws Rejection {
    drain(false);
    assertThat(jobs()).isEmpty();
    assertThat(world.slot("db", 1).getStatus().getErr())
        .startsWith("waiting for node z, which has its volume data (1 node not available")
        .contains("skein node update --move-volumes z");

    drain(true);
    finish();
    finish();
    assertThat(running("db")).containsExactly("a");
    assertThat(running("wiki")).containsExactly("a");
  }

  @Test
  void replicasRunUntilTheirTurnHoweverLongTheCopyTakes() throws Rejection {
    assertThat(drain(true)).isEmpty();
    world.passWorking(Duration.ofHours(1));
    assertThat(job().getVolumesList()).containsExactly("data");
    assertThat(running("db")).containsExactly("z");

    finish();
    assertThat(running("db")).containsExactly("a");
    assertThat(running("wiki")).containsExactly("z");
    finish();
    assertThat(running("wiki")).containsExactly("a");
    assertThat(jobs()).isEmpty();
  }

  @Test
  void aFailedMoveIsRepeatedElsewhereButNotForEver() throws Rejection {
    world.removeService("wiki").work();
    VolumeWorld.join(world, "b");
    drain(true);
    for (var target : List.of("a", "b", "a")) {
      assertThat(job().getTargetNodeId()).isEqualTo(target);
      fail("no room");
      assertThat(jobs()).isEmpty();
      world.passWorking(DrainMovePlanner.PAUSE);
    }
    assertThat(jobs()).isEmpty();
    assertThat(drain(true)).singleElement().asString().endsWith("its move has failed: no room");
    assertThat(running("db")).containsExactly("z");
    world.passWorking(Duration.ofMinutes(10));
    assertThat(running("db")).isEmpty();
  }

  @Test
  void aDrainSaysWhatCannotMoveAndMovesItWhenANodeComes() throws Rejection {
    world.drain("a");
    assertThat(drain(true)).hasSize(2).allMatch(text -> text.endsWith("no other node is active"));
    VolumeWorld.join(world, "b");
    world.work();
    assertThat(job().getTargetNodeId()).isEqualTo("b");
  }

  @Test
  void theEndOfADrainEndsItsCopyAndItsSetting() throws Rejection {
    drain(true);
    set(NodeAvailability.NODE_AVAILABILITY_ACTIVE, true);
    assertThat(jobs()).isEmpty();
    assertThat(running("db")).containsExactly("z");
    assertThat(requireNonNull(world.state().node("z")).getSpec().getMoveVolumes()).isFalse();
  }

  @Test
  void aRebalanceMovesVolumesOnlyWhenAsked() throws Rejection {
    rearrange(RearrangementPurpose.REARRANGEMENT_PURPOSE_REBALANCE, false);
    assertThat(rearrangement().getMessage()).isEqualTo("nothing to move");

    rearrange(RearrangementPurpose.REARRANGEMENT_PURPOSE_REBALANCE, true);
    finish();
    assertThat(rearrangement().getMessage()).isEqualTo("1 of 1 replicas moved");
    assertThat(List.of(running("db"), running("wiki")))
        .containsExactlyInAnyOrder(List.of("a"), List.of("z"));
  }

  @Test
  void aConsolidationEndsWithAFailedJobAndItsReplicaRunsOnThePausedNode() throws Rejection {
    var big = World.replicated("big", 1);
    World.reservations(big).setMemoryBytes(8 << 20);
    world.create(big).work();
    rearrange(RearrangementPurpose.REARRANGEMENT_PURPOSE_CONSOLIDATE, true);
    assertThat(rearrangement().getEmptiedNodeIdsList()).containsExactly("z");
    finish();
    step(job());
    fail("no room");

    assertThat(rearrangement().getMessage()).contains("failed: no room", "1 of 2 replicas moved");
    assertThat(List.of(running("db"), running("wiki")))
        .containsExactlyInAnyOrder(List.of("a"), List.of("z"));
  }

  @Test
  void nodeByNodeTheNextNodeWaitsEvenIfMoreMovesAreAllowed() {
    world.create(World.replicated("web", 1)).work();
    VolumeWorld.join(world, "b");
    moveNodeByNode("db", "web");
    world.work();
    assertThat(running("web")).containsExactly("a");

    finish();
    assertThat(running("web")).containsExactly("b");
    assertThat(rearrangement().getMessage()).isEqualTo("2 of 2 replicas moved");
  }

  /// Begins to move the first replica of each service to node `b`.
  private void moveNodeByNode(String... services) {
    var moves = new ArrayList<Move>();
    for (var name : services) {
      var task = world.slot(name, 1);
      moves.add(
          Move.newBuilder()
              .setTaskId(task.getId())
              .setServiceId(task.getServiceId())
              .setSlot(1)
              .setFromNodeId(task.getNodeId())
              .setToNodeId("b")
              .addAllVolumes(VolumeGroup.volumesOf(world.state(), task, "z"))
              .build());
    }
    var begun =
        Rearrangements.begun(
            "r",
            RearrangementPurpose.REARRANGEMENT_PURPOSE_CONSOLIDATE,
            moves,
            List.of("z", "a"),
            5,
            false,
            world.now());
    var cluster = requireNonNull(world.state().cluster()).toBuilder();
    world.change(
        ChangeSets.update(cluster.setRearrangement(begun.toBuilder().setNodeByNode(true)).build()));
  }

  @Test
  void aReplicaThatWaitsForItsPausedNodeDoesNotWaitForItsTurn() {
    world.create(stateful("mail", "inbox")).work();
    VolumeWorld.join(world, "b");
    world.availability("a", NodeAvailability.NODE_AVAILABILITY_PAUSE);
    moveNodeByNode("db", "mail");
    world.work().fail(world.slot("mail", 1)).passWorking(Duration.ofMinutes(1));
    assertThat(jobs()).map(job -> job.getVolumes(0)).containsExactlyInAnyOrder("data", "inbox");
  }

  @Test
  void aDrainThatFindsNoTargetGoesOnWhenATaskMakesRoom() throws Rejection {
    var big = World.replicated("big", 1);
    var size = requireNonNull(world.state().node("a")).getDescription().getResources();
    World.reservations(big).setMemoryBytes(size.getMemoryBytes());
    World.restartPolicy(big).setCondition(RestartCondition.RESTART_CONDITION_NONE);
    world.create(big).work();
    assertThat(drain(true)).hasSize(2);
    assertThat(jobs()).isEmpty();
    world.fail(world.slot("big", 1)).work();
    assertThat(job().getTargetNodeId()).isEqualTo("a");
  }

  @Test
  void afterTheDeadlineAReplicaReturnsOnlyForTheNextAttempt() throws Rejection {
    world.removeService("wiki").work();
    drain(true);
    world.passWorking(Duration.ofHours(1));
    step(job());
    fail("no room");
    assertThat(running("db")).isEmpty();
    world.passWorking(DrainMovePlanner.PAUSE);
    assertThat(running("db")).containsExactly("z");
    finish();
    assertThat(running("db")).containsExactly("a");
  }
}
