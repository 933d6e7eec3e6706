package dev.skein.worker.volume.job;

import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_COPYING;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_DONE;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_FAILED;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_FINISHING;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_SWITCHING;
import static dev.skein.proto.v1.VolumeJobType.VOLUME_JOB_TYPE_MOVE;
import static dev.skein.proto.v1.VolumeJobType.VOLUME_JOB_TYPE_RESTORE;
import static dev.skein.proto.v1.VolumeJobType.VOLUME_JOB_TYPE_STANDBY;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Times;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.StandbyConfig;
import dev.skein.proto.v1.StandbyRound;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeOrder;
import dev.skein.proto.v1.VolumeOrders;
import dev.skein.proto.v1.VolumeProgress;
import dev.skein.proto.v1.VolumeReport;
import dev.skein.worker.volume.job.VolumeJobEvent.Aborted;
import dev.skein.worker.volume.job.VolumeJobEvent.Applied;
import dev.skein.worker.volume.job.VolumeJobEvent.Failed;
import dev.skein.worker.volume.job.VolumeJobEvent.Reserved;
import dev.skein.worker.volume.job.VolumeJobEvent.Succeeded;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// The scheduler and the state machines of a node with standbys. The test ends each step.
class StandbySchedulingTest {
  private static final VolumeJobEvent OK = new Succeeded(VolumeReport.getDefaultInstance());
  private static final VolumeJobEvent RESERVED = new Reserved(false);
  private static final VolumeJobEvent EMPTY = new Applied(null);
  private static final VolumeJobEvent LOST = new Failed(new IOException("lost"));

  private final VolumeJobScheduler scheduler =
      new VolumeJobScheduler("here", VolumeJobExecutor.PATIENCE);
  private final Map<String, VolumeJobEffect.SetTimer> timers = new HashMap<>();
  private final Map<String, VolumeReport> reports = new HashMap<>();
  private Map<String, String> undecided = Map.of();
  private Instant now = Instant.EPOCH;
  private int port = 1;

  private static StandbyConfig every(int seconds) {
    return StandbyConfig.newBuilder().setEvery(Times.proto(Duration.ofSeconds(seconds))).build();
  }

  /// Returns a standby on this node, of a volume that has the job's name.
  private static VolumeJob.Builder standby(String id) {
    return VolumeJob.newBuilder()
        .setId(id)
        .addVolumes(id)
        .setType(VOLUME_JOB_TYPE_STANDBY)
        .setStandby(every(30))
        .setPhase(VOLUME_JOB_PHASE_COPYING)
        .setSourceNodeId("there")
        .setTargetNodeId("here");
  }

  private static VolumeJob.Builder move() {
    return standby("s").setId("m").setType(VOLUME_JOB_TYPE_MOVE).setStandbyId("s").clearStandby();
  }

  private static VolumeJob.Builder failover(String id) {
    return move().setId(id).setType(VOLUME_JOB_TYPE_RESTORE).setSourceLost(true);
  }

  private static Applied round(int number) {
    return new Applied(StandbyRound.newBuilder().setNumber(number).build());
  }

  /// Returns the steps that were started and interrupted.
  private String words(List<VolumeJobEffect> effects) {
    var words = new ArrayList<String>();
    for (var effect : effects) {
      switch (effect) {
        case VolumeJobEffect.StartStep(var step, var order) ->
            words.add(order.getJob().getId() + " " + step);
        case VolumeJobEffect.InterruptStep(var id) -> words.add(id + " interrupt");
        case VolumeJobEffect.SetTimer timer -> timers.put(timer.jobId(), timer);
        case VolumeJobEffect.SendReport(var report) -> reports.put(report.getJobId(), report);
        case VolumeJobEffect.AnnounceJobs(_, var jobs) -> undecided = jobs;
        case VolumeJobEffect.LogFailure _, VolumeJobEffect.Sweep _ -> {}
      }
    }
    return String.join(", ", words);
  }

  private String follow(VolumeJob.Builder... jobs) {
    var orders = VolumeOrders.newBuilder();
    for (var job : jobs) {
      var isTarget = job.getTargetNodeId().equals("here");
      orders.addOrders(VolumeOrder.newBuilder().setJob(job).setSourcePort(isTarget ? port : 0));
    }
    return words(scheduler.follow(orders.build(), now));
  }

  private String on(String id, VolumeJobEvent... events) {
    var effects = new ArrayList<VolumeJobEffect>();
    for (var event : events) {
      effects.addAll(scheduler.on(id, event, now));
    }
    return words(effects);
  }

  private String fire(String id) {
    now = now.plus(timers.get(id).delay());
    return on(id, new VolumeJobEvent.TimerFired(timers.get(id).timer()));
  }

  /// Completes round 1 in 4 s.
  private void firstRound() {
    assertThat(follow(standby("s"))).isEqualTo("s PROMISE");
    assertThat(on("s", OK, EMPTY)).isEqualTo("s APPLY, s FETCH");
    now = now.plusSeconds(4);
    assertThat(on("s", OK, OK, round(1))).isEqualTo("s COMMIT, s APPLY");
  }

  @Test
  void aRoundBeginsAnIntervalAfterTheLastOneBeganAndARepeatedReportIsOlder() {
    firstRound();
    assertThat(undecided).isEmpty();
    assertThat(reports.get("s").getDone()).isFalse();
    assertThat(reports.get("s").getRound().getNumber()).isEqualTo(1);
    assertThat(reports.get("s").getRoundAge().getSeconds()).isEqualTo(4);
    assertThat(timers.get("s").delay()).hasSeconds(26);

    now = now.plusSeconds(10);
    port = 0;
    assertThat(follow(standby("s"))).isEmpty();
    assertThat(reports.get("s").getRoundAge().getSeconds()).isEqualTo(14);
    assertThat(fire("s")).isEqualTo("s FETCH");
  }

  @Test
  void aRestartedNodeReportsItsRoundWithoutAnAgeAndWaitsForThePort() {
    port = 0;
    assertThat(follow(standby("s"))).isEqualTo("s APPLY");
    assertThat(on("s", round(7))).isEmpty();
    assertThat(reports.get("s").getRound().getNumber()).isEqualTo(7);
    assertThat(reports.get("s").hasRoundAge()).isFalse();

    port = 1;
    assertThat(follow(standby("s"))).isEqualTo("s PROMISE");
    assertThat(on("s", OK, round(7))).isEqualTo("s APPLY, s FETCH");
  }

  @Test
  void aNewIntervalCountsAtOnceButInterruptsNoRound() {
    firstRound();
    assertThat(follow(standby("s").setStandby(every(3)))).isEqualTo("s PROMISE");
    assertThat(on("s", OK, round(1))).isEqualTo("s APPLY, s FETCH");
    assertThat(follow(standby("s").setStandby(every(9)))).isEmpty();
    on("s", OK, OK, round(2));
    assertThat(timers.get("s").delay()).hasSeconds(9);
  }

  @Test
  void aFailedRoundIsRepeatedSoonAndAnAbandonedOneAfterAnInterval() {
    firstRound();
    fire("s");
    var pauses = new ArrayList<Long>();
    for (var i = 0; i < 8; i++) {
      on("s", i == 1 ? new Failed(new AbandonedRoundException("lost")) : LOST);
      assertThat(follow(standby("s"))).isEmpty();
      assertThat(reports.get("s").getError()).isEqualTo("lost");
      pauses.add(timers.get("s").delay().toMillis());
      fire("s");
      assertThat(on("s", OK, round(1))).isEqualTo("s APPLY, s FETCH");
    }
    assertThat(pauses)
        .containsExactly(500L, 30_000L, 2000L, 4000L, 8000L, 16_000L, 30_000L, 30_000L);
    on("s", OK, OK, round(2));
    assertThat(reports.get("s").getError()).isEmpty();
  }

  @Test
  void anOwnerServesUntilItsStandbyEndsAndTellsEachLeaderItsPort() {
    var owned = standby("s").setSourceNodeId("here").setTargetNodeId("there");
    var serving = new Succeeded(VolumeReport.newBuilder().setPort(7).build());
    assertThat(follow(owned)).isEqualTo("s SERVE");
    assertThat(on("s", LOST)).isEmpty();
    assertThat(reports.remove("s").getError()).isEqualTo("lost");
    assertThat(follow(owned)).isEmpty();
    assertThat(reports).isEmpty();
    assertThat(fire("s")).isEqualTo("s SERVE");
    assertThat(on("s", serving)).isEmpty();

    reports.clear();
    assertThat(follow(owned)).isEmpty();
    var expected = VolumeReport.newBuilder().setJobId("s").setPhase(VOLUME_JOB_PHASE_COPYING);
    assertThat(reports.get("s")).isEqualTo(expected.setPort(7).build());

    assertThat(follow(owned.setStandby(every(5)))).isEqualTo("s SERVE");
    assertThat(on("s", serving)).isEmpty();
    assertThat(follow(owned.setPhase(VOLUME_JOB_PHASE_DONE))).isEqualTo("s STOP_SERVING");
    on("s", OK);
    assertThat(reports.get("s").getDone()).isTrue();
  }

  @Test
  void firstCopiesHoldUpNeitherLaterRoundsNorMoves() {
    var plainMove = standby("m").setType(VOLUME_JOB_TYPE_MOVE);
    follow(standby("a"), standby("b"), standby("c"), standby("d"), plainMove);
    assertThat(on("a", OK, EMPTY)).endsWith("a FETCH");
    assertThat(on("b", OK, EMPTY)).endsWith("b FETCH");
    assertThat(on("c", OK, EMPTY)).isEqualTo("c APPLY");
    assertThat(on("d", OK, round(1))).endsWith("d FETCH");
    assertThat(on("m", RESERVED)).isEqualTo("m PULL");
    assertThat(on("a", OK)).isEqualTo("a COMMIT, c FETCH");
  }

  @Test
  void roundsThatHangHoldUpOtherStandbysOnlyForAWhile() {
    follow(standby("a"), standby("b"), standby("c"));
    assertThat(on("a", OK, round(1))).endsWith("a FETCH");
    assertThat(on("b", OK, round(1))).endsWith("b FETCH");
    assertThat(on("c", OK, round(1))).isEqualTo("c APPLY");
    assertThat(fire("a")).isEqualTo("c FETCH");
    assertThat(on("a", OK)).isEqualTo("a COMMIT");
  }

  @Test
  void aRepeatedOrderDoesNotDelayTheFiguresOfAMove() {
    var plainMove = standby("m").setType(VOLUME_JOB_TYPE_MOVE);
    var progress = VolumeProgress.newBuilder().setActivity("copying");
    follow(plainMove);
    on("m", RESERVED, new VolumeJobEvent.Progressed(VOLUME_JOB_PHASE_COPYING, progress.build()));
    now = now.plusSeconds(1);
    follow(plainMove);
    on(
        "m",
        new VolumeJobEvent.Progressed(VOLUME_JOB_PHASE_COPYING, progress.setBytesDone(7).build()));
    assertThat(reports.get("m").getProgress().getBytesDone()).isEqualTo(7);
  }

  @Test
  void aMoveDisplacesTheRoundsAndTheyGoOnWhenItHasFailed() {
    firstRound();
    fire("s");
    assertThat(follow(standby("s"), move())).isEqualTo("s interrupt");
    assertThat(on("s", new Aborted())).isEqualTo("m RESERVE");
    assertThat(on("m", RESERVED, round(1))).isEqualTo("m APPLY, m FETCH");
    on("m", new Failed(new AbandonedRoundException("too long")));
    assertThat(reports.get("m").getDone()).as("the last round needs no freeze").isTrue();

    follow(standby("s"), move().setPhase(VOLUME_JOB_PHASE_FINISHING));
    assertThat(on("m", RESERVED, round(1), LOST)).isEqualTo("m APPLY, m FETCH");
    assertThat(fire("m")).isEqualTo("m FETCH");
    assertThat(on("m", OK, OK, round(2))).isEqualTo("m COMMIT, m APPLY");
    assertThat(reports.get("m").getDone()).isTrue();

    assertThat(follow(standby("s"), move().setPhase(VOLUME_JOB_PHASE_FAILED)))
        .isEqualTo("m DISCARD");
    assertThat(on("m", OK)).isEqualTo("s PROMISE");
  }

  @Test
  void anEndedStandbyKeepsItsCopyForTheJobThatTakesIt() {
    var switching = move().setPhase(VOLUME_JOB_PHASE_SWITCHING);
    assertThat(follow(switching)).isEqualTo("m APPLY");
    assertThat(scheduler.isGone("s")).isFalse();
    var ended = standby("s").setPhase(VOLUME_JOB_PHASE_DONE);
    assertThat(follow(ended, switching)).isEmpty();
    assertThat(on("m", round(2), OK)).isEqualTo("m PLACE");
    assertThat(follow(ended)).isEqualTo("s FORGET");
    assertThat(on("s", OK)).isEqualTo("s SHELVE");
  }

  @Test
  void aFailoverWaitsForTheLeaseFromTheEndOfItsRefusalWhateverOrdersCome() {
    firstRound();
    assertThat(follow(standby("s"), failover("f"))).isEqualTo("f RESERVE");
    assertThat(on("f", RESERVED)).isEqualTo("f REFUSE");
    now = now.plusSeconds(100);
    var end = now.plus(StandbySettings.TAKEOVER_WAIT);
    on("f", new VolumeJobEvent.Refused(StandbySettings.LEASE), round(1));

    now = end.minusMillis(1);
    follow(standby("s"), failover("f"));
    assertThat(reports.get("f").getDone()).isFalse();
    fire("f");
    assertThat(now).isEqualTo(end);
    assertThat(reports.get("f").getDone()).isTrue();
    assertThat(reports.get("f").getRound().getNumber()).isEqualTo(1);
  }

  @Test
  void aFailoverNeedsARoundAndTheNextOneWaitsUntilTheStateShowsItAsUndone() {
    follow(failover("f"));
    on("f", RESERVED, OK, EMPTY);
    assertThat(reports.get("f").getError()).isEqualTo("its standby has no complete copy");

    var failed = failover("f").setPhase(VOLUME_JOB_PHASE_FAILED);
    assertThat(follow(failed, failover("g"))).isEqualTo("f RESUME");
    assertThat(on("f", OK, OK)).isEqualTo("f DISCARD");
    assertThat(follow(failover("g"))).isEqualTo("g RESERVE");
  }

  @Test
  void aFormerOwnerKillsItsTasksBeforeItRetiresItsVolumes() {
    var done = failover("f").setPhase(VOLUME_JOB_PHASE_DONE).build();
    assertThat(JobStep.of(done, "there"))
        .containsExactly(JobStep.DEPOSE, JobStep.SEAL, JobStep.RETIRE);
  }
}
