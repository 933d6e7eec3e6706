package dev.skein.manager.volume.backup;

import static dev.skein.manager.volume.plan.VolumeWorld.stateful;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.TextFormat;
import dev.skein.common.time.Times;
import dev.skein.manager.access.write.VolumeRights;
import dev.skein.manager.plan.World;
import dev.skein.manager.volume.plan.VolumeBackupPlanner;
import dev.skein.manager.volume.plan.VolumeWorld;
import dev.skein.manager.volume.session.VolumeQueries.Inventories;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.model.access.Principals;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.proto.v1.BackupContents;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.NodeVolumeNames;
import dev.skein.proto.v1.RestoreVolumeRequest;
import dev.skein.proto.v1.VolumeBackupConfig;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.proto.v1.VolumeInventory;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.proto.v1.VolumeSnapshot;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/// Which snapshot goes to which node, and what is refused.
class RestorePlanTest {
  private final World world = VolumeWorld.create("z");
  private final List<VolumeSnapshot> snapshots = new ArrayList<>();
  private final Map<String, VolumeInventory> disks = new HashMap<>();
  private int ids;
  private boolean acceptsDataLoss;

  /// Adds the snapshots `VOLUME@N` of a volume's group.
  private void backUp(String node, String volume, String swarm) {
    var group = VolumeGroup.of(world.state(), node, volume);
    var job =
        VolumeBackupPlanner.draft(world.state(), group, VolumeBackupConfig.getDefaultInstance());
    ids++;
    for (var snapshot : job.getSnapshotsBuilderList()) {
      snapshot.setId(snapshot.getVolume() + "@" + ids).setSwarm(swarm).setRepository("nas");
      snapshots.addFirst(snapshot.setTime(Times.timestamp(world.now().plusSeconds(ids))).build());
    }
  }

  private void disk(String node, String... volumes) {
    VolumeWorld.join(world, node);
    var inventory = VolumeInventory.newBuilder();
    Stream.of(volumes).forEach(name -> inventory.addVolumesBuilder().setName(name));
    disks.put(node, inventory.build());
  }

  private RestorePlan plan(String text) throws Exception {
    var request = TextFormat.parse(text, RestoreVolumeRequest.class);
    var _ = RestorePlan.check(world.state(), request);
    return new RestorePlan(
        new VolumeRights(Principals.LEADER, world.state()),
        request,
        snapshots,
        new Inventories(disks, Map.of()),
        acceptsDataLoss,
        () -> "job" + ++ids,
        world.now());
  }

  private List<String> jobs(String request) throws Exception {
    return plan(request).jobs.stream()
        .map(job ->
            "%s %s %s>%s %s"
                .formatted(
                    job.getSnapshotsList().stream().map(VolumeSnapshot::getId).toList(),
                    job.getVolumesList(),
                    job.getSourceNodeId(),
                    job.getTargetNodeId(),
                    VolumeGroup.replicas(job.getClaimsList())))
        .toList();
  }

  private void runContainers(String node) {
    world.node(
        node,
        it -> {
          it.getDescriptionBuilder()
              .addCapabilitiesBuilder()
              .setName("container")
              .setAvailable(true);
          return it;
        });
  }

  private void refused(String request, String reason) {
    assertThatThrownBy(() -> plan(request)).hasMessageContaining(reason);
  }

  @Test
  void theRestoreOfALostNodeNamesAStandby() throws Exception {
    world.create(VolumeWorld.withStandby("db", "data", false)).work();
    disk("a");
    VolumeWorld.completeRounds(world);
    world.nodeState("z", NodeState.NODE_STATE_DOWN).work();
    assertThat(plan("lost_node: 'z'").warnings)
        .anyMatch(it -> it.contains("skein volume failover data"));
  }

  @Test
  void theContentsOfABackupNameTheDataThatWillNotComeBack() {
    world.create(stateful("db", "data")).work();
    world.create(stateful("cache", "pages")).work();
    backUp("z", "data", "cluster");
    backUp("z", "data", "cluster");
    backUp("z", "pages", "stranger");
    backUp("z", "later", "cluster");
    var contents = BackupContents.newBuilder();

    BackupCoverage.describe(world.state(), snapshots, contents);

    assertThat(contents.getVolumesList()).map(VolumeSnapshot::getId).containsExactly("data@2");
    assertThat(contents.getProblemsList())
        .containsExactly(
            "cache.1 will wait for its data: volume pages has no backup from this swarm");
    assertThat(contents.getWarningsList()).singleElement().asString().endsWith("restore later");
  }

  @Test
  void nothingIsReplacedWithoutBeingTold() throws Exception {
    world.create(stateful("db", "data")).work();
    backUp("z", "data", "cluster");
    backUp("z", "data", "cluster");
    refused("name: 'data' overwrite: true", "node z is not ready");
    disk("z", "data");
    disk("a");
    disk("b", "data");

    refused("name: 'data'", "--overwrite");
    refused("name: 'data' to: 'a'", "--overwrite");
    refused("name: 'data' to: 'b' overwrite: true", "another volume named data");
    refused("name: 'data' as: 'data' to: 'b'", "--overwrite");
    refused("name: 'data' snapshot: 'data@'", "several snapshots");
    refused("name: 'data' as: '../x'", "invalid volume name");
    refused("lost_node: 'z'", "is not down");
    assertThat(jobs("name: 'data' overwrite: true")).containsExactly("[data@2] [data] z>z [db.1]");
    assertThat(jobs("name: 'data' to: 'a' snapshot: 'data@1' overwrite: true"))
        .containsExactly("[data@1] [data] z>a [db.1]");
    assertThat(jobs("name: 'data' as: 'copy'")).containsExactly("[data@2] [copy] >z []");
    assertThat(plan("name: 'data' overwrite: true").jobs).allMatch(VolumeJob::hasKeepOld);
  }

  @Test
  void theNameOfACopyMeansTheVolumeInUse() throws Exception {
    world.create(stateful("shop", "shop_db")).work();
    backUp("z", "shop_db", "cluster");
    disk("a", "staging_db", "spare");
    world.create(stateful("staging", "staging_db")).work();
    disk("z", "shop_db", "staging_db");
    assertThat(world.slot("staging", 1).getNodeId()).isEqualTo("a");

    refused("name: 'shop_db' as: 'staging_db'", "node a has the volume staging_db");
    assertThat(jobs("name: 'shop_db' as: 'staging_db' overwrite: true"))
        .containsExactly("[shop_db@1] [staging_db] a>a [staging.1]");
    refused("name: 'shop_db' as: 'staging_db' overwrite: true to: 'z'", "another volume named");
    assertThat(jobs("name: 'shop_db' as: 'spare' overwrite: true"))
        .containsExactly("[shop_db@1] [spare] a>a []");
    disk("b", "spare");
    refused("name: 'shop_db' as: 'spare' overwrite: true", "a, b each have a volume spare");

    world.nodeState("a", NodeState.NODE_STATE_DOWN).work();
    disks.remove("a");
    assertThat(jobs("name: 'shop_db' as: 'staging_db' overwrite: true"))
        .containsExactly("[shop_db@1] [staging_db] a>b [staging.1]");
  }

  @Test
  void aSnapshotWithoutPresentReplicasDoesNotBypassTheVolumeInUse() throws Exception {
    backUp("z", "data", "cluster");
    disk("a", "data");
    world.create(stateful("other", "files")).work().create(stateful("db", "data")).work();
    var home = world.slot("db", 1).getNodeId();
    disk("z", "data");
    var elsewhere = home.equals("a") ? "z" : "a";
    snapshots.set(0, snapshots.getFirst().toBuilder().setNode(elsewhere).build());
    assertThat(jobs("name: 'data' overwrite: true"))
        .containsExactly("[data@1] [data] %s>%s [db.1]".formatted(home, home));

    var claim = VolumeClaim.newBuilder().setService("old").setVolume("data").addSlots(1);
    snapshots.set(
        0, snapshots.getFirst().toBuilder().addClaims(claim).addReplicas("old.1").build());
    refused("name: 'data' overwrite: true", "give it to that replica with --as data");
  }

  @Test
  void oneOfAReplicasVolumesIsRestoredOnlyWhereTheOthersAre() throws Exception {
    world.create(stateful("db", "data", "log")).work();
    backUp("z", "data", "cluster");
    disk("z", "data", "log");
    disk("a");

    refused("name: 'log' to: 'a' overwrite: true", "uses the volumes data, log together");
    assertThat(jobs("name: 'log' overwrite: true")).containsExactly("[log@1] [log] z>z [db.1]");
    assertThat(plan("name: 'log' overwrite: true").losses)
        .singleElement()
        .matches(Loss::getNeedsConsent)
        .matches(loss -> loss.getText().contains("also uses data"));
    assertThat(plan("name: 'log' overwrite: true paths: 'a'").losses).isEmpty();
  }

  @Test
  void aLostReplicaStartsWithoutItsAnonymousVolumeOnlyWithConsent() throws Exception {
    runContainers("z");
    var spec = stateful("db", "data");
    spec.getTaskTemplateBuilder()
        .setRuntime("container")
        .getContainerSpecBuilder()
        .addMountsBuilder()
        .setType(MountType.MOUNT_TYPE_VOLUME)
        .setTarget("/new");
    world.create(spec).create(stateful("other", "files")).work();
    backUp("z", "data", "cluster");
    backUp("z", "files", "cluster");
    var anonymous = AnonymousVolumes.name("db.1", "/new");
    var names = NodeVolumeNames.newBuilder().addAllWithData(List.of("data", "files", anonymous));
    world.node("z", it -> it.setDescription(it.getDescription().toBuilder().setVolumes(names)));
    world.work();
    disk("a");
    runContainers("a");
    world.nodeState("z", NodeState.NODE_STATE_DOWN).work();

    assertThat(jobs("lost_node: 'z'")).containsExactly("[files@2] [files] z>a [other.1]");
    assertThat(plan("lost_node: 'z'").problems)
        .singleElement()
        .asString()
        .contains(anonymous, "skein volume restore --lost z --accept-losses data");

    acceptsDataLoss = true;
    assertThat(jobs("lost_node: 'z'")).hasSize(2).contains("[data@1] [data] z>a [db.1]");
  }

  @Test
  void aLostNodesReplicasAreSpreadAndThoseWithoutABackupWait() throws Exception {
    world.create(stateful("db", "d{{.Task.Slot}}", "l{{.Task.Slot}}")).scale("db", 2);
    world.create(stateful("plain", "files")).work();
    backUp("z", "d1", "cluster");
    backUp("z", "d2", "cluster");
    backUp("z", "d2", "cluster");
    // The last backup broke off after one volume, and a drill and a stranger have newer ones.
    snapshots.removeFirst();
    backUp("z", "d1", "cluster-r7");
    backUp("z", "files", "stranger");
    disk("a");
    disk("b");
    var backup = VolumeWorld.draft("late", VolumeJobType.VOLUME_JOB_TYPE_BACKUP, "");
    VolumeWorld.begin(world, backup, "z", "d1");
    world.nodeState("z", NodeState.NODE_STATE_DOWN).work();

    refused("name: 'd1'", "--lost z");
    assertThat(jobs("lost_node: 'z'"))
        .containsExactly("[d1@1, l1@1] [d1, l1] z>a [db.1]", "[d2@2, l2@2] [d2, l2] z>b [db.2]");
    var plan = plan("all_lost: true");
    assertThat(plan.abandoned).map(VolumeJob::getMessage).containsExactly("node z was lost");
    assertThat(plan.jobs).hasSize(2).noneMatch(VolumeJob::hasKeepOld);
    assertThat(plan.warnings).singleElement().asString().contains("cluster-r7");
    assertThat(plan.problems)
        .containsExactly(
            "plain.1 must keep waiting for node z: volume files has no backup from this swarm");
  }

  @Test
  void theLostPathsOfAReplicaAreNamed() throws Exception {
    var spec = stateful("db");
    var container = spec.getTaskTemplateBuilder().getContainerSpecBuilder();
    container.addMountsBuilder().setSource("/srv/pg").setTarget("/data");
    container.addMountsBuilder().setSource("/srv/log").setTarget("/log");
    spec.getVolumeBackupBuilder().setRepository("nas").addInclude("/data");
    world.create(spec).work();
    world.nodeState("z", NodeState.NODE_STATE_DOWN);

    var plan = plan("lost_node: 'z'");

    assertThat(plan.problems)
        .singleElement()
        .asString()
        .contains("/srv/pg", "skein volume restore db.1-data --to NODE");
    assertThat(plan.warnings).singleElement().asString().contains("/srv/log", "do not include");
  }

  @Test
  void equallyNamedVolumesOfOtherReplicasAreNotGuessed() throws Exception {
    disk("a", "data");
    disk("z", "data");
    world.create(stateful("db", "data")).scale("db", 2).work();
    var first = world.slot("db", 1).getNodeId();
    var second = world.slot("db", 2).getNodeId();
    backUp(first, "data", "cluster");
    backUp(second, "data", "cluster");

    refused("name: 'data' overwrite: true", "several snapshots");
    assertThat(jobs("name: 'data' snapshot: 'data@1' overwrite: true"))
        .containsExactly("[data@1] [data] %s>%s [db.1]".formatted(first, first));
    disk("b");
    world.nodeState(first, NodeState.NODE_STATE_DOWN).work();
    assertThat(jobs("all_lost: true")).containsExactly("[data@1] [data] " + first + ">b [db.1]");
  }

  @Test
  void aFreshSwarmTiesReplicasThatDoNotExistYetToOneNode() throws Exception {
    world.create(stateful("db", "data", "log")).work();
    backUp("z", "data", "former");
    world.removeService("db").work().removeNode("z");
    disk("a");
    disk("b");

    var job = plan("name: 'data' to: 'b'").jobs.getFirst();
    assertThat(job.getClaimsList()).map(VolumeClaim::getVolume).containsExactly("data");
    world.change(ChangeSets.create(Kinds.VOLUME_JOB, job));
    refused("name: 'log' to: 'a'", "has other volumes on node b");
    assertThat(jobs("name: 'log'")).containsExactly("[log@1] [log] >b [db.1]");
  }

  @Test
  void singlePathsGoIntoTheirVolumeOrIntoACopy() throws Exception {
    world.create(stateful("db", "data")).work();
    backUp("z", "data", "cluster");
    disk("z", "data");
    disk("a");
    assertThat(
            plan("name: 'data' overwrite: true paths: ['/a/', './.b', 'a/c']")
                .jobs
                .getFirst()
                .getPathsList())
        .containsExactly(".b", "a");
    assertThat(jobs("name: 'data' as: 'copy' paths: 'a'")).containsExactly("[data@1] [copy] >z []");
    refused("name: 'data' paths: 'a'", "--overwrite");
    refused("name: 'data' paths: 'a' overwrite: true to: 'a'", "node a lacks the volume data");
    refused("all_lost: true paths: 'a'", "--path is for one volume");
    for (var path : List.of("", "/", ".", "../a", "a/../b")) {
      refused("name: 'data' paths: '" + path + "'", "invalid path");
    }
  }
}
