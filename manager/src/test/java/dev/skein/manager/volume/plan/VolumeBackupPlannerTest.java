package dev.skein.manager.volume.plan;

import static dev.skein.manager.volume.plan.VolumeWorld.stateful;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_DONE;
import static java.time.Duration.ofHours;
import static java.time.Duration.ofMinutes;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Times;
import dev.skein.manager.backup.RestoredState;
import dev.skein.manager.migration.state.OldDefaults;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.World;
import dev.skein.manager.volume.state.VolumeBackupStates;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.volume.BackupSettings;
import dev.skein.proto.v1.BackupConsistency;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Repository;
import dev.skein.proto.v1.RestoreRequest;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.proto.v1.Workload;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterBackup;
import dev.skein.state.Kinds;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/// The schedule of backups, and what [VolumeBackupStates] says of them.
class VolumeBackupPlannerTest {
  private final World world = VolumeWorld.create("z");

  VolumeBackupPlannerTest() {
    var repository = Repository.newBuilder().setId("r");
    repository.getSpecBuilder().setName("nas");
    world.change(ChangeSets.create(Kinds.REPOSITORY, repository.build()));
  }

  private static ServiceSpec.Builder hourly(String name, String... volumes) {
    var spec = stateful(name, volumes);
    spec.getVolumeBackupBuilder().setRepository("nas").setSchedule("@hourly");
    return spec;
  }

  private List<VolumeJob> jobs() {
    return world.state().objects(Kinds.VOLUME_JOB).values().stream()
        .sorted(VolumeJobs.BY_AGE)
        .toList();
  }

  private void finish() {
    for (var job : VolumeJobs.unfinished(world.state())) {
      var done = job.toBuilder().setPhase(VOLUME_JOB_PHASE_DONE).clearSnapshots();
      world.change(ChangeSets.update(Kinds.VOLUME_JOB, done.build()));
    }
    world.settle();
  }

  private List<VolumeBackupStates.Status> attention() {
    return new VolumeBackupStates(world.state(), world.now())
        .all().stream().filter(it -> it.health() != VolumeBackupStates.Health.OK).toList();
  }

  @Test
  void eachTimeHasOneBackupOfEachGroupAndAnOutageHasOne() {
    world.create(hourly("db", "data-{{.Task.Slot}}")).scale("db", 2).work().pass(ofMinutes(59));
    assertThat(jobs()).isEmpty();

    world.pass(ofMinutes(1));
    finish();
    world.changeLeader().pass(ofMinutes(59));
    assertThat(jobs())
        .map(job -> job.getVolumesList() + " " + job.getBackup().getConsistency())
        .containsExactlyInAnyOrder(
            "[data-1] BACKUP_CONSISTENCY_FREEZE", "[data-2] BACKUP_CONSISTENCY_FREEZE");
    assertThat(attention()).isEmpty();

    world.scale("db", 1).work().elapse(ofHours(5));
    assertThat(attention())
        .map(VolumeBackupStates.Status::problem)
        .containsExactly("overdue since 2026-01-01T02:00:00Z");
    world.changeLeader().settle();
    finish();
    assertThat(jobs()).hasSize(3);
    assertThat(attention()).isEmpty();
    assertThat(new VolumeBackupStates(world.state(), world.now()).all())
        .map(VolumeBackupStates.Status::last)
        .containsExactly(world.now());
  }

  @Test
  void aScheduleOfAnOldServiceKeepsItsLongPauseLimit() {
    var stopping = hourly("stopping", "b");
    stopping.getVolumeBackupBuilder().setConsistency(BackupConsistency.BACKUP_CONSISTENCY_STOP);
    world.create(hourly("freezing", "a")).create(stopping).work();
    var until = Times.timestamp(world.now());
    world.change(ChangeSets.update(cluster().toBuilder().setFormerDefaultsUntil(until).build()));
    world.pass(ofMinutes(1)).create(hourly("new", "c")).work().pass(ofHours(1));
    assertThat(limits()).containsExactlyInAnyOrder("freezing PT5M", "stopping PT6H", "new PT10S");
  }

  @Test
  void aPauseLimitThatIsGivenWinsOverTheLongOne() {
    var config = hourly("db", "data").getVolumeBackupBuilder();
    config.getPauseLimitBuilder().setSeconds(3);
    assertThat(OldDefaults.withLongPauseLimit(config.build())).isEqualTo(config.build());
  }

  private Cluster cluster() {
    return Objects.requireNonNull(world.state().cluster());
  }

  /// The limits that a node applies to the running backups.
  private List<String> limits() {
    return jobs().stream()
        .filter(job -> !VolumeJobs.isFinished(job))
        .map(job -> job.getBackupService() + " " + BackupSettings.pauseLimit(job.getBackup()))
        .toList();
  }

  @Test
  void aBackupWaitsForAnotherJobAndForItsNode() {
    world.create(hourly("db", "data")).work().pass(ofHours(3));
    assertThat(jobs()).hasSize(1);
    assertThat(attention().getFirst().problem()).contains("overdue", "has not ended");
    finish();
    world.pass(ofMinutes(1));
    finish();
    assertThat(jobs()).hasSize(2);

    world.nodeState("z", NodeState.NODE_STATE_DOWN).pass(ofHours(1));
    assertThat(jobs()).hasSize(2);
    assertThat(attention().getFirst().problem()).endsWith("node z is down");
    assertThat(world.slot("db", 1).getStatus().getErr()).contains("volume restore --lost z");
    world.nodeState("z", NodeState.NODE_STATE_READY).work().pass(ofMinutes(1));
    assertThat(jobs()).hasSize(3);
  }

  @Test
  void aNodeWithoutResticFailsEachTimeAndEachRetry() {
    world.node(
        "z",
        node ->
            node.setDescription(
                node.getDescription().toBuilder()
                    .removeCapabilities(node.getDescription().getCapabilitiesCount() - 1)));
    world.create(hourly("db", "data")).create(stateful("plain", "files")).work().pass(ofHours(2));

    assertThat(jobs())
        .map(job -> Times.instant(job.getCreatedAt()).toString().substring(11, 16))
        .containsExactly("01:00", "01:02", "01:12", "02:00");
    assertThat(attention())
        .map(it -> it.replicas() + " " + it.health() + " " + it.problem())
        .containsExactly(
            "[db.1] FAILED failed at 2026-01-01T02:00:00Z: node z has the volume, but it can't run"
                + " restic: install the package restic",
            "[plain.1] UNSCHEDULED ");
  }

  @Test
  void servicesThatShareAVolumeHaveOneBackupWhoseSnapshotsNameTheirReplicas() {
    var forgetful = hourly("a", "one");
    forgetful.getVolumeBackupBuilder().setKeepLast(1);
    world.create(hourly("b", "one", "two")).create(forgetful).work().pass(ofHours(1));

    assertThat(jobs()).map(VolumeJob::getBackupService).containsExactly("a");
    assertThat(jobs().getFirst().getBackup().getKeepLast()).isZero();
    assertThat(jobs().getFirst().getSnapshotsList())
        .map(it -> it.getSwarm() + " " + it.getVolume() + " " + it.getReplicasList())
        .containsExactly("cluster one [a.1, b.1]", "cluster two [b.1]");
  }

  @Test
  void aCopyBeginsNoBackupUntilItIsTheRealCluster() {
    world.featureLevel(FeatureLevels.PROGRAM);
    var copy = world.state().clusterOrEmpty().toBuilder();
    copy.getRestorationBuilder().setCopy(true);
    world.change(ChangeSets.update(copy.build()));

    world.create(hourly("db", "data")).work().pass(Duration.ofHours(2));
    assertThat(jobs()).isEmpty();

    world.change(
        ChangeSets.update(world.state().clusterOrEmpty().toBuilder().clearRestoration().build()));
    world.pass(Duration.ofHours(1));
    assertThat(jobs()).hasSize(1);
  }

  @Test
  void afterARestoreOfTheSwarmAllReplicasWaitForTheirData() throws IOException {
    world.create(stateful("reader", "data")).work().create(hourly("db", "data"));
    world.create(stateful("plain", "files")).work();
    var backup = ClusterBackup.of(world.state(), world.now());
    var cluster = Objects.requireNonNull(world.state().cluster()).toBuilder();
    cluster.getRestorationBuilder().setIndex(world.state().index() + 1);

    // A new machine of another name, and one in the place of the old one.
    for (var hostname : List.of("other", "z")) {
      var self = World.aNode(hostname).toBuilder().setId("new");
      self.getManagerStatusBuilder().setAddr("10.0.0.1:2377");
      var request = RestoreRequest.newBuilder().setDropNodes(hostname.equals("other")).build();
      var restored = RestoredState.of(backup, request, cluster.build(), self.build());

      assertThat(VolumeClaimHolders.of(restored))
          .map(node -> node.getId() + " " + VolumeGroup.replicas(node.getVolumeClaimsList()))
          .containsExactly("new []", "z [reader.1, plain.1, db.1]");
      var claims = new VolumeClaimPlanner();
      assertThat(claims.plan(restored, DirtyKeys.everythingIn(restored), world.now()).changes())
          .as("the tasks of the former node take no claims back")
          .isEmpty();
    }
  }

  @Test
  void aFailedBackupIsTriedAgainAfterGrowingPausesAndThenWaitsForItsSchedule() {
    var spec = hourly("db", "data");
    spec.getVolumeBackupBuilder().setSchedule("@daily");
    world.create(spec).work().pass(Duration.ofDays(1));

    for (var minutes : List.of(2, 10, 60, 240, 0)) {
      var failed = VolumeJobs.failed(jobs().getLast(), "no answer", world.now());
      world.change(ChangeSets.update(Kinds.VOLUME_JOB, failed));
      world.pass(ofMinutes(minutes == 0 ? 600 : minutes).minusSeconds(1));
      assertThat(VolumeJobs.unfinished(world.state())).isEmpty();
      world.pass(Duration.ofSeconds(1));
      assertThat(VolumeJobs.unfinished(world.state())).hasSize(minutes == 0 ? 0 : 1);
    }
  }

  @Test
  void aScheduleCoversTheMountsThatItIncludesAndTheOtherVolumesInOneJob() {
    var spec = hourly("db", "data", "share", "left");
    var container = spec.getTaskTemplateBuilder().getContainerSpecBuilder();
    for (var i : List.of(1, 2)) {
      container
          .getMountsBuilder(i)
          .getVolumeOptionsBuilder()
          .getDriverConfigBuilder()
          .putAllOptions(
              Map.of("type", i == 1 ? "nfs" : "ext4", "device", i == 1 ? "nas:/x" : "/dev/sdb"));
    }
    container.addMountsBuilder().setSource("/srv/pg").setTarget("/var/lib/pg");
    spec.getVolumeBackupBuilder().addInclude("/share").addInclude("/var/lib/pg/");

    world.create(spec).work().pass(ofMinutes(60));

    assertThat(jobs().getFirst().getVolumesList())
        .containsExactly("data", "db.1-var-lib-pg", "share");
    assertThat(jobs().getFirst().getOutsideMap())
        .isEqualTo(Map.of("share", "", "db.1-var-lib-pg", "/srv/pg"));
    finish();
    assertThat(attention()).isEmpty();
  }

  private List<String> runningBackups() {
    return VolumeJobs.unfinished(world.state()).stream().map(job -> job.getVolumes(0)).toList();
  }

  @Test
  void theMembersOfAClusterAreFrozenOneAtATimeAndTakeTurns() {
    for (var name : List.of("a", "b")) {
      var member = hourly(name, name + "{{.Task.Slot}}").setWorkloadGroup("kv");
      world.create(member.setWorkload(Workload.WORKLOAD_CLUSTERED));
    }
    world.scale("a", 2).work().pass(ofHours(1));

    var order = new ArrayList<String>();
    for (var turn = 0; turn < 3; turn++) {
      assertThat(runningBackups()).hasSize(1);
      order.addAll(runningBackups());
      // The backup takes so long that this member is due again.
      world.pass(ofHours(1));
      finish();
      world.changeLeader().pass(Duration.ofSeconds(3));
    }

    assertThat(order).containsExactlyInAnyOrder("a1", "a2", "b1");
  }

  @Test
  void aMissingMemberDelaysTheFreezeOfTheOthersButDoesNotPreventIt() {
    var spec = hourly("kv", "kv{{.Task.Slot}}").setWorkload(Workload.WORKLOAD_CLUSTERED);
    VolumeWorld.join(world, "y");
    world.create(spec).scale("kv", 2).work();
    world.nodeState(world.slot("kv", 2).getNodeId(), NodeState.NODE_STATE_DOWN).work();

    world.pass(ofMinutes(65));
    assertThat(runningBackups()).isEmpty();
    world.pass(ofMinutes(6));
    assertThat(runningBackups()).containsExactly("kv1");
  }

  @Test
  void aFailureNamesItsOwnNodeAfterTheVolumeHasMoved() throws Exception {
    world.create(hourly("db", "data")).work().pass(ofHours(1));
    var failed = VolumeJobs.failed(jobs().getFirst(), "no space", world.now()).toBuilder();
    failed.setSourceDone(failed.getPhase());
    world.change(ChangeSets.update(Kinds.VOLUME_JOB, failed.build()));
    VolumeWorld.join(world, "a");
    var move = VolumeWorld.draft("move", VolumeJobType.VOLUME_JOB_TYPE_MOVE, "a");
    VolumeWorld.begin(world, move, "z", "data");
    VolumeWorld.reach(world, "move", VOLUME_JOB_PHASE_DONE);

    assertThat(attention())
        .map(status -> status.nodeId() + " " + status.problem())
        .containsExactly("a failed at 2026-01-01T01:00:00Z, when it was on node z: no space");
  }
}
