package dev.skein.worker.volume.job;

import dev.skein.model.volume.CopySettings;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.BackupConsistency;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;

/// A step that a node takes for a job. Each step can be repeated, so after a restart the node
/// begins the steps of the job's phase anew. It reports the phase as done after the last step.
public enum JobStep {
  /// Fails if a volume can't take part, or another job has sealed it. Only a restore accepts a
  /// missing volume.
  CHECK,
  /// Lets the target read the volumes or the VM, from now until the job switches or fails.
  SERVE,
  /// Ends [#SERVE]. No phase lists this step.
  STOP_SERVING,
  /// Seals the volumes that exist, and waits until no container runs with them. A migration fails
  /// instead.
  SEAL,
  /// Lists the containers again while [#SEAL] waits for them. No phase lists this step.
  INSPECT,
  BACK_UP,
  /// Takes the checkpoint, unless it is complete.
  CHECKPOINT,
  /// Makes the staging directory, which keeps others from creating the volumes. Fails if a name is
  /// taken, unless the job replaces that volume. A job with a standby accepts an unused volume.
  RESERVE,
  /// Copies from the source, unless the staging directory is complete.
  PULL,
  /// Reads the snapshots, unless the staging directory is complete.
  RESTORE,
  /// Copies from the checkpoint, unless the staging directory is complete.
  REVERT,
  /// Writes the staging directory to the disk and marks it as complete. From then on it may be the
  /// only copy, so it stays even if no order names it.
  COMPLETE,
  /// Retires the volumes that this job has sealed.
  RETIRE,
  /// Makes volumes of the staged copies. Retires one that is in the way, if this job has sealed it.
  /// A job with a standby first stages the standby's copy, and retires any unused volume in the
  /// way.
  PLACE,
  /// Lifts this job's seals.
  UNSEAL,
  /// Applies a backup's retention, which changes nothing on the node.
  TIDY,
  /// Deletes the staging directory, or the checkpoint that the job was taking.
  DISCARD,
  /// Waits until the target's disks follow each write of the guest.
  MIRROR,
  /// Sends the memory, pauses the guest, ends the mirrors, and lets the last state go.
  HAND_OVER,
  /// Waits until the agent has removed the VM that has left.
  LEAVE,
  /// Gets the image and the volumes' files, and starts a VM that waits for the guest.
  RECEIVE,
  /// The first part of [#COMPLETE].
  SYNC,
  /// The rest of [#COMPLETE], which also comes before the pause. The disks lag until the next step.
  MARK,
  /// Waits until the VM has the guest's last state, and its disks are flushed.
  AWAIT_GUEST,
  /// Continues the guest, unless the agent has done so.
  CONTINUE,
  /// Waits until the agent has the task, and gives it the volumes.
  MOVE_IN,
  /// The source continues the guest, and the target removes its VM.
  UNDO,
  /// See [StandbyLeases#promise].
  PROMISE,
  /// Makes a former job's old copy the standby's first round, unless the standby has a round.
  INHERIT,

  /// Takes the lease of the job's next standby, which allows a failover from its beginning.
  HOLD,

  /// Writes the standby's committed round into its copy, and tells which round the copy has.
  APPLY,
  /// Waits until the next round is due. The state machine takes this step by itself.
  AWAIT_ROUND,
  /// Downloads a round, and leaves the standby's copy as it is.
  FETCH,
  /// Makes the fetched round the standby's instant.
  COMMIT,
  /// See [StandbyLeases#forget].
  FORGET,
  /// Makes an old copy of a complete standby, and deletes the standby's directory.
  SHELVE,
  /// See [StandbyLeases#refuse].
  REFUSE,
  /// Waits until the owner's lease has run out after [#REFUSE]. The state machine takes this step
  /// by itself.
  AWAIT_LEASE,
  /// See [StandbyLeases#resume].
  RESUME,
  /// See [StandbyLeases#depose].
  DEPOSE;

  private static final Set<JobStep> ON_SHELF =
      EnumSet.of(CHECK, SEAL, RESERVE, SYNC, MARK, RETIRE, PLACE, UNSEAL, DISCARD);

  /// The steps that a complete staging directory makes needless.
  static final Set<JobStep> FILLING = Set.of(PULL, RESTORE, REVERT);

  /// Returns a node's steps in the job's present phase, in their order.
  public static List<JobStep> of(VolumeJob job, String nodeId) {
    if (StandbySettings.isStandby(job)) {
      return StandbySteps.ofStandby(job, nodeId);
    }
    if (job.getType() == VolumeJobType.VOLUME_JOB_TYPE_CHECKPOINT) {
      return ofCheckpoint(job);
    }
    var steps = new ArrayList<JobStep>();
    if (CopySettings.isServedBy(job, nodeId)) {
      steps.add(SERVE);
    }
    if (migrates(job)) {
      steps.addAll(job.getSourceNodeId().equals(nodeId) ? ofDeparture(job) : List.of());
      steps.addAll(job.getTargetNodeId().equals(nodeId) ? ofArrival(job) : List.of());
      steps.removeIf(step -> job.getVolumesCount() == 0 && ON_SHELF.contains(step));
      return steps;
    }
    if (job.getSourceNodeId().equals(nodeId)) {
      steps.addAll(
          job.getType() == VolumeJobType.VOLUME_JOB_TYPE_BACKUP ? ofBackup(job) : ofSource(job));
    }
    if (job.getTargetNodeId().equals(nodeId)) {
      steps.addAll(job.getStandbyId().isEmpty() ? ofTarget(job) : StandbySteps.ofTaker(job));
      if (job.hasNextStandby() && steps.contains(PLACE)) {
        steps.add(steps.indexOf(PLACE), HOLD);
      }
    }
    return steps;
  }

  /// Returns whether the job's outcome is settled, so that a node can't give up.
  public static boolean isDecided(VolumeJob job) {
    return job.getPhaseValue() >= VolumeJobPhase.VOLUME_JOB_PHASE_SWITCHING_VALUE;
  }

  /// Returns whether the job stops the tasks and seals the volumes at some time.
  static boolean stops(VolumeJob job) {
    return !job.getTargetNodeId().isEmpty()
        || job.getBackup().getConsistency() == BackupConsistency.BACKUP_CONSISTENCY_STOP;
  }

  static boolean migrates(VolumeJob job) {
    return job.getType() == VolumeJobType.VOLUME_JOB_TYPE_MIGRATION;
  }

  /// The seal comes first, because all files but the guest's disks are copied only once.
  private static List<JobStep> ofDeparture(VolumeJob job) {
    return switch (job.getPhase()) {
      case VOLUME_JOB_PHASE_COPYING -> List.of(CHECK, SEAL, SERVE, MIRROR);
      case VOLUME_JOB_PHASE_FINISHING -> List.of(SERVE, HAND_OVER);
      case VOLUME_JOB_PHASE_SWITCHING, VOLUME_JOB_PHASE_DONE -> List.of(LEAVE, RETIRE);
      case VOLUME_JOB_PHASE_FAILED -> List.of(UNDO, UNSEAL);
      default -> List.of();
    };
  }

  /// In DONE the target was away, and the task may have been replaced. Only its assignment tells.
  private static List<JobStep> ofArrival(VolumeJob job) {
    return switch (job.getPhase()) {
      case VOLUME_JOB_PHASE_COPYING -> List.of(RESERVE, RECEIVE, SYNC);
      case VOLUME_JOB_PHASE_FINISHING -> List.of(MARK, AWAIT_GUEST);
      case VOLUME_JOB_PHASE_SWITCHING ->
          hasPlaced(job) ? List.of() : List.of(CONTINUE, PLACE, MOVE_IN);
      case VOLUME_JOB_PHASE_DONE -> hasPlaced(job) ? List.of() : List.of(PLACE, MOVE_IN);
      case VOLUME_JOB_PHASE_FAILED -> List.of(UNDO, DISCARD);
      default -> List.of();
    };
  }

  static boolean hasPlaced(VolumeJob job) {
    return job.getTargetDoneValue() >= VolumeJobPhase.VOLUME_JOB_PHASE_SWITCHING_VALUE;
  }

  private static List<JobStep> ofCheckpoint(VolumeJob job) {
    return switch (job.getPhase()) {
      case VOLUME_JOB_PHASE_COPYING -> List.of(CHECK, CHECKPOINT);
      case VOLUME_JOB_PHASE_FAILED -> List.of(DISCARD);
      default -> List.of();
    };
  }

  private static List<JobStep> ofBackup(VolumeJob job) {
    return switch (job.getPhase()) {
      case VOLUME_JOB_PHASE_COPYING -> List.of(CHECK, BACK_UP);
      case VOLUME_JOB_PHASE_STOPPING -> List.of(CHECK, SEAL);
      case VOLUME_JOB_PHASE_FINISHING ->
          job.getUploading() ? List.of(UNSEAL, BACK_UP) : List.of(CHECK, SEAL, BACK_UP);
      case VOLUME_JOB_PHASE_DONE -> List.of(UNSEAL, TIDY);
      case VOLUME_JOB_PHASE_FAILED -> List.of(UNSEAL);
      default -> List.of();
    };
  }

  private static List<JobStep> ofSource(VolumeJob job) {
    if (job.getSourceLost() && !isDecided(job)) {
      return List.of();
    }
    var moves = job.getType() == VolumeJobType.VOLUME_JOB_TYPE_MOVE;
    return switch (job.getPhase()) {
      case VOLUME_JOB_PHASE_COPYING -> moves ? List.of(CHECK, SERVE) : List.of(CHECK);
      case VOLUME_JOB_PHASE_STOPPING, VOLUME_JOB_PHASE_FINISHING ->
          moves ? List.of(CHECK, SEAL, SERVE) : List.of(CHECK, SEAL);
      case VOLUME_JOB_PHASE_SWITCHING, VOLUME_JOB_PHASE_DONE -> {
        if (job.getSourceNodeId().equals(job.getTargetNodeId())) {
          yield List.of();
        } else if (StandbySettings.isFailover(job)) {
          yield List.of(DEPOSE, SEAL, RETIRE);
        }
        yield job.getSourceLost() ? List.of(SEAL, RETIRE) : List.of(RETIRE);
      }
      case VOLUME_JOB_PHASE_FAILED -> List.of(UNSEAL);
      default -> List.of();
    };
  }

  private static List<JobStep> ofTarget(VolumeJob job) {
    var read =
        job.getCheckpointId().isEmpty() ? RESTORE : CopySettings.isRemote(job) ? PULL : REVERT;
    var moves = job.getType() == VolumeJobType.VOLUME_JOB_TYPE_MOVE;
    return switch (job.getPhase()) {
      case VOLUME_JOB_PHASE_COPYING ->
          moves ? List.of(RESERVE, PULL) : List.of(RESERVE, read, COMPLETE);
      case VOLUME_JOB_PHASE_FINISHING -> moves ? List.of(RESERVE, PULL, COMPLETE) : List.of();
      case VOLUME_JOB_PHASE_SWITCHING, VOLUME_JOB_PHASE_DONE ->
          hasPlaced(job) ? List.of() : List.of(PLACE);
      case VOLUME_JOB_PHASE_FAILED -> List.of(DISCARD);
      default -> List.of();
    };
  }
}
