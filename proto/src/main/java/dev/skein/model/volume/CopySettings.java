package dev.skein.model.volume;

import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;

/// Reads the settings of the restores that give a stack a copy of another stack's volumes.
public final class CopySettings {
  private CopySettings() {}

  /// Whether the job is such a restore.
  public static boolean isCopy(VolumeJob job) {
    return job.getCopyOfCount() > 0;
  }

  /// Whether the job's target fetches the checkpoint from another node.
  public static boolean isRemote(VolumeJob job) {
    return !job.getCheckpointNodeId().isEmpty()
        && !job.getCheckpointNodeId().equals(job.getTargetNodeId());
  }

  /// Whether the node has the job's checkpoint, and the target has yet to fetch it from there.
  public static boolean isServedBy(VolumeJob job, String nodeId) {
    return isRemote(job)
        && job.getCheckpointNodeId().equals(nodeId)
        && job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_COPYING
        && job.getTargetDone() != VolumeJobPhase.VOLUME_JOB_PHASE_COPYING;
  }
}
