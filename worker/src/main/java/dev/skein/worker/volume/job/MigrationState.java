package dev.skein.worker.volume.job;

import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import java.util.Set;

/// A node's record of a migrating VM, which decides whether the guest may run. Pure.
///
/// The guest never runs twice, because the target continues it only after the switch, the switch
/// needs a [Stage#COMPLETE] target, and that needs a [Stage#RELEASED] source. Such a source
/// continues the guest only when the job has failed, which rules out the switch.
public record MigrationState(Stage stage, String jobId) {
  public static final MigrationState NONE = new MigrationState(Stage.OWNED, "");

  public enum Stage {
    OWNED,
    /// The source copies the VM, and has kept its last state.
    SENDING,
    /// The source may have let the last state go.
    RELEASED,
    /// The target lacks a part of the VM.
    WAITING,
    /// The target has all of the VM, and its disks are flushed.
    COMPLETE
  }

  /// An event of a job, as a node learns of it.
  public enum Event {
    /// The streams have ended, or the daemon that had them has.
    INTERRUPTED,
    /// The leader's orders lack the job.
    UNORDERED,
    /// An order shows that the job has failed.
    FAILED,
    /// An order or the task's assignment shows that the job has switched.
    SWITCHED
  }

  public enum Action {
    /// The guest stays as it is, paused or not.
    LEAVE,
    CONTINUE,
    KILL
  }

  public Action on(Event news, String aboutJobId) {
    if (!jobId.equals(aboutJobId)) {
      return Action.LEAVE;
    }
    return switch (stage) {
      case OWNED -> Action.LEAVE;
      case SENDING -> news == Event.SWITCHED ? Action.KILL : Action.CONTINUE;
      case RELEASED ->
          switch (news) {
            case INTERRUPTED, UNORDERED -> Action.LEAVE;
            case FAILED -> Action.CONTINUE;
            case SWITCHED -> Action.KILL;
          };
      case WAITING -> Action.KILL;
      case COMPLETE ->
          switch (news) {
            case INTERRUPTED -> Action.LEAVE;
            case UNORDERED, FAILED -> Action.KILL;
            case SWITCHED -> Action.CONTINUE;
          };
    };
  }

  /// Returns whether a source can begin to send. Later, the streams were an earlier daemon's.
  public static boolean canBeginSending(VolumeJob job) {
    return job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_COPYING
        && job.getSourceDoneValue() == 0;
  }

  /// Returns the custody that a note stands for, because no note says [Stage#RELEASED].
  ///
  /// @param held whether the VM has the hold, which comes a while before the last state goes
  /// @param kept whether this daemon sends the VM, and has not let the last state go
  public MigrationState given(boolean held, boolean kept) {
    return stage == Stage.SENDING && held && !kept
        ? new MigrationState(Stage.RELEASED, jobId)
        : this;
  }

  /// Returns whether orders for only these jobs are [Event#UNORDERED]. A source hears of the job's
  /// end when its serving ends.
  public boolean isUnordered(Set<String> jobIds) {
    return stage != Stage.SENDING && !jobIds.contains(jobId);
  }

  /// Returns whether the job has brought all of the VM, and the agent does not have it yet.
  public boolean awaitsAgent(String aboutJobId) {
    return stage == Stage.COMPLETE && jobId.equals(aboutJobId);
  }

  /// Returns whether the VM is no task of this node yet.
  public boolean isIncoming() {
    return stage == Stage.WAITING || stage == Stage.COMPLETE;
  }
}
