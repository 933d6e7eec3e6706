package dev.skein.manager.volume.service;

import static dev.skein.manager.volume.plan.VolumeWorld.draft;
import static dev.skein.manager.volume.plan.VolumeWorld.reach;
import static dev.skein.manager.volume.plan.VolumeWorld.stateful;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_DONE;
import static dev.skein.proto.v1.VolumeJobType.VOLUME_JOB_TYPE_MOVE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.common.time.Times;
import dev.skein.manager.admission.Admission;
import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.plan.World;
import dev.skein.manager.review.Losses;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.plan.CheckpointRules;
import dev.skein.manager.volume.plan.VolumeWorld;
import dev.skein.manager.volume.session.VolumeQueries.Inventories;
import dev.skein.proto.v1.CheckpointVolumeRequest;
import dev.skein.proto.v1.ClusterVolumeQuery;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.RevertVolumeRequest;
import dev.skein.proto.v1.VolumeCheckpoint;
import dev.skein.proto.v1.VolumeInventory;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.state.IdSource;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// The replica `db.1` begins on node `z`, with the volumes `data` and `log`. No node has restic.
class CheckpointRequestsTest {
  private final World world = VolumeWorld.create("z");
  private final IdSource ids = new IdSource(new SplittableRandom(1));
  private final Map<String, VolumeInventory.Builder> disks =
      Map.of("z", VolumeInventory.newBuilder(), "a", VolumeInventory.newBuilder());

  @BeforeEach
  void start() {
    world.create(stateful("db", "data", "log")).work();
    VolumeWorld.join(world, "a");
    for (var name : disks.keySet()) {
      world.node(
          name,
          node -> {
            node.getDescriptionBuilder().getCapabilitiesBuilderList().getLast().setAvailable(false);
            return node;
          });
    }
    store("z", "data", "log");
  }

  private void store(String node, String... volumes) {
    disks.get(node).clearVolumes();
    List.of(volumes).forEach(name -> disks.get(node).addVolumesBuilder().setName(name));
  }

  private Inventories found() {
    var found = new Inventories(new TreeMap<>(), Map.of());
    disks.forEach((node, disk) -> found.byNode().put(node, disk.build()));
    return found;
  }

  private List<VolumeJob> complete(AdmissionResult admitted) {
    var jobs = new ArrayList<VolumeJob>();
    admitted.changes().forEach(world::change);
    for (var change : admitted.changes()) {
      var id = change.getCreate().getVolumeJob().getId();
      reach(world.work(), id, VOLUME_JOB_PHASE_DONE);
      jobs.add(VolumeWorld.job(world, id));
    }
    world.work();
    return jobs;
  }

  private static CheckpointVolumeRequest.Builder of(String name) {
    return CheckpointVolumeRequest.newBuilder().setName(name);
  }

  private List<VolumeJob> take(CheckpointVolumeRequest.Builder request) throws Rejection {
    var now = world.pass(Duration.ofSeconds(1)).now();
    var take = new CheckpointRequests.Take(request.build(), found(), ids, now);
    var jobs = complete(take.decide(world.state()));
    for (var job : jobs) {
      disks
          .get(job.getSourceNodeId())
          .addCheckpointsBuilder()
          .setId(job.getId())
          .setName(job.getCheckpointName())
          .addAllVolumes(job.getVolumesList())
          .addAllClaims(job.getClaimsList())
          .setInstant(Times.timestamp(now));
    }
    return jobs;
  }

  private AdmissionResult revert(String name, String... checkpoints) throws Rejection {
    var query = ClusterVolumeQuery.newBuilder().setName(name).build();
    var request =
        RevertVolumeRequest.newBuilder().setName(name).addAllCheckpoints(List.of(checkpoints));
    var listed = CheckpointRequests.list(world.state(), found(), query);
    var chosen = CheckpointRequests.choose(listed, request.build());
    return new CheckpointRequests.Revert(chosen, found(), ids, world.now()).decide(world.state());
  }

  private void moveToA() throws Rejection {
    VolumeWorld.begin(world, draft("move", VOLUME_JOB_TYPE_MOVE, "a"), "z", "data");
    reach(world.work(), "move", VOLUME_JOB_PHASE_DONE);
    VolumeWorld.report(world, "move");
    world.work();
    store("z");
    store("a", "data", "log");
  }

  @Test
  void aVolumeAReplicaAndAServiceNameAllVolumesAndNoTaskStops() throws Rejection {
    var task = world.slot("db", 1).getId();
    for (var name : List.of("log", "db.1", "db")) {
      var job = take(of(name)).getFirst();
      assertThat(job.getVolumesList()).containsExactly("data", "log");
      assertThat(Times.duration(job.getKeepOld())).hasDays(7);
    }
    assertThat(world.slot("db", 1).getId()).isEqualTo(task);
  }

  @Test
  void aWrittenBindMountMustBeExcluded() throws Rejection {
    var spec = stateful("app", "files");
    var mount = spec.getTaskTemplateBuilder().getContainerSpecBuilder().addMountsBuilder();
    mount.setType(MountType.MOUNT_TYPE_BIND).setSource("/srv/media").setTarget("/media");
    world.create(spec).work();
    store(world.slot("app", 1).getNodeId(), "files");

    for (var name : List.of("files", "app.1", "app")) {
      assertThatThrownBy(() -> take(of(name)))
          .hasMessageContainingAll("would omit /media", "--backup-exclude-add /media");
    }

    world.update("app", it -> it.putLabels("skein.backup-exclude", "/media")).work();
    assertThat(take(of("app"))).hasSize(1);
  }

  @Test
  void aMountThatOnlyBackupsHoldNeedsConsent() throws Rejection {
    var spec = stateful("app", "files");
    var mount = spec.getTaskTemplateBuilder().getContainerSpecBuilder().addMountsBuilder();
    mount.setType(MountType.MOUNT_TYPE_BIND).setSource("/srv/media").setTarget("/media");
    spec.getVolumeBackupBuilder().addInclude("/media");
    world.create(spec).work();
    store(world.slot("app", 1).getNodeId(), "files");

    var take = new CheckpointRequests.Take(of("app").build(), found(), ids, world.now());
    var admitted = new Admission(List::of, new SecureRandom()).admit(world.state(), take);

    assertThat(admitted.warnings()).singleElement().asString().contains("lacks /media");
    assertThatThrownBy(() -> Losses.requireAccepted(null, admitted.losses()))
        .hasMessageContaining("--accept-losses checkpoint");
  }

  @Test
  void wrongRequestsAreRefused() {
    assertThatThrownBy(() -> take(of("nothing"))).hasMessageContaining("not found");
    assertThatThrownBy(() -> take(of("db.2"))).hasMessageContaining("db.2 has no volume");
    assertThatThrownBy(() -> take(of("db").setNode("a"))).hasMessageContaining("has no volume");
    assertThatThrownBy(() -> take(of("db").setCheckpoint("a b"))).hasMessageContaining("name");
    for (var keep : List.of(Duration.ZERO, Duration.ofDays(366))) {
      assertThatThrownBy(() -> take(of("db").setKeep(Times.proto(keep))))
          .hasMessageContaining("at most 365d");
    }
    assertThatThrownBy(() -> take(of("db").setPauseLimit(Times.proto(Duration.ZERO))))
        .hasMessageContaining("whole seconds");
    assertThatThrownBy(() -> take(of("db").setPauseLimit(Times.proto(Duration.ofSeconds(601)))))
        .hasMessageContaining("from 1s to 600s");
    assertThatThrownBy(() -> revert("db")).hasMessageContaining("db has no checkpoint");
  }

  @Test
  void aNodeThatIsDownTakesNone() {
    world.nodeState("z", NodeState.NODE_STATE_DOWN);
    assertThatThrownBy(() -> take(of("db"))).hasMessageContaining("is down");
  }

  @Test
  void aReturnTakesTheNewestOrTheNamedCheckpointAndRestartsTheReplica() throws Rejection {
    var first = take(of("db").setCheckpoint("first")).getFirst().getId();
    var second = take(of("db")).getFirst().getId();
    var task = world.slot("db", 1).getId();

    assertThat(complete(revert("data")).getFirst().getCheckpointId()).isEqualTo(second);
    assertThat(world.slot("db", 1).getId()).isNotEqualTo(task);
    assertThat(complete(revert("db", "first")).getFirst().getCheckpointId()).isEqualTo(first);
    var job = complete(revert("db.1", first.substring(0, 4))).getFirst();
    assertThat(job.getCheckpointId()).isEqualTo(first);
    assertThat(Times.duration(job.getKeepOld())).hasDays(7);
    assertThatThrownBy(() -> revert("db", "")).hasMessageContaining("has no checkpoint");
  }

  @Test
  void aReplicaThatHasMovedComesBackToItsCheckpoint() throws Rejection {
    take(of("db"));
    moveToA();

    var job = complete(revert("db")).getFirst();

    assertThat(job.getSourceNodeId()).isEqualTo("a");
    assertThat(world.slot("db", 1).getNodeId()).isEqualTo("z");
  }

  @Test
  void aReplicaThatHasMovedWithAFurtherVolumeIsToldToComeBackFirst() throws Rejection {
    var claims = take(of("db")).getFirst().getClaimsList();
    moveToA();
    var older =
        VolumeCheckpoint.newBuilder().setNodeId("z").addVolumes("data").addAllClaims(claims);
    var rules = new CheckpointRules(world.state(), world.now());

    assertThatThrownBy(() -> rules.revert("back", older.build()))
        .hasMessageContaining("skein volume move data --to ");
  }

  @Test
  void theDataOfALostNodeNeverExpires() throws Rejection {
    take(of("db"));
    moveToA();
    world.nodeState("a", NodeState.NODE_STATE_DOWN).work();

    var job = complete(revert("db")).getFirst();

    assertThat(job.getSourceLost()).isTrue();
    assertThat(job.hasKeepOld()).isFalse();
    assertThat(world.slot("db", 1).getNodeId()).isEqualTo("z");
  }

  @Test
  void aServiceNamesEachOfItsReplicasButAVolumeOnlyOne() throws Rejection {
    world.scale("db", 2).work();
    store("a", "data", "log");

    assertThatThrownBy(() -> take(of("data"))).hasMessageContaining("--node");
    assertThat(take(of("db"))).hasSize(2);
    assertThatThrownBy(() -> revert("data")).hasMessageContaining("several volumes named data");
    assertThat(revert("db.2").changes()).hasSize(1);
    assertThat(complete(revert("db"))).hasSize(2);
  }

  @Test
  void aVolumeWithoutReplicasReturnsAfterItsRemovalButNotBesideANamesake() throws Rejection {
    store("z", "loose");
    take(of("loose"));
    store("z");
    store("a", "loose");
    assertThatThrownBy(() -> revert("loose")).hasMessageContaining("may be another one");

    store("a");
    assertThat(complete(revert("loose")).getFirst().getTargetNodeId()).isEqualTo("z");
  }

  @Test
  void aReturnNamesTheVolumesThatItLeaves() throws Rejection {
    take(of("db"));
    world
        .update("db", _ -> stateful("db", "data", "log", "new"))
        .passWorking(Duration.ofMinutes(1));

    assertThat(revert("db").warnings()).singleElement().asString().contains("volume new is not in");
  }
}
