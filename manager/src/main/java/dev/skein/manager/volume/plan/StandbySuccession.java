package dev.skein.manager.volume.plan;

import dev.skein.common.crypto.Sha256;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.NextStandby;
import dev.skein.proto.v1.StandbyRound;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.Comparator;
import org.jspecify.annotations.Nullable;

/// Keeps a replica protected across a job that moves or replaces its volumes. The job's switch ends
/// their standbys, and their successor begins with a complete copy that a node has already. Pure.
public final class StandbySuccession {
  /// Why only a user may take a standby that a restore has left behind.
  public static final String OUTDATED =
      "the standby still has the data from before the last restore or return to a checkpoint";

  private static final int ID_CHARS = 25;

  private StandbySuccession() {}

  /// Adds the successor to a job that is about to switch, if it can have one. A standby stays on
  /// its node. If a move takes the standby's copy, or there is none, the source's copy takes that
  /// role.
  static VolumeJob.Builder named(ClusterState state, VolumeJob.Builder job) {
    var source = job.getSourceNodeId();
    if (job.getSourceLost()
        || VolumeJobs.isLost(state, source)
        || state.node(job.getTargetNodeId()) == null) {
      return job;
    }
    var next =
        NextStandby.newBuilder()
            .setId(Sha256.hex(job.getId().getBytes(StandardCharsets.UTF_8)).substring(0, ID_CHARS));
    var staying =
        VolumeStandbys.of(state, source, job.getVolumesList()).stream()
            .filter(it -> it.hasRound() && it.getVolumesList().containsAll(job.getVolumesList()))
            .filter(it -> !it.getTargetNodeId().equals(job.getTargetNodeId()))
            .filter(it -> state.node(it.getTargetNodeId()) != null)
            .max(Comparator.comparing(it -> !VolumeJobs.isLost(state, it.getTargetNodeId())))
            .orElse(null);
    var swaps = job.getSpare() && state.node(source) != null;
    if (staying != null && !(swaps && VolumeJobs.isLost(state, staying.getTargetNodeId()))) {
      job.setNextStandby(next.setNodeId(staying.getTargetNodeId()).setBaseId(staying.getId()));
    } else if (swaps) {
      job.setNextStandby(next.setNodeId(source).setBaseId(job.getId()));
    }
    return job;
  }

  /// Returns the successor of a job whose claims have switched; null if it exists or can't begin.
  static @Nullable VolumeJob successor(ClusterState state, VolumeJob job, Instant now) {
    var next = job.getNextStandby();
    var jobs = state.objects(Kinds.VOLUME_JOB);
    var base = jobs.get(next.getBaseId());
    if (base == null || jobs.get(next.getId()) != null || state.node(next.getNodeId()) == null) {
      return null;
    }
    var volumes = StandbySettings.isStandby(base) ? base.getVolumesList() : job.getVolumesList();
    var group = VolumeGroup.of(state, job.getTargetNodeId(), volumes);
    var settings = VolumeStandbys.settings(state, group);
    if (settings == null
        || !group.volumes().equals(volumes)
        || VolumeStandbys.of(state, group.nodeId(), volumes).stream()
            .anyMatch(it -> it.getTargetNodeId().equals(next.getNodeId()))) {
      return null;
    }
    var isRestore = job.getType() == VolumeJobType.VOLUME_JOB_TYPE_RESTORE;
    var instant = base.hasRound() ? base.getRound().getInstant() : job.getPhaseSince();
    return StandbyTargets.standby(state, next.getId(), group, next.getNodeId(), settings, now)
        .setBaseId(base.getId())
        .setPredates(isRestore ? job.getId() : base.hasRound() ? base.getPredates() : "")
        .setRound(StandbyRound.newBuilder().setNumber(1).setInstant(instant))
        .build();
  }
}
