package dev.skein.manager.session.dispatch;

import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_COPYING;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_DONE;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_FAILED;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_STOPPING;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_SWITCHING;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_UNSPECIFIED;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.skein.common.time.Times;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.AgentHello;
import dev.skein.proto.v1.AgentMessage;
import dev.skein.proto.v1.BackupConsistency;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Repository;
import dev.skein.proto.v1.RepositoryKeyring;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.proto.v1.VolumeOrder;
import dev.skein.proto.v1.VolumeOrders;
import dev.skein.proto.v1.VolumeReport;
import dev.skein.proto.v1.VolumeSnapshot;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class VolumeDispatchTest {
  private static final VolumeSnapshot WANTED =
      VolumeSnapshot.newBuilder().setVolume("data").setSwarm("c").addReplicas("db.1").build();

  private final DispatchWorld world = new DispatchWorld();
  private long source;
  private long target;
  private long other;

  @BeforeEach
  void threeNodes() {
    world.cluster();
    List.of("n1", "n2", "n3").forEach(id -> world.node(id, NodeState.NODE_STATE_READY));
    source = open("n1");
    target = open("n2");
    other = open("n3");
  }

  private long open(String node) {
    var hello = AgentHello.newBuilder().setAddr(DispatchWorld.addressOf(node));
    hello.getDescriptionBuilder().setHostname(node).setFeatureLevel(FeatureLevels.PROGRAM);
    return world.open(node, hello);
  }

  private void begin(VolumeJobType type, String targetId) {
    var job = VolumeJob.newBuilder().setId("j").setType(type).addVolumes("data");
    job.setSourceNodeId("n1").setTargetNodeId(targetId).setPhase(VOLUME_JOB_PHASE_COPYING);
    job.addClaimsBuilder().setService("db").setVolume("data").addSlots(0);
    job.addSnapshots(WANTED);
    job.getBackupBuilder()
        .setRepository("vault")
        .setConsistency(BackupConsistency.BACKUP_CONSISTENCY_STOP);
    world.change(ChangeSets.create(Kinds.VOLUME_JOB, job.build()).toBuilder());
  }

  private void beginMove() {
    begin(VolumeJobType.VOLUME_JOB_TYPE_MOVE, "n2");
  }

  private void repository(boolean withSecret) {
    var repository = Repository.newBuilder().setId("r");
    repository.getSpecBuilder().setName("vault").setPasswordSecret("pw");
    world.change(ChangeSets.create(Kinds.REPOSITORY, repository.build()).toBuilder());
    if (withSecret) {
      var secret = Config.newBuilder().setId("s");
      secret.getSpecBuilder().setName("pw").setData(ByteString.copyFromUtf8("sesame"));
      world.change(ChangeSets.create(Kinds.SECRET, secret.build()).toBuilder());
    }
  }

  private VolumeJob job() {
    return requireNonNull(world.store.state().objects(Kinds.VOLUME_JOB).get("j"));
  }

  private void advance(VolumeJobPhase phase) {
    var next = job().toBuilder().setPhase(phase).build();
    world.change(ChangeSets.update(Kinds.VOLUME_JOB, next).toBuilder());
  }

  private VolumeReport.Builder report() {
    return VolumeReport.newBuilder().setJobId("j").setPhase(job().getPhase());
  }

  private void tell(long session, VolumeReport.Builder report) {
    world.receive(session, AgentMessage.newBuilder().setVolumeReport(report));
  }

  private List<VolumeOrders> sent(long session) {
    return world.sentTo(session).stream()
        .filter(DispatcherMessage::hasVolumeOrders)
        .map(DispatcherMessage::getVolumeOrders)
        .toList();
  }

  private VolumeOrder order(long session) {
    return sent(session).getLast().getOrders(0);
  }

  @Test
  void onlyTheJobsNodesGetOrdersAndOnlyWhenTheyChange() {
    beginMove();
    tell(source, report().setPort(4000));
    tell(source, report().setPort(4000));
    world.service("web");

    assertThat(sent(other)).singleElement().matches(orders -> orders.getOrdersCount() == 0);
    assertThat(sent(source)).hasSize(2);
    assertThat(sent(target)).hasSize(3);
    assertThat(order(target).getSourceAddr()).isEqualTo("10.0.0.1");
    assertThat(order(target).getSourcePort()).isEqualTo(4000);

    world.newLeader();
    assertThat(order(open("n2")).getJob()).isEqualTo(job());
  }

  @Test
  void ordersEndWhenTheNodeHasCompletedItsLastPhase() {
    beginMove();
    advance(VOLUME_JOB_PHASE_SWITCHING);
    tell(target, report().setDone(true));
    advance(VOLUME_JOB_PHASE_DONE);
    tell(target, report().setDone(true));

    assertThat(sent(target).getLast().getOrdersList()).isEmpty();
    assertThat(order(source).getJob().getPhase()).isEqualTo(VOLUME_JOB_PHASE_DONE);
    tell(source, report().setDone(true));
    assertThat(sent(source).getLast().getOrdersList()).isEmpty();
  }

  @Test
  void aReportCountsOnlyFromTheJobsNodesAndForItsPhase() {
    beginMove();
    tell(other, report().setDone(true));
    tell(other, report().setError("no"));
    tell(source, report().setPhase(VOLUME_JOB_PHASE_STOPPING).setDone(true));
    assertThat(job().getSourceDone()).isEqualTo(VOLUME_JOB_PHASE_UNSPECIFIED);

    tell(target, report().setDone(true).setBytes(7).setWarning("slow"));
    var written = world.proposals.size();
    tell(target, report().setDone(true).setBytes(7).setWarning("slow"));

    assertThat(world.proposals).hasSize(written);
    assertThat(job().getPhase()).isEqualTo(VOLUME_JOB_PHASE_COPYING);
    assertThat(job().getSourceDone()).isEqualTo(VOLUME_JOB_PHASE_UNSPECIFIED);
    assertThat(job().getTargetDone()).isEqualTo(VOLUME_JOB_PHASE_COPYING);
    assertThat(job().getBytes()).isEqualTo(7);
    assertThat(job().getMessage()).isEqualTo("slow");
  }

  @Test
  void anErrorFailsTheJobOnlyBeforeItSwitches() {
    beginMove();
    advance(VOLUME_JOB_PHASE_SWITCHING);
    tell(target, report().setError("late").setDone(true));
    assertThat(job().getPhase()).isEqualTo(VOLUME_JOB_PHASE_SWITCHING);
    assertThat(job().getTargetDone()).isEqualTo(VOLUME_JOB_PHASE_UNSPECIFIED);

    advance(VOLUME_JOB_PHASE_STOPPING);
    tell(target, report().setError("disk\nfull\u001b" + "!".repeat(100_000)));
    assertThat(job().getPhase()).isEqualTo(VOLUME_JOB_PHASE_FAILED);
    assertThat(job().getMessage()).startsWith("node n2: disk full\uFFFD").hasSizeLessThan(1_100);
  }

  private VolumeReport.Builder round(int number, int secondsAgoByOwner) {
    var report = report().setRoundAge(Times.proto(Duration.ofSeconds(2)));
    var instant = Times.timestamp(world.now.minusSeconds(secondsAgoByOwner));
    report.getRoundBuilder().setNumber(number).setInstant(instant);
    return report;
  }

  private long roundAge() {
    return Duration.between(Times.instant(job().getRound().getInstant()), world.now).toSeconds();
  }

  private void beginStandby() {
    begin(VolumeJobType.VOLUME_JOB_TYPE_STANDBY, "n2");
  }

  @Test
  void anOwnersSlowClockDoesNotAgeARoundAfterALongOutage() {
    beginStandby();
    tell(target, round(1, 2));
    world.now = world.now.plusSeconds(7_200);
    var stats = AgentMessage.newBuilder();
    stats.getStatsBuilder().getOutlookBuilder().setClockAheadMillis(-3_600_000);
    world.receive(source, stats);

    tell(target, round(2, 3_603));

    assertThat(roundAge()).isEqualTo(3);
  }

  @Test
  void aRoundIsOneCommitAndChangesNoOrder() {
    beginStandby();
    tell(source, report().setPort(4000));
    assertThat(order(target).getSourcePort()).isEqualTo(4000);
    var orders = sent(target).size() + sent(source).size();
    var written = world.proposals.size();

    tell(target, round(1, 2));
    tell(target, round(3, 2));
    tell(target, round(3, 0));
    tell(target, round(2, 0));
    tell(source, round(9, 0));

    assertThat(job().getRound().getNumber()).isEqualTo(3);
    assertThat(world.proposals).hasSize(written + 2);
    world.service("web");
    assertThat(sent(target).size() + sent(source).size()).isEqualTo(orders);
  }

  @Test
  void aReportThatWasDelayedForLongMakesNoRoundNewer() {
    beginStandby();
    tell(target, round(1, 2));
    world.pass(Duration.ofSeconds(90), source, target);
    tell(target, round(2, 60));
    assertThat(roundAge()).isEqualTo(60);
  }

  @Test
  void anOwnersClockThatIsAheadOrFarBehindIsIgnored() {
    beginStandby();
    world.pass(Duration.ofSeconds(10), source, target);
    tell(target, round(1, 6));
    assertThat(roundAge()).isEqualTo(6);
    tell(target, round(2, -3_600));
    assertThat(roundAge()).isEqualTo(2);
    tell(target, round(3, 3_600));
    assertThat(roundAge()).isEqualTo(2);

    world.pass(Duration.ofSeconds(3), source, target);
    tell(target, round(4, 0).clearRoundAge());
    assertThat(job().getRound().getNumber()).isEqualTo(4);
    assertThat(roundAge()).isEqualTo(5);
  }

  @Test
  void aRoundThatWaitsForTheLogGrowsNoYounger() {
    beginStandby();
    world.quorum = false;
    tell(target, round(1, 0));
    world.pass(Duration.ofSeconds(3), source, target);
    world.quorum = true;
    world.pass(Duration.ofMillis(300), source, target);
    assertThat(roundAge()).isEqualTo(5);
  }

  @Test
  void aFailedRoundIsAMessageUntilTheNextRound() {
    beginStandby();
    tell(target, round(1, 2).setError("disk full"));
    assertThat(job().getMessage()).isEqualTo("node n2: disk full");
    assertThat(job().getPhase()).isEqualTo(VOLUME_JOB_PHASE_COPYING);
    tell(target, round(2, 2));
    assertThat(job().getMessage()).isEmpty();
  }

  @Test
  void aFailoverNeedsNoRepositoryAndRecordsTheRoundThatItTook() {
    beginStandby();
    var failover =
        job().toBuilder().setType(VolumeJobType.VOLUME_JOB_TYPE_RESTORE).setStandbyId("s");
    failover.setLostAt(Times.timestamp(world.now.minusSeconds(9))).getRoundBuilder().setNumber(1);
    world.change(ChangeSets.update(Kinds.VOLUME_JOB, failover.build()).toBuilder());
    assertThat(order(target).hasRepository()).isFalse();

    tell(target, round(2, 2).setDone(true));

    assertThat(job().getTargetDone()).isEqualTo(VOLUME_JOB_PHASE_COPYING);
    assertThat(roundAge()).isEqualTo(2);
    assertThat(Times.instant(job().getLostAt())).isEqualTo(world.now);
  }

  @Test
  void aRefusedWriteIsRepeated() {
    beginMove();
    world.quorum = false;
    tell(source, report().setDone(true));
    tell(target, report().setDone(true));
    world.quorum = true;
    world.pass(Duration.ofMillis(300));

    assertThat(job().getSourceDone()).isEqualTo(VOLUME_JOB_PHASE_COPYING);
    assertThat(job().getTargetDone()).isEqualTo(VOLUME_JOB_PHASE_COPYING);
  }

  @Test
  void progressIsOfThePresentPhaseAndStaysOutOfTheLog() {
    beginMove();
    var written = world.proposals.size();
    var copying = report();
    copying.getProgressBuilder().setActivity("copying").setBytesDone(5);
    tell(target, copying);

    assertThat(world.core().volumeProgress()).containsEntry("j", copying.getProgress());
    assertThat(world.proposals).hasSize(written);
    advance(VOLUME_JOB_PHASE_STOPPING);
    assertThat(world.core().volumeProgress()).isEmpty();
  }

  private void keyring(RepositoryKeyring.Builder keyring) {
    var stored = requireNonNull(world.store.state().objects(Kinds.REPOSITORY).get("r"));
    var changed = stored.toBuilder().setKeyring(keyring).build();
    world.change(ChangeSets.update(Kinds.REPOSITORY, changed).toBuilder());
  }

  @Test
  void aWorkerWaitsForItsOwnKeyAndNeverGetsAPassword() {
    repository(true);
    var keyring = RepositoryKeyring.newBuilder();
    keyring(keyring.addFormerPasswords(ByteString.copyFromUtf8("sesame of old")));
    begin(VolumeJobType.VOLUME_JOB_TYPE_BACKUP, "");
    assertThat(sent(source).getLast().getOrdersList()).isEmpty();
    assertThat(job().getPhase()).isEqualTo(VOLUME_JOB_PHASE_COPYING);

    keyring(keyring.setWorkerPassword(ByteString.copyFromUtf8("derived")));

    assertThat(order(source).getRepository().getPassword().toStringUtf8()).isEqualTo("derived");
    assertThat(world.sentTo(source)).noneMatch(message -> message.toString().contains("sesame"));
  }

  @Test
  void aBackupFailsIfTheLeaderCannotAddTheKey() {
    repository(true);
    keyring(RepositoryKeyring.newBuilder());
    begin(VolumeJobType.VOLUME_JOB_TYPE_BACKUP, "");

    keyring(RepositoryKeyring.newBuilder().setError("no route").setFailedAt(job().getCreatedAt()));

    assertThat(job().getPhase()).isEqualTo(VolumeJobPhase.VOLUME_JOB_PHASE_FAILED);
    assertThat(job().getMessage()).contains("no route", "skein volume repository update vault");
  }

  @Test
  void aBackupHasTheSecretsUntilItIsMade() {
    repository(true);
    begin(VolumeJobType.VOLUME_JOB_TYPE_BACKUP, "");
    assertThat(order(source).getRepository().getPassword().toStringUtf8()).isEqualTo("sesame");

    var made = report().setDone(true).setResticId("abc");
    made.addSnapshotsBuilder().setId("1").setVolume("data");
    made.addSnapshotsBuilder().setId("2").setVolume("foreign");
    tell(source, made);

    assertThat(order(source).hasRepository()).isFalse();
    assertThat(job().getSnapshotsList()).singleElement().matches(each -> each.getId().equals("1"));
    assertThat(world.store.state().objects(Kinds.REPOSITORY).values())
        .allMatch(repository -> repository.getResticId().equals("abc"));
  }

  @Test
  void theSourceOfARestoreGetsNoSecrets() {
    repository(true);
    begin(VolumeJobType.VOLUME_JOB_TYPE_RESTORE, "n2");

    assertThat(order(source).hasRepository()).isFalse();
    assertThat(order(target).hasRepository()).isTrue();
  }

  @Test
  void aMissingSecretFailsTheJob() {
    repository(false);
    begin(VolumeJobType.VOLUME_JOB_TYPE_BACKUP, "");

    assertThat(job().getPhase()).isEqualTo(VOLUME_JOB_PHASE_FAILED);
    assertThat(job().getMessage()).contains("repository vault needs the secret pw");
  }

  @Test
  void aBackupThatIsDoneIsOrderedEvenWithoutItsSecret() {
    repository(true);
    begin(VolumeJobType.VOLUME_JOB_TYPE_BACKUP, "");
    advance(VOLUME_JOB_PHASE_DONE);
    assertThat(order(source).hasRepository()).isTrue();

    world.remove(Kinds.SECRET, "s");

    assertThat(order(source).hasRepository()).isFalse();
    assertThat(job().getPhase()).isEqualTo(VOLUME_JOB_PHASE_DONE);
  }

  /// The node finds the snapshots of the same volume by the swarm and the replicas.
  @Test
  void theOrderToApplyTheRetentionSaysWhoseSnapshotsTheyAre() {
    repository(true);
    begin(VolumeJobType.VOLUME_JOB_TYPE_BACKUP, "");
    var made = report().setDone(true);
    made.addSnapshotsBuilder()
        .setId("1")
        .setVolume("data")
        .setSwarm("x")
        .getTimeBuilder()
        .setSeconds(7);
    tell(source, made);
    advance(VOLUME_JOB_PHASE_DONE);

    assertThat(order(source).getJob().getSnapshotsList())
        .containsExactly(
            WANTED.toBuilder().setId("1").setTime(made.getSnapshots(0).getTime()).build());
  }

  /// Two nodes may both create a repository that was never used, each on its own disk.
  @Test
  void aBackupIntoAnotherRepositoryOfTheSameUrlFails() {
    repository(true);
    begin(VolumeJobType.VOLUME_JOB_TYPE_BACKUP, "");
    var repository = requireNonNull(world.store.state().objects(Kinds.REPOSITORY).get("r"));
    var used = repository.toBuilder().setResticId("first").build();
    world.change(ChangeSets.update(Kinds.REPOSITORY, used).toBuilder());
    tell(source, report().setDone(true).setResticId("second"));

    assertThat(job().getPhase()).isEqualTo(VOLUME_JOB_PHASE_FAILED);
    assertThat(job().getMessage()).contains("another repository");
  }

  @Test
  void aNodeThatAJobHasPassedFromLosesItsOrder() {
    beginMove();
    var passed = job().toBuilder().setTargetNodeId("n3").build();
    world.change(ChangeSets.update(Kinds.VOLUME_JOB, passed).toBuilder());
    assertThat(sent(target).getLast().getOrdersList()).isEmpty();

    world.remove(Kinds.VOLUME_JOB, "j");
    assertThat(sent(open("n2")).getLast().getOrdersList()).isEmpty();
  }
}
