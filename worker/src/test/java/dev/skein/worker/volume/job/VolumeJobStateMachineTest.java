package dev.skein.worker.volume.job;

import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_COPYING;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_DONE;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_FAILED;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_FINISHING;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_STOPPING;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_SWITCHING;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.StandbyRound;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.proto.v1.VolumeOrder;
import dev.skein.proto.v1.VolumeProgress;
import dev.skein.proto.v1.VolumeReport;
import dev.skein.worker.volume.job.VolumeJobEvent.Aborted;
import dev.skein.worker.volume.job.VolumeJobEvent.Dismissed;
import dev.skein.worker.volume.job.VolumeJobEvent.Failed;
import dev.skein.worker.volume.job.VolumeJobEvent.Inspected;
import dev.skein.worker.volume.job.VolumeJobEvent.Ordered;
import dev.skein.worker.volume.job.VolumeJobEvent.Progressed;
import dev.skein.worker.volume.job.VolumeJobEvent.Reserved;
import dev.skein.worker.volume.job.VolumeJobEvent.Scheduled;
import dev.skein.worker.volume.job.VolumeJobEvent.Succeeded;
import dev.skein.worker.volume.job.VolumeJobEvent.TimerFired;
import dev.skein.worker.volume.job.VolumeJobEvent.VolumeUse;
import dev.skein.worker.volume.job.VolumeJobState.Stage;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class VolumeJobStateMachineTest {
  /// Each row has a stage, an input, the next stage and the effects. A pair without a row must
  /// change nothing. [#reach] shows the job in each stage.
  private static final String TRANSITIONS =
      """
      SUPERSEDING          SUCCESS     AWAITING_EARLIER_JOB
      SUPERSEDING          FAILURE     AWAITING_EARLIER_JOB
      SUPERSEDING          ABORT       AWAITING_EARLIER_JOB
      AWAITING_EARLIER_JOB DISMISSAL   ENDED
      AWAITING_EARLIER_JOB ADMISSION   RUNNING              RESERVE
      AWAITING_EARLIER_JOB REFUSAL     AWAITING_EARLIER_JOB progress
      AWAITING_SLOT        OTHER_PHASE AWAITING_EARLIER_JOB
      AWAITING_SLOT        DISMISSAL   ENDED
      AWAITING_SLOT        ADMISSION   RUNNING              PULL
      AWAITING_SLOT        REFUSAL     AWAITING_SLOT        progress
      RUNNING              OTHER_PHASE SUPERSEDING          interrupt
      RUNNING              DISMISSAL   SUPERSEDING          interrupt
      RUNNING              PROGRESS    RUNNING              progress
      RUNNING              SUCCESS     REPORTING            done 500ms
      RUNNING              FAILURE     AWAITING_SOURCE      progress 250ms
      RUNNING              ABORT       IDLE
      AWAITING_CONTAINERS  SAME_PHASE  RUNNING              progress INSPECT
      AWAITING_CONTAINERS  OTHER_PHASE AWAITING_EARLIER_JOB
      AWAITING_CONTAINERS  DISMISSAL   ENDED
      AWAITING_CONTAINERS  TIMER       RUNNING              INSPECT
      AWAITING_SOURCE      SAME_PHASE  RUNNING              progress PULL
      AWAITING_SOURCE      OTHER_PHASE AWAITING_EARLIER_JOB
      AWAITING_SOURCE      DISMISSAL   ENDED
      AWAITING_SOURCE      TIMER       RUNNING              PULL
      AWAITING_RETRY       SAME_PHASE  RUNNING              progress PLACE
      AWAITING_RETRY       OTHER_PHASE AWAITING_EARLIER_JOB
      AWAITING_RETRY       DISMISSAL   ENDED
      AWAITING_RETRY       TIMER       RUNNING              PLACE
      AWAITING_TIME        SAME_PHASE  AWAITING_TIME        progress 12000ms
      AWAITING_TIME        OTHER_PHASE AWAITING_EARLIER_JOB
      AWAITING_TIME        DISMISSAL   ENDED
      AWAITING_TIME        TIMER       AWAITING_TIME        12000ms
      REPORTING            SAME_PHASE  REPORTING            done
      REPORTING            OTHER_PHASE SUPERSEDING          STOP_SERVING
      REPORTING            DISMISSAL   SUPERSEDING          STOP_SERVING
      REPORTING            TIMER       REPORTING            done 500ms
      IDLE                 SAME_PHASE  IDLE                 done
      IDLE                 OTHER_PHASE AWAITING_EARLIER_JOB
      IDLE                 DISMISSAL   ENDED
      ENDED                SAME_PHASE  AWAITING_EARLIER_JOB
      ENDED                OTHER_PHASE AWAITING_EARLIER_JOB
      """;

  private enum Input {
    SAME_PHASE,
    OTHER_PHASE,
    DISMISSAL,
    ADMISSION,
    REFUSAL,
    TIMER,
    OLD_TIMER,
    PROGRESS,
    OLD_PROGRESS,
    SUCCESS,
    FAILURE,
    ABORT
  }

  private static final String HERE = "here";
  private static final int PORT = 7946;
  private static final VolumeJob IN = job(VolumeJobType.VOLUME_JOB_TYPE_MOVE, "there", HERE);
  private static final VolumeJob OUT = job(VolumeJobType.VOLUME_JOB_TYPE_MOVE, HERE, "there");
  private static final VolumeJobEvent ADMITTED = new Scheduled(true);
  private static final VolumeJobEvent SUCCEEDED = new Succeeded(VolumeReport.getDefaultInstance());
  private static final VolumeJobEvent SERVING =
      new Succeeded(VolumeReport.newBuilder().setPort(PORT).build());
  private static final VolumeJobEvent REFUSED = new Failed(new IOException("refused"));
  private static final VolumeJobEvent RESERVED = new Reserved(false);

  private VolumeJobState state = new VolumeJobState(HERE, Duration.ofSeconds(100));
  private Instant now = Instant.EPOCH;
  private Duration delay = Duration.ZERO;

  private static VolumeJob job(VolumeJobType type, String source, String target) {
    var job = VolumeJob.newBuilder().setId("job").setType(type).addVolumes("db");
    return job.setSourceNodeId(source).setTargetNodeId(target).build();
  }

  private static Ordered order(VolumeJob job, VolumeJobPhase phase) {
    return order(job, phase, PORT);
  }

  private static Ordered order(VolumeJob job, VolumeJobPhase phase, int port) {
    var order = VolumeOrder.newBuilder().setJob(job.toBuilder().setPhase(phase));
    return new Ordered(order.setSourceName("w1").setSourcePort(port).build());
  }

  private static Inspected used(String... containers) {
    return new Inspected(List.of(new VolumeUse("db", true, List.of(containers))));
  }

  private static Progressed copied(VolumeJobPhase phase, long bytes) {
    return new Progressed(
        phase, VolumeProgress.newBuilder().setActivity("copying").setBytesDone(bytes).build());
  }

  /// Applies the events, and returns the effects of the last event in words.
  private String on(VolumeJobEvent... events) {
    var words = "";
    for (var event : events) {
      var transition = VolumeJobStateMachine.on(state, event, now);
      state = transition.state();
      words = transition.effects().stream().map(this::word).collect(Collectors.joining(" "));
    }
    return words;
  }

  private String word(VolumeJobEffect effect) {
    return switch (effect) {
      case VolumeJobEffect.StartStep(var step, _) -> step.name();
      case VolumeJobEffect.InterruptStep _ -> "interrupt";
      case VolumeJobEffect.SetTimer timer -> {
        delay = timer.delay();
        yield delay.toMillis() + "ms";
      }
      case VolumeJobEffect.SendReport(var report) ->
          report.getDone() ? "done" : report.hasProgress() ? "progress" : "error";
      case VolumeJobEffect.LogFailure _ -> "log";
      case VolumeJobEffect.AnnounceJobs _, VolumeJobEffect.Sweep _ -> effect.toString();
    };
  }

  private String awaitTimer() {
    now = now.plus(delay);
    return on(new TimerFired(state.timer));
  }

  private void reach(Stage stage) {
    var copying = order(IN, VOLUME_JOB_PHASE_COPYING);
    var placed = IN.toBuilder().setTargetDone(VOLUME_JOB_PHASE_DONE).build();
    switch (stage) {
      case SUPERSEDING -> on(copying, ADMITTED, order(IN, VOLUME_JOB_PHASE_FINISHING));
      case AWAITING_EARLIER_JOB -> on(copying);
      case AWAITING_SLOT -> on(copying, ADMITTED, RESERVED);
      case RUNNING -> on(copying, ADMITTED, RESERVED, ADMITTED);
      case AWAITING_CONTAINERS ->
          on(order(OUT, VOLUME_JOB_PHASE_STOPPING), ADMITTED, used("task"), used("task"));
      case AWAITING_SOURCE -> on(copying, ADMITTED, RESERVED, ADMITTED, REFUSED);
      case AWAITING_RETRY -> on(order(IN, VOLUME_JOB_PHASE_SWITCHING), ADMITTED, REFUSED);
      case AWAITING_TIME -> {
        var failover =
            IN.toBuilder().setType(VolumeJobType.VOLUME_JOB_TYPE_RESTORE).setStandbyId("s").build();
        on(
            order(failover, VOLUME_JOB_PHASE_COPYING),
            ADMITTED,
            RESERVED,
            new VolumeJobEvent.Refused(StandbySettings.LEASE));
        on(new VolumeJobEvent.Applied(StandbyRound.getDefaultInstance()));
      }
      case REPORTING -> on(order(OUT, VOLUME_JOB_PHASE_COPYING), ADMITTED, used(), SERVING);
      case IDLE -> {
        on(order(placed, VOLUME_JOB_PHASE_DONE), ADMITTED);
        awaitTimer();
      }
      case ENDED -> on(copying, new Dismissed());
    }
    assertThat(state.stage).isEqualTo(stage);
  }

  private VolumeJobEvent event(Input input) {
    return switch (input) {
      case SAME_PHASE -> new Ordered(state.order);
      case OTHER_PHASE -> order(state.job, VOLUME_JOB_PHASE_FAILED);
      case DISMISSAL -> new Dismissed();
      case ADMISSION -> ADMITTED;
      case REFUSAL -> new Scheduled(false);
      case TIMER -> new TimerFired(state.timer);
      case OLD_TIMER -> new TimerFired(state.timer - 1);
      case PROGRESS -> copied(state.job.getPhase(), 1);
      case OLD_PROGRESS -> copied(VOLUME_JOB_PHASE_FAILED, 1);
      case SUCCESS -> SUCCEEDED;
      case FAILURE -> REFUSED;
      case ABORT -> new Aborted();
    };
  }

  @ParameterizedTest
  @EnumSource
  void eachInputInEachStageMakesTheTransitionOfTheTable(Stage stage) {
    var expected = new TreeMap<Input, String>();
    List.of(Input.values()).forEach(input -> expected.put(input, stage.name()));
    TRANSITIONS
        .lines()
        .map(row -> row.split(" +", 3))
        .filter(row -> Stage.valueOf(row[0]) == stage)
        .forEach(row -> expected.put(Input.valueOf(row[1]), row[2].replaceAll(" +", " ")));

    reach(stage);
    // All inputs start from one object, so a transition that changed its input would show.
    var before = state;
    var actual = new TreeMap<Input, String>();
    for (var input : Input.values()) {
      state = before;
      var effects = on(event(input));
      actual.put(input, (state.stage + " " + effects).strip());
    }
    assertThat(actual).isEqualTo(expected);
  }

  @Test
  void aPortThatASupersededStepHasOpenedIsClosedBeforeTheSealIsLifted() {
    on(order(OUT, VOLUME_JOB_PHASE_STOPPING), ADMITTED, used(), used());
    assertThat(on(order(OUT, VOLUME_JOB_PHASE_FAILED))).isEqualTo("interrupt");
    assertThat(on(SERVING)).isEqualTo("STOP_SERVING");
    assertThat(on(ADMITTED)).isEmpty();
    assertThat(on(SUCCEEDED, ADMITTED)).isEqualTo("UNSEAL");
  }

  @Test
  void aDismissedJobKeepsItsSealAndEndsAfterItsStep() {
    on(order(OUT, VOLUME_JOB_PHASE_STOPPING), ADMITTED, used(), new Dismissed());
    assertThat(state.stage).isEqualTo(Stage.SUPERSEDING);
    assertThat(on(used())).isEmpty();
    assertThat(state.stage).isEqualTo(Stage.ENDED);
  }

  @Test
  void aSourceKeepsItsPortBetweenPhasesButNotAcrossADismissal() {
    reach(Stage.REPORTING);
    assertThat(on(order(OUT, VOLUME_JOB_PHASE_STOPPING), ADMITTED, used(), used()))
        .isEqualTo("done 500ms");
    assertThat(state.report.getPort()).isEqualTo(PORT);

    var finishing = order(OUT, VOLUME_JOB_PHASE_FINISHING);
    assertThat(on(finishing, ADMITTED, new Dismissed(), finishing, new Aborted()))
        .isEqualTo("STOP_SERVING");
    assertThat(on(SUCCEEDED, ADMITTED, used(), used())).isEqualTo("SERVE");
  }

  @Test
  void aPullDoublesItsPausesAndGivesUpSoonerWhileTheTasksAreStopped() {
    on(order(IN, VOLUME_JOB_PHASE_FINISHING), ADMITTED, RESERVED);
    var pauses = new ArrayList<Long>();
    do {
      on(REFUSED);
      pauses.add(delay.toMillis());
    } while (awaitTimer().equals("PULL"));
    assertThat(pauses).containsExactly(250L, 500L, 1000L, 2000L, 4000L, 5000L, 5000L, 5000L);
    assertThat(state.report.getError()).isEqualTo("cannot copy from node w1: refused");
  }

  @Test
  void aPullWaitsForAPortAndTriesANewPortAtOnce() {
    assertThat(on(order(IN, VOLUME_JOB_PHASE_FINISHING, 0), ADMITTED, RESERVED))
        .isEqualTo("progress 250ms");
    assertThat(on(order(IN, VOLUME_JOB_PHASE_FINISHING, 1))).isEqualTo("progress PULL");
    assertThat(on(order(IN, VOLUME_JOB_PHASE_FINISHING, 2), REFUSED)).isEqualTo("progress 0ms");
  }

  @Test
  void aCompleteCopyIsNotPulledAgain() {
    assertThat(on(order(IN, VOLUME_JOB_PHASE_FINISHING, 0), ADMITTED, new Reserved(true)))
        .isEqualTo("progress COMPLETE");
  }

  @Test
  void aMigrationsTargetWaitsForThePort() {
    var job = job(VolumeJobType.VOLUME_JOB_TYPE_MIGRATION, "there", HERE);
    var portless = order(job, VOLUME_JOB_PHASE_COPYING, 0);
    assertThat(on(portless, ADMITTED, RESERVED)).isEmpty();
    now = now.plusSeconds(500);
    assertThat(on(portless)).isEmpty();
    assertThat(on(order(job, VOLUME_JOB_PHASE_COPYING))).isEqualTo("RECEIVE");
  }

  @Test
  void aDecidedJobNeverGivesUpAndLogsEachReasonOnce() {
    assertThat(on(order(IN, VOLUME_JOB_PHASE_SWITCHING), ADMITTED, REFUSED))
        .isEqualTo("log progress 5000ms");
    assertThat(awaitTimer()).isEqualTo("PLACE");
    assertThat(on(REFUSED)).isEqualTo("5000ms");
    assertThat(state.report.getProgress().getActivity()).isEqualTo("trying again: refused");
  }

  @Test
  void aBackupUnsealsOnceItHasLocalCopiesAndUploadsOnTheNextOrder() {
    var job = job(VolumeJobType.VOLUME_JOB_TYPE_BACKUP, HERE, "");
    assertThat(on(order(job, VOLUME_JOB_PHASE_FINISHING), ADMITTED, used(), used()))
        .isEqualTo("BACK_UP");
    assertThat(on(new Succeeded(VolumeReport.newBuilder().setCopied(true).build())))
        .isEqualTo("UNSEAL");
    assertThat(on(SUCCEEDED)).isEqualTo("done 500ms");
    assertThat(state.report.getCopied()).isTrue();

    var uploading = order(job.toBuilder().setUploading(true).build(), VOLUME_JOB_PHASE_FINISHING);
    assertThat(on(uploading, ADMITTED, SUCCEEDED)).isEqualTo("BACK_UP");
  }

  @Test
  void newFiguresAreReportedOnceInEachPeriod() {
    reach(Stage.RUNNING);
    assertThat(on(copied(VOLUME_JOB_PHASE_COPYING, 1))).isEqualTo("progress");
    assertThat(on(copied(VOLUME_JOB_PHASE_COPYING, 2))).isEmpty();
    now = now.plusMillis(501);
    assertThat(on(copied(VOLUME_JOB_PHASE_COPYING, 1))).isEmpty();
    assertThat(on(copied(VOLUME_JOB_PHASE_COPYING, 3))).isEqualTo("progress");
  }
}
