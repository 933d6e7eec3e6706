package dev.skein.manager.volume.placement;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.admission.Admission;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.plan.World;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.query.ServiceExplanation;
import dev.skein.manager.volume.plan.VolumeWorld;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.NodeSpec;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.RemoveNodeRequest;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.StandbyConfig;
import dev.skein.proto.v1.UpdateNodeRequest;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.proto.v1.UpdateState;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.Kinds;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.List;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// The replica `db.1` has its data on node `z`. Both `z` and `a` have the label that it asks for.
class DataPlacementTest {
  private static final String SSD = "node.labels.disk==ssd";
  private static final String ON_A = "node.hostname==a";

  private final World world = VolumeWorld.create("z");

  @BeforeEach
  void start() {
    join("z");
    world.create(db(SSD)).create(World.replicated("load", 3)).work();
    join("a");
  }

  private void join(String name) {
    VolumeWorld.join(world, name);
    world.node(
        name,
        node -> {
          node.getSpecBuilder().setRole(NodeRole.NODE_ROLE_WORKER).putLabels("disk", "ssd");
          node.getDescriptionBuilder()
              .addCapabilitiesBuilder()
              .setName("container")
              .setAvailable(true);
          return node;
        });
  }

  private static ServiceSpec.Builder db(String constraint) {
    var spec = VolumeWorld.stateful("db", "data");
    var task = spec.getTaskTemplateBuilder().setRuntime("container");
    task.getContainerSpecBuilder().setImage("db");
    task.getPlacementBuilder().addConstraints(constraint);
    return spec;
  }

  private List<String> command(Mutation mutation) throws Rejection {
    var admitted = new Admission(List::of, new SecureRandom()).admit(world.state(), mutation);
    admitted.changes().forEach(world::change);
    return admitted.warnings();
  }

  private List<String> send(UpdateServiceRequest.Builder request) throws Rejection {
    return command(new Mutation.UpdateService(request.setRef("db").build(), world.now()));
  }

  private List<String> update(ServiceSpec.Builder spec) throws Rejection {
    return send(UpdateServiceRequest.newBuilder().setSpec(spec));
  }

  private void updateAndMove(ServiceSpec.Builder spec) throws Rejection {
    send(UpdateServiceRequest.newBuilder().setSpec(spec).setMoveVolumes(true));
  }

  private void abandon(int slot) throws Rejection {
    send(UpdateServiceRequest.newBuilder().addAbandonSlots(slot));
  }

  private void updateZ(UnaryOperator<NodeSpec.Builder> edit) throws Rejection {
    var spec = edit.apply(requireNonNull(world.state().node("z")).getSpec().toBuilder());
    var request = UpdateNodeRequest.newBuilder().setRef("z").setSpec(spec);
    command(new Mutation.UpdateNode(request.build(), world.now()));
  }

  private List<String> removeZ() throws Rejection {
    world.nodeState("z", NodeState.NODE_STATE_DOWN).work();
    return command(new Mutation.RemoveNode(RemoveNodeRequest.newBuilder().setRef("z").build()));
  }

  /// The node of the replica once all is done; "" if it waits.
  private String node() {
    return world.work().passWorking(Duration.ofSeconds(30)).slot("db", 1).getNodeId();
  }

  private String nodeAfterACrash() {
    world.fail(world.slot("db", 1));
    return node();
  }

  private String reason() {
    return world.slot("db", 1).getStatus().getErr();
  }

  private VolumeJob move() {
    var jobs = List.copyOf(world.state().objects(Kinds.VOLUME_JOB).values());
    assertThat(jobs).hasSize(1);
    return jobs.getFirst();
  }

  private void completeMove() {
    VolumeWorld.reach(world, move().getId(), VolumeJobPhase.VOLUME_JOB_PHASE_DONE);
  }

  @Test
  void aConstraintThatExcludesTheDataIsRefusedWithTheCommandThatMovesIt() throws Rejection {
    assertThatThrownBy(() -> update(db(ON_A)))
        .hasMessageContaining(
            "\"skein service update --move-volumes --constraint-rm 'node.labels.disk==ssd'"
                + " --constraint-add 'node.hostname==a' db\"")
        .hasMessageContaining("\"skein volume abandon db.1\"");

    updateAndMove(db(ON_A));
    assertThat(node()).isEqualTo("z");
    completeMove();
    assertThat(node()).isEqualTo("a");
  }

  @Test
  void aNewImageAndASlowMoveBothComplete() throws Rejection {
    world.update("db", _ -> db("node.hostname==z")).work();
    var next = db(ON_A);
    next.getTaskTemplateBuilder().getContainerSpecBuilder().setImage("db:2");
    updateAndMove(next);
    world.work().passWorking(Duration.ofHours(1));
    completeMove();

    assertThat(node()).isEqualTo("a");
    assertThat(world.service("db").getUpdateStatus().getState())
        .isEqualTo(UpdateState.UPDATE_STATE_COMPLETED);
  }

  @Test
  void aReplicaThatAFailedMoveHasStoppedStartsAgainWithItsData() throws Rejection {
    updateAndMove(db(ON_A));
    VolumeWorld.reach(world, move().getId(), VolumeJobPhase.VOLUME_JOB_PHASE_FINISHING);
    world.nodeState("a", NodeState.NODE_STATE_DOWN).work();
    VolumeWorld.report(world, move().getId());

    assertThat(node()).isEqualTo("z");
  }

  @Test
  void aMoveWithoutATargetIsRefusedAndSaysWhy() {
    assertThatThrownBy(() -> updateAndMove(db("node.hostname==b")))
        .hasMessageContaining("the constraint 'node.hostname==b' of service db does not hold")
        .hasMessageContaining("skein volume abandon db.1");
    assertThatThrownBy(() -> update(db("node.hostname==b")))
        .hasMessageContaining("skein volume abandon db.1")
        .hasMessageNotContaining("\"skein service update --move-volumes");
  }

  @Test
  void removingALabelIsRefusedUnlessTheDataMoves() throws Rejection {
    assertThatThrownBy(() -> updateZ(spec -> spec.removeLabels("disk")))
        .hasMessageContaining("\"skein node update --move-volumes --label-rm 'disk' z\"");

    updateZ(spec -> spec.removeLabels("disk").setMoveVolumes(true));
    assertThat(node()).isEqualTo("z");
    completeMove();
    assertThat(node()).isEqualTo("a");
  }

  @Test
  void aChangeOfRoleIsRefusedUnlessTheNodeIsDown() throws Rejection {
    world.node("z", node -> node.setRole(NodeRole.NODE_ROLE_WORKER));
    update(db("node.role==worker"));
    assertThatThrownBy(() -> updateZ(spec -> spec.setRole(NodeRole.NODE_ROLE_MANAGER)))
        .hasMessageContaining("\"skein node update --move-volumes --role manager z\"");

    world.nodeState("z", NodeState.NODE_STATE_DOWN);
    updateZ(spec -> spec.setRole(NodeRole.NODE_ROLE_MANAGER));
    update(db(ON_A));
    assertThat(node()).isEmpty();
  }

  @Test
  void aRunningReplicaSurvivesAConflictAndAStoppedOneNamesTheExit() throws Rejection {
    var running = world.slot("db", 1).getId();
    world.label("z", "disk", "hdd").work().passWorking(Duration.ofHours(1));
    var next = db(SSD);
    next.getTaskTemplateBuilder().setForceUpdate(1);
    update(next);
    world.work().passWorking(Duration.ofHours(1));
    assertThat(world.running("db")).singleElement().matches(task -> task.getId().equals(running));

    assertThat(nodeAfterACrash()).isEmpty();
    assertThat(reason())
        .contains("\"skein service update --move-volumes db\"", "\"skein volume abandon db.1\"");
    updateAndMove(next);
    completeMove();
    assertThat(node()).isEqualTo("a");
  }

  @Test
  void aRollbackIsNotRefused() throws Rejection {
    updateAndMove(db(ON_A));
    completeMove();
    world.label("a", "disk", "hdd");

    assertThat(send(UpdateServiceRequest.newBuilder().setRollback(true)))
        .anyMatch(warning -> warning.contains("skein service update --move-volumes db"));
    assertThat(node()).isEqualTo("a");
  }

  @Test
  void anAbandonedReplicaStartsElsewhereOnceAndIsPinnedThere() throws Rejection {
    removeZ();
    assertThat(node()).isEmpty();
    assertThat(reason()).contains("\"skein volume abandon db.1\"");

    abandon(1);
    assertThat(node()).isEqualTo("a");
    join("b");
    world.drain("a");
    assertThat(node()).isEmpty();
    assertThat(world.state().clusterOrEmpty().getRemovedNodesList()).isEmpty();
  }

  @Test
  void aReplicaKeepsAbandonedDataThatItCanStillReach() throws Rejection {
    abandon(1);
    assertThat(nodeAfterACrash()).isEqualTo("z");
    world.drain("z");
    assertThat(node()).isEmpty();
  }

  @Test
  void anUnusedAbandonmentExpires() throws Rejection {
    abandon(1);
    world.work().changeLeader().passWorking(Duration.ofMinutes(61));

    world.nodeState("z", NodeState.NODE_STATE_DOWN);
    assertThat(node()).isEmpty();
  }

  @Test
  void aPendingAbandonmentIsExplainedUntilItExpires() throws Rejection {
    abandon(1);
    world.work().passWorking(Duration.ofMinutes(20));
    assertThat(explain())
        .contains("db.1 may start once without its data on node z", "expires in 40 minutes");

    world.passWorking(Duration.ofMinutes(41));
    assertThat(explain()).doesNotContain("without its data");
  }

  private String explain() {
    return ServiceExplanation.of(world.state(), world.service("db"), world.now()).toString();
  }

  @Test
  void repeatingAnAbandonmentRenewsIt() throws Rejection {
    for (var i = 0; i < 2; i++) {
      abandon(1);
      world.work().passWorking(Duration.ofMinutes(50));
    }

    world.nodeState("z", NodeState.NODE_STATE_DOWN);
    assertThat(node()).isEqualTo("a");
  }

  @Test
  void aReplicaWithoutDataHasNothingToAbandon() {
    assertThatThrownBy(() -> abandon(2)).hasMessageContaining("db.2 has no data");
  }

  @Test
  void abandoningABindMountAllowsTheConstraint() throws Rejection {
    UnaryOperator<ServiceSpec.Builder> bound =
        spec -> {
          var container = spec.getTaskTemplateBuilder().getContainerSpecBuilder();
          container.getMountsBuilder(0).setType(MountType.MOUNT_TYPE_BIND).setSource("/srv/pg");
          return spec;
        };
    world.update("db", _ -> bound.apply(db("node.hostname==z")));
    assertThat(node()).isEqualTo("z");
    assertThatThrownBy(() -> update(bound.apply(db(ON_A))))
        .hasMessageContaining("\"skein volume abandon db.1\"")
        .hasMessageNotContaining("--move-volumes");

    abandon(1);
    assertThat(node()).isEqualTo("z");
    update(bound.apply(db(ON_A)));
    assertThat(node()).isEqualTo("a");
  }

  @Test
  void abandonedAnonymousDataDoesNotDrawTheReplicaBack() throws Rejection {
    var spec = db(SSD);
    spec.getTaskTemplateBuilder().getContainerSpecBuilder().clearMounts();
    world.update("db", _ -> spec).drain("a").work().passWorking(Duration.ofMinutes(1));
    world.node(
        "z",
        node -> {
          node.getDescriptionBuilder()
              .getVolumesBuilder()
              .addWithData("db.1.anonymous-6f1c2a9e03b7");
          return node;
        });
    world.work().availability("a", NodeAvailability.NODE_AVAILABILITY_ACTIVE).drain("z");
    assertThat(node()).isEmpty();

    abandon(1);
    assertThat(node()).isEqualTo("a");
    world.availability("z", NodeAvailability.NODE_AVAILABILITY_ACTIVE);
    assertThat(nodeAfterACrash()).isEqualTo("a");
  }

  @Test
  void theLabelsActOnlyInTheUpdateThatAddsThem() throws Rejection {
    update(db(ON_A).putLabels("skein.abandon-data", "1"));
    assertThat(node()).isEqualTo("a");
    var back = db("node.hostname==z").putLabels("skein.abandon-data", "1,2");
    assertThatThrownBy(() -> update(back)).hasMessageContaining("skein.move-volumes=");

    update(back.putLabels("skein.move-volumes", "true"));
    completeMove();
    assertThat(node()).isEqualTo("z");
    assertThatThrownBy(() -> update(db(ON_A).putAllLabels(back.getLabelsMap())))
        .hasMessageContaining("--move-volumes");
    assertThatThrownBy(() -> update(back.putLabels("skein.abandon-data", "db.1")))
        .hasMessageContaining("slot numbers");
  }

  /// Removes `db`, whose volume node `z` has reported.
  private void removeDb() {
    for (var name : List.of("a", "z")) {
      world.node(
          name,
          node -> {
            var volumes = node.getDescriptionBuilder().getVolumesBuilder();
            volumes.addAllWithData(name.equals("z") ? List.of("data") : List.of());
            return node;
          });
    }
    world.removeService("db").work();
  }

  @Test
  void aRenamedServiceFollowsAMoveThatTheNodesHaveNotReportedYet() throws Rejection {
    removeDb();
    var draft = VolumeWorld.draft("move", VolumeJobType.VOLUME_JOB_TYPE_MOVE, "a");
    VolumeWorld.begin(world, draft, "z", "data");
    completeMove();

    world.create(VolumeWorld.stateful("renamed", "data")).work();
    assertThat(world.slot("renamed", 1).getNodeId()).isEqualTo("a");
  }

  @Test
  void aRenamedServiceOnADrainedNodeNamesACommandThatEndsItsWait() {
    removeDb();
    world.drain("z").create(VolumeWorld.stateful("renamed", "data")).work();

    assertThat(world.slot("renamed", 1).getStatus().getErr())
        .contains("\"skein node update --availability active z\"");
  }

  private void makeEphemeral(String name) {
    world.node(name, node -> node.setSpec(node.getSpec().toBuilder().setEphemeral(true)));
  }

  @Test
  void theReplicaOfALostEphemeralNodeWaits() {
    makeEphemeral("z");
    world.nodeState("z", NodeState.NODE_STATE_DOWN).work().passWorking(Duration.ofHours(1));

    assertThat(world.state().node("z")).isNull();
    assertThat(node()).isEmpty();
    assertThat(reason()).contains("\"skein volume abandon db.1\"");
  }

  @Test
  void anEphemeralNodeWhoseDataNoReplicaAwaitsLeavesNoRecord() {
    makeEphemeral("z");
    world.update("db", spec -> spec.setVolumeRoaming(true)).drain("a");
    world.nodeState("z", NodeState.NODE_STATE_DOWN).work().passWorking(Duration.ofHours(1));

    assertThat(world.state().node("z")).isNull();
    assertThat(world.state().clusterOrEmpty().getRemovedNodesList()).isEmpty();
  }

  @Test
  void recordsThatNoReplicaNeedsMakeRoomFirst() throws Rejection {
    removeZ();
    var claim = VolumeClaim.newBuilder().setService("gone").setVolume("v".repeat(50_000));
    for (var name : List.of("b", "c", "d", "e", "f")) {
      world.node(name, node -> node.addVolumeClaims(claim.clone().addSlots(1)));
      var request = RemoveNodeRequest.newBuilder().setRef(name).setForce(true);
      command(new Mutation.RemoveNode(request.build()));
    }

    assertThat(world.state().clusterOrEmpty().getRemovedNodesList())
        .map(Node::getId)
        .containsExactly("z", "d", "e", "f");
  }

  @Test
  void dataGoesToAnEphemeralNodeOnlyIfNoOtherCanTakeIt() {
    makeEphemeral("a");
    var selected = VolumeWorld.stateful("selected", "other");
    selected.getTaskTemplateBuilder().getPlacementBuilder().addConstraints(ON_A);
    world.create(VolumeWorld.stateful("free", "files")).create(World.replicated("web", 1)).work();
    world.create(selected).work();

    assertThat(world.slot("free", 1).getNodeId()).isEqualTo("z");
    assertThat(world.slot("web", 1).getNodeId()).isEqualTo("a");
    assertThat(world.slot("selected", 1).getNodeId()).isEqualTo("a");
  }

  @Test
  void standbysAndMovesAvoidEphemeralNodes() throws Rejection {
    makeEphemeral("a");
    join("b");
    world.update("db", spec -> spec.setStandby(StandbyConfig.getDefaultInstance())).work();
    assertThat(move().getTargetNodeId()).isEqualTo("b");

    updateZ(spec -> spec.removeLabels("disk").setMoveVolumes(true));
    assertThat(world.state().objects(Kinds.VOLUME_JOB).values())
        .map(VolumeJob::getTargetNodeId)
        .containsExactly("b", "b");
  }

  @Test
  void removingANodeNamesTheUnusedVolumes() throws Rejection {
    world.node(
        "z",
        node -> {
          node.getDescriptionBuilder()
              .getVolumesBuilder()
              .addWithData("archive")
              .addWithData("data");
          return node;
        });

    assertThat(removeZ())
        .hasSize(2)
        .anyMatch(warning -> warning.startsWith("node z has the only copy of volume archive,"));
  }

  @Test
  void abandonedDataOfASharerDoesNotHoldTheReplica() throws Rejection {
    var stack = "com.docker.stack.namespace";
    world.update("db", spec -> spec.putLabels(stack, "shop"));
    world.create(VolumeWorld.stateful("dump", "data").putLabels(stack, "shop")).work();
    removeZ();

    abandon(1);
    assertThat(node()).isEqualTo("a");
  }
}
