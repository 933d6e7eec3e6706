package dev.skein.worker.volume.job;

import dev.skein.proto.v1.StandbyRound;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeOrder;
import dev.skein.proto.v1.VolumeProgress;
import dev.skein.proto.v1.VolumeReport;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// An input of [VolumeJobStateMachine].
public sealed interface VolumeJobEvent {
  /// The leader's latest orders name the job.
  record Ordered(VolumeOrder order) implements VolumeJobEvent {}

  /// The orders no longer name the job, or the daemon stops. The job's files stay.
  record Dismissed() implements VolumeJobEvent {}

  /// [VolumeJobScheduler] tells a queued job whether the node's other jobs let it go on.
  record Scheduled(boolean admitted) implements VolumeJobEvent {}

  /// [VolumeJobScheduler] tells a standby that a move or a failover needs its copy.
  record Displaced() implements VolumeJobEvent {}

  /// The delay of a [VolumeJobEffect.SetTimer] has passed.
  record TimerFired(long timer) implements VolumeJobEvent {}

  /// A step that was started in this phase tells its progress.
  record Progressed(VolumeJobPhase phase, VolumeProgress progress) implements VolumeJobEvent {}

  /// The running step has ended, and nothing of it touches the disk any more.
  sealed interface StepEnded extends VolumeJobEvent {}

  /// The success of [JobStep#RESERVE].
  ///
  /// @param complete whether the staging directory is marked as complete
  record Reserved(boolean complete) implements StepEnded {}

  /// The success of [JobStep#CHECK], [JobStep#SEAL] and [JobStep#INSPECT].
  record Inspected(List<VolumeUse> volumes) implements StepEnded {}

  /// The success of [JobStep#APPLY].
  ///
  /// @param round null if the standby has no complete round
  record Applied(@Nullable StandbyRound round) implements StepEnded {}

  /// The success of [JobStep#REFUSE].
  ///
  /// @param left for how long the owner's tasks may still run
  record Refused(Duration left) implements StepEnded {}

  /// The success of any other step, with its contribution to the phase's report.
  record Succeeded(VolumeReport result) implements StepEnded {}

  record Failed(Exception cause) implements StepEnded {}

  /// The step was interrupted, or the daemon is ending.
  record Aborted() implements StepEnded {}

  /// One of the job's volumes, as a step has found it.
  ///
  /// @param sealed whether this job has sealed the volume
  /// @param containers the ids of the containers and VMs that run with the volume
  record VolumeUse(String name, boolean sealed, List<String> containers) {}
}
