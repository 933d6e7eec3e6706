package dev.skein.worker.volume.job;

import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.StandbyRound;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeOrder;
import dev.skein.proto.v1.VolumeProgress;
import dev.skein.proto.v1.VolumeReport;
import dev.skein.worker.runtime.container.ContainerAccess;
import dev.skein.worker.volume.job.VolumeJobEvent.VolumeUse;
import dev.skein.worker.volume.job.VolumeJobState.Stage;
import dev.skein.worker.volume.job.VolumeJobState.Tries;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Takes a node's [JobStep]s for one volume job and reports them: turns `(state, event, now)` into
/// the next state and its effects. Pure.
///
/// One step runs at a time. An order for another phase interrupts the running step, and the new
/// phase begins when that step has ended. A failure ends a job that is not decided; a decided job
/// repeats the steps of its phase until they succeed. A standby repeats its steps until it ends.
/// `now` must come from a clock that does not jump.
final class VolumeJobStateMachine {
  private static final Duration CONTAINER_POLL = Duration.ofMillis(10);
  private static final Duration REPORT_PERIOD = Duration.ofMillis(500);
  private static final Duration RETRY_FIRST = Duration.ofMillis(250);
  private static final Duration RETRY_MAX = Duration.ofSeconds(5);

  /// A longer round goes on without its slot, so that it holds up no other standby.
  private static final Duration ROUND_SLOT_MAX = Duration.ofSeconds(20);

  /// The state after an event, and the effects to perform in their order.
  record Transition(VolumeJobState state, List<VolumeJobEffect> effects) {}

  // An instance computes one transition.
  private final VolumeJobState state;
  private final Instant now;
  private final List<VolumeJobEffect> effects = new ArrayList<>();

  private VolumeJobStateMachine(VolumeJobState state, Instant now) {
    this.state = state;
    this.now = now;
  }

  static Transition on(VolumeJobState before, VolumeJobEvent event, Instant now) {
    var machine = new VolumeJobStateMachine(before.clone(), now);
    switch (event) {
      case VolumeJobEvent.Ordered(var order) -> machine.ordered(order);
      case VolumeJobEvent.Dismissed() -> machine.dismissed();
      case VolumeJobEvent.Scheduled(var admitted) -> machine.scheduled(admitted);
      case VolumeJobEvent.Displaced() -> machine.displaced();
      case VolumeJobEvent.TimerFired(var timer) -> machine.timerFired(timer);
      case VolumeJobEvent.Progressed(var phase, var progress) ->
          machine.progressed(phase, progress);
      case VolumeJobEvent.StepEnded end -> machine.stepEnded(end);
    }
    return new Transition(machine.state, List.copyOf(machine.effects));
  }

  // ---- Orders

  private void ordered(VolumeOrder order) {
    var job = order.getJob();
    var before = state.order;
    // A standby's rounds go on while a new leader has yet to learn the port.
    var keepsPort = StandbySteps.repeats(job) && order.getSourcePort() == 0;
    state.order =
        keepsPort ? order.toBuilder().setSourcePort(before.getSourcePort()).build() : order;
    if (state.dismissed
        || job.getPhase() != state.job.getPhase()
        || job.getUploading() != state.job.getUploading()
        || job.getSourceLost() != state.job.getSourceLost()) {
      state.job = job;
      state.rounds = state.rounds.mended();
      state.dismissed = false;
      state.working = true;
      supersede(!JobStep.of(job, state.nodeId).contains(JobStep.SERVE));
      return;
    }
    if (state.report != null) {
      // A new leader knows neither the port nor the progress.
      effects.add(new VolumeJobEffect.SendReport(state.rounds.addedTo(state.report, now)));
    }
    if (StandbySteps.repeats(job)) {
      standbyOrdered(before);
    } else if (state.stage != Stage.REPORTING) {
      endPause();
    }
  }

  /// New settings and a new address take effect at once, but new settings let a round go on.
  private void standbyOrdered(VolumeOrder before) {
    var order = state.order;
    var isChanged =
        !order.getJob().getStandby().equals(state.job.getStandby())
            || order.getLastRound() != before.getLastRound();
    state.job = order.getJob();
    if (order.getSourcePort() != before.getSourcePort()
        || !order.getSourceAddr().equals(before.getSourceAddr())
        || order.getLeaseExtensions() != before.getLeaseExtensions()
        || (isChanged && !(state.isTarget() && state.stage == Stage.RUNNING))) {
      supersede(false);
    }
  }

  private void displaced() {
    if (state.stage != Stage.SUPERSEDING && state.stage != Stage.AWAITING_EARLIER_JOB) {
      supersede(false);
    }
  }

  private void dismissed() {
    if (!state.dismissed) {
      state.dismissed = true;
      supersede(true);
    }
  }

  /// Interrupts a step only once, so that it can clean up, for example thaw the tasks of a backup.
  private void supersede(boolean stopsServing) {
    state.mustStopServing |= stopsServing;
    state.report = null;
    state.loggedFailure = "";
    if (state.stage == Stage.RUNNING) {
      effects.add(new VolumeJobEffect.InterruptStep(state.job.getId()));
      enter(Stage.SUPERSEDING);
    } else if (state.stage != Stage.SUPERSEDING) {
      beginPhase();
    }
  }

  /// No step may be running.
  private void beginPhase() {
    state.slot = null;
    if (state.mustStopServing && state.port != null) {
      state.port = null;
      start(JobStep.STOP_SERVING, Stage.SUPERSEDING);
    } else {
      state.mustStopServing = false;
      enter(state.dismissed ? Stage.ENDED : Stage.AWAITING_EARLIER_JOB);
    }
  }

  private void scheduled(boolean admitted) {
    if (state.stage == Stage.AWAITING_EARLIER_JOB && admitted) {
      beginSteps();
    } else if (state.stage == Stage.AWAITING_EARLIER_JOB) {
      say("waiting for an earlier job on these volumes");
    } else if (state.stage == Stage.AWAITING_SLOT && admitted) {
      state.slot = state.neededSlot();
      transfer(state.patience);
      if (state.slot == VolumeJobState.Slot.ROUND) {
        effects.add(new VolumeJobEffect.SetTimer(state.job.getId(), state.timer, ROUND_SLOT_MAX));
      }
    } else if (state.stage == Stage.AWAITING_SLOT) {
      say("waiting for other jobs on the node");
    }
  }

  // ---- Starting steps

  /// After a restart, a node whose work the order shows as done only serves again.
  private void beginSteps() {
    state.result = VolumeReport.newBuilder().setDone(true).build();
    proceed(
        JobStep.of(state.job, state.nodeId).stream()
            .filter(step -> step != JobStep.PROMISE || state.order.getSourcePort() != 0)
            .filter(step -> step == JobStep.SERVE || !state.isShownDone(state.job)));
  }

  /// Begins the first of the steps that are left, or reports the phase as done.
  private void proceed(Stream<JobStep> left) {
    state.steps = left.toList();
    state.slot = null;
    state.awaitedVolume = -1;
    if (state.steps.isEmpty()) {
      endSteps();
      return;
    }
    var step = state.steps.getFirst();
    switch (step) {
      case SERVE -> {
        if (state.port == null || StandbySteps.repeats(state.job)) {
          start(step, Stage.RUNNING);
        } else {
          succeeded(VolumeReport.newBuilder().setPort(state.port).build());
        }
      }
      case AWAIT_ROUND -> awaitRound();
      case AWAIT_LEASE -> awaitTime(state.leaseEndsAt.plus(StandbySettings.MARGIN));
      case PULL, FETCH, RESTORE, BACK_UP -> {
        if (state.job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_COPYING) {
          enter(Stage.AWAITING_SLOT);
        } else {
          // The tasks are stopped, so the transfer does not queue, and it gives up sooner.
          transfer(state.patience.dividedBy(5));
        }
      }
      case COMPLETE -> {
        say("writing to the disk");
        start(step, Stage.RUNNING);
      }
      default -> attempt();
    }
  }

  /// A standby is never done: its node begins the next round, and its owner tells the port.
  private void endSteps() {
    if (!StandbySteps.repeats(state.job)) {
      finish(state.result);
    } else if (state.isTarget()) {
      proceed(StandbySteps.ROUND.stream());
    } else {
      state.rounds = state.rounds.mended();
      send(state.result.toBuilder().clearDone());
      enter(Stage.IDLE);
    }
  }

  private void transfer(Duration patience) {
    state.tries = new Tries(patience, RETRY_FIRST, "it does not serve the volumes");
    attempt();
  }

  /// Starts the present step, unless it needs the source's port and the order lacks the port.
  private void attempt() {
    var step = state.steps.getFirst();
    state.triedPort = state.order.getSourcePort();
    if (state.pulls(step) && state.triedPort == 0) {
      awaitSource(state.tries.problem());
    } else if (step == JobStep.RECEIVE && state.triedPort == 0) {
      // The leader limits this wait.
      enter(Stage.AWAITING_SOURCE);
    } else {
      start(step, Stage.RUNNING);
    }
  }

  private void start(JobStep step, Stage stage) {
    state.fetchedAt = step == JobStep.FETCH ? now : state.fetchedAt;
    var needsLatestJob = step == JobStep.SERVE || step == JobStep.RETIRE;
    var order = needsLatestJob ? state.order : state.order.toBuilder().setJob(state.job).build();
    state.started = step;
    enter(stage);
    effects.add(new VolumeJobEffect.StartStep(step, order));
  }

  // ---- The ends of steps

  private void stepEnded(VolumeJobEvent.StepEnded end) {
    if (state.started == JobStep.SERVE && end instanceof VolumeJobEvent.Succeeded(var result)) {
      // A superseded step may have opened the port too.
      state.port = result.getPort();
    }
    if (state.stage == Stage.SUPERSEDING) {
      beginPhase();
    } else if (state.stage == Stage.RUNNING) {
      switch (end) {
        case VolumeJobEvent.Succeeded(var result) -> succeeded(result);
        case VolumeJobEvent.Reserved(var complete) ->
            proceed(rest().filter(step -> !complete || !JobStep.FILLING.contains(step)));
        case VolumeJobEvent.Inspected(var volumes) -> inspected(volumes);
        case VolumeJobEvent.Applied(var round) -> applied(round);
        case VolumeJobEvent.Refused(var left) -> {
          state.leaseEndsAt = now.plus(left);
          proceed(rest());
        }
        // The last round of a move needs no freeze.
        case VolumeJobEvent.Failed(AbandonedRoundException _)
            when state.pulls(state.started)
                && state.job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_COPYING ->
            proceed(Stream.empty());
        case VolumeJobEvent.Failed(IOException cause)
            when state.pulls(state.started) && !(cause instanceof VolumeCopier.PermanentFailure) ->
            awaitSource(String.valueOf(cause.getMessage()));
        case VolumeJobEvent.Failed(var cause) -> fail(cause);
        case VolumeJobEvent.Aborted() -> {
          state.slot = null;
          enter(Stage.IDLE);
        }
      }
    }
  }

  private Stream<JobStep> rest() {
    return state.steps.stream().skip(1);
  }

  /// A backup that has made local copies lets the tasks have their volumes before the upload.
  private void succeeded(VolumeReport result) {
    if (state.started == JobStep.COMMIT) {
      state.rounds = state.rounds.committed(state.fetchedAt);
      state.report = null;
      state.loggedFailure = "";
    }
    state.result = state.result.toBuilder().mergeFrom(result).build();
    proceed(result.getCopied() ? Stream.concat(Stream.of(JobStep.UNSEAL), rest()) : rest());
  }

  private void applied(@Nullable StandbyRound round) {
    state.rounds = state.rounds.found(round);
    if (StandbySteps.repeats(state.job)) {
      send(VolumeReport.newBuilder());
    } else if (state.steps.contains(JobStep.AWAIT_LEASE)) {
      if (round == null) {
        fail(new IOException("its standby has no complete copy"));
        return;
      }
      say("waiting for the lease of node %s to run out".formatted(state.order.getSourceName()));
    }
    proceed(rest());
  }

  /// Fails for a one-off container, because nobody would stop it and the tasks would wait for it.
  /// After a seal, waits for the containers of one volume after the other.
  private void inspected(List<VolumeUse> volumes) {
    var job = state.job;
    for (var i = Math.max(0, state.awaitedVolume); i < volumes.size(); i++) {
      var volume = volumes.get(i);
      var oneOff = volume.containers().stream().filter(ContainerAccess::isOneOff).findFirst();
      if (i > state.awaitedVolume
          && oneOff.isPresent()
          && JobStep.stops(job)
          && !JobStep.isDecided(job)) {
        var text =
            "container %.12s runs with volume %s: stop it first"
                .formatted(oneOff.get(), volume.name());
        fail(new IOException(text));
        return;
      }
      if (state.started != JobStep.CHECK
          && volume.sealed()
          && !volume.containers().stream().allMatch(job.getTaskId()::equals)) {
        state.awaitedVolume = i;
        awaitContainers(volume.name());
        return;
      }
    }
    proceed(rest());
  }

  private void fail(Exception cause) {
    // The JDK's message for a missing or forbidden file is only its path.
    var isBare = cause instanceof FileSystemException file && file.getReason() == null;
    var why = isBare || cause.getMessage() == null ? cause.toString() : cause.getMessage();
    if (!why.equals(state.loggedFailure)) {
      state.loggedFailure = why;
      effects.add(new VolumeJobEffect.LogFailure(state.job.getId(), cause));
    }
    state.slot = null;
    if (JobStep.isDecided(state.job)) {
      say("trying again: " + why);
      pause(Stage.AWAITING_RETRY, RETRY_MAX);
    } else if (StandbySteps.repeats(state.job)) {
      state.rounds = state.rounds.failed(why, cause instanceof VolumeCopier.PermanentFailure);
      send(VolumeReport.newBuilder());
      // If both nodes answered each order with their errors, the job would change for ever.
      state.report = state.isTarget() ? state.report : null;
      pause(Stage.AWAITING_RETRY, state.rounds.retryPause(state.order, cause));
    } else {
      finish(VolumeReport.newBuilder().setError(why).build());
    }
  }

  // ---- Pauses

  private void awaitContainers(String volume) {
    if (JobStep.migrates(state.job)) {
      fail(new IOException("another task runs with volume " + volume));
    } else {
      say("waiting for the containers of volume " + volume + " to stop");
      pause(Stage.AWAITING_CONTAINERS, CONTAINER_POLL);
    }
  }

  private void awaitSource(String problem) {
    var pause = state.tries.pause();
    var next = pause.compareTo(RETRY_MAX.dividedBy(2)) < 0 ? pause.multipliedBy(2) : RETRY_MAX;
    state.tries = new Tries(state.tries.patience(), next, problem);
    say("waiting for node %s: %s".formatted(state.order.getSourceName(), problem));
    var hasNewPort = state.order.getSourcePort() != state.triedPort;
    pause(Stage.AWAITING_SOURCE, hasNewPort ? Duration.ZERO : pause);
  }

  /// Without the owner's port, waits for the order that brings it.
  private void awaitRound() {
    if (state.order.getSourcePort() != 0) {
      awaitTime(state.rounds.nextRound(state.order));
    } else {
      say("waiting for node " + state.order.getSourceName());
      enter(Stage.IDLE);
    }
  }

  /// Ends the present step at that time, and never earlier.
  private void awaitTime(Instant end) {
    if (now.isBefore(end)) {
      pause(Stage.AWAITING_TIME, Duration.between(now, end));
    } else {
      proceed(rest());
    }
  }

  private void pause(Stage stage, Duration length) {
    enter(stage);
    effects.add(new VolumeJobEffect.SetTimer(state.job.getId(), state.timer, length));
  }

  /// Cancels the timer of the stage before.
  private void enter(Stage stage) {
    state.stage = stage;
    state.stageSince = now;
    state.timer++;
  }

  private void timerFired(long timer) {
    if (timer == state.timer && state.stage == Stage.RUNNING) {
      state.slot = null;
    } else if (timer == state.timer) {
      endPause();
    }
  }

  /// An order ends a pause early, because it may bring what the job waits for.
  private void endPause() {
    switch (state.stage) {
      case AWAITING_CONTAINERS -> start(JobStep.INSPECT, Stage.RUNNING);
      case AWAITING_RETRY -> beginSteps();
      case AWAITING_TIME -> proceed(state.steps.stream());
      case AWAITING_SOURCE -> {
        var tries = state.tries;
        var left = tries.patience().minus(Duration.between(state.stageSince, now));
        state.tries = new Tries(left, tries.pause(), tries.problem());
        if (state.steps.getFirst() == JobStep.RECEIVE || left.isPositive()) {
          attempt();
        } else {
          var text =
              "cannot copy from node %s: %s"
                  .formatted(state.order.getSourceName(), tries.problem());
          fail(new IOException(text));
        }
      }
      case REPORTING -> {
        // The leader may be unable to store the result, and a new leader needs the port.
        if (state.port != null || !state.isShownDone(state.order.getJob())) {
          finish(Objects.requireNonNull(state.report));
        } else {
          enter(Stage.IDLE);
        }
      }
      case SUPERSEDING, AWAITING_EARLIER_JOB, AWAITING_SLOT, RUNNING, IDLE, ENDED -> {}
    }
  }

  // ---- Reports

  private void finish(VolumeReport result) {
    state.working = false;
    send(result.toBuilder());
    pause(Stage.REPORTING, REPORT_PERIOD);
  }

  private void progressed(VolumeJobPhase phase, VolumeProgress progress) {
    if (state.stage == Stage.RUNNING && phase == state.job.getPhase()) {
      // A mirror waits for the target, which needs the port.
      show(progress, state.started == JobStep.MIRROR ? state.result.getPort() : 0);
    }
  }

  private void say(String activity) {
    show(VolumeProgress.newBuilder().setActivity(activity).build(), 0);
  }

  /// Reports a new activity at once, and new figures once in each period.
  private void show(VolumeProgress progress, int port) {
    var shown = state.report == null ? null : state.report.getProgress();
    if (shown == null
        || !shown.getActivity().equals(progress.getActivity())
        || (!shown.equals(progress) && now.isAfter(state.reportedAt.plus(REPORT_PERIOD)))) {
      send(VolumeReport.newBuilder().setProgress(progress).setPort(port));
    }
  }

  private void send(VolumeReport.Builder report) {
    report.setJobId(state.job.getId()).setPhase(state.job.getPhase());
    state.report = state.rounds.addedTo(report.build(), now);
    state.reportedAt = now;
    effects.add(new VolumeJobEffect.SendReport(state.report));
  }
}
