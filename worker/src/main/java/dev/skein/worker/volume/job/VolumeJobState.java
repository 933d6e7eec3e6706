package dev.skein.worker.volume.job;

import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.proto.v1.VolumeOrder;
import dev.skein.proto.v1.VolumeReport;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// How far a node is with one volume job. Only [VolumeJobStateMachine] writes the fields, and only
/// those of a copy that it has not returned yet.
final class VolumeJobState implements Cloneable {
  enum Stage {
    /// A step of an earlier order, or the serving, has yet to end.
    SUPERSEDING,
    AWAITING_EARLIER_JOB,
    AWAITING_SLOT,
    RUNNING,
    AWAITING_CONTAINERS,
    /// The source has told no port yet, or a pull has failed.
    AWAITING_SOURCE,
    /// A step has failed, and the job is decided or is a standby.
    AWAITING_RETRY,
    /// The present step is [JobStep#AWAIT_ROUND] or [JobStep#AWAIT_LEASE].
    AWAITING_TIME,
    /// The result is repeated until the orders show it.
    REPORTING,
    /// Nothing is left to do before the next phase.
    IDLE,
    /// The job is dismissed, and nothing of it runs.
    ENDED
  }

  /// The kinds of transfers that have slots of their own.
  enum Slot {
    MOVE,
    REPOSITORY,
    /// A standby's first round can take hours, and must not hold up the rounds of other standbys.
    FIRST_ROUND,
    ROUND
  }

  /// The tries of one pull.
  ///
  /// @param patience what is left of the limit on the sum of the pauses
  /// @param pause the length of the pause after the present try
  record Tries(Duration patience, Duration pause, String problem) {}

  final String nodeId;

  /// See [VolumeJobExecutor#PATIENCE].
  final Duration patience;

  Stage stage = Stage.ENDED;
  Instant stageSince = Instant.EPOCH;
  boolean dismissed = true;

  /// Whether the phase has no result yet.
  boolean working;

  /// The latest order, and the job as it was when the work on its phase began.
  VolumeOrder order = VolumeOrder.getDefaultInstance();

  VolumeJob job = VolumeJob.getDefaultInstance();

  /// The steps that are left, beginning with the present step.
  List<JobStep> steps = List.of();

  /// The step that was started last, and the source's port at that time.
  @Nullable JobStep started;

  int triedPort;

  /// The kind of the slot that the job holds.
  @Nullable Slot slot;

  RoundHistory rounds = RoundHistory.NONE;

  /// When the latest [JobStep#FETCH] began, and when the lease ends after [JobStep#REFUSE].
  Instant fetchedAt = Instant.EPOCH;

  Instant leaseEndsAt = Instant.EPOCH;

  /// The port at which the job serves; null if it does not serve.
  @Nullable Integer port;

  /// Whether an order has come that ends the serving.
  boolean mustStopServing;

  /// The index of the volume whose containers have yet to stop; -1 before the first wait.
  int awaitedVolume;

  Tries tries = new Tries(Duration.ZERO, Duration.ZERO, "");
  String loggedFailure = "";
  long timer;

  /// The contributions of the steps so far, and the report that was sent last in this phase.
  VolumeReport result = VolumeReport.getDefaultInstance();

  @Nullable VolumeReport report;
  Instant reportedAt = Instant.EPOCH;

  /// Creates the state before the job's first order.
  VolumeJobState(String nodeId, Duration patience) {
    this.nodeId = nodeId;
    this.patience = patience;
  }

  boolean isTarget() {
    return job.getTargetNodeId().equals(nodeId);
  }

  /// Returns whether the step copies for a move, and so is tried again while patience lasts.
  boolean pulls(@Nullable JobStep step) {
    return step == JobStep.PULL || (step == JobStep.FETCH && !StandbySteps.repeats(job));
  }

  /// Returns whether this version of the job shows the node's work in its phase as done.
  boolean isShownDone(VolumeJob shown) {
    var phase = shown.getPhaseValue();
    return (!shown.getSourceNodeId().equals(nodeId) || shown.getSourceDoneValue() >= phase)
        && (!shown.getTargetNodeId().equals(nodeId) || shown.getTargetDoneValue() >= phase);
  }

  /// Returns the kind of slot that the present step needs.
  Slot neededSlot() {
    if (StandbySettings.isStandby(job)) {
      return rounds.round() == null ? Slot.FIRST_ROUND : Slot.ROUND;
    }
    return job.getType() == VolumeJobType.VOLUME_JOB_TYPE_MOVE ? Slot.MOVE : Slot.REPOSITORY;
  }

  @Override
  protected VolumeJobState clone() {
    try {
      return (VolumeJobState) super.clone();
    } catch (CloneNotSupportedException e) {
      throw new AssertionError(e);
    }
  }
}
