package dev.skein.manager.volume.plan;

import static dev.skein.manager.rpc.Rejection.invalid;
import static dev.skein.manager.rpc.Rejection.precondition;

import dev.skein.common.time.Times;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.state.VolumeBackupStates;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeRenames;
import dev.skein.model.volume.Mounts;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.VolumeCheckpoint;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;

/// Makes the jobs that take checkpoints and return to them, to be created in the state. They throw
/// a [Rejection] with a sentence for users. Made for one state; owned by one thread.
public final class CheckpointRules {
  /// How long a checkpoint stays, unless a user says otherwise.
  public static final Duration KEEP = Duration.ofDays(7);

  private static final Duration KEEP_MAX = Duration.ofDays(365);
  private static final int NAME_CHARS_MAX = 64;

  private final ClusterState state;
  private final VolumeJobRules rules;

  public CheckpointRules(ClusterState state, Instant now) {
    this.state = state;
    rules = new VolumeJobRules(state, now);
  }

  /// Returns the groups that the service's present replicas use, on all nodes.
  public static List<VolumeGroup> groupsOf(ClusterState state, Service service) {
    return VolumeClaimHolders.of(state).stream()
        .flatMap(node -> VolumeGroup.allOn(state, node.getId()).stream())
        .filter(group ->
            VolumeBackupStates.users(state, group).contains(service)
                || group.tasks().stream()
                    .anyMatch(task -> task.getServiceId().equals(service.getId())))
        .toList();
  }

  /// Returns the job that takes a checkpoint of a group. Its id is the checkpoint's.
  ///
  /// @param name may be empty
  public VolumeJob take(String id, VolumeGroup group, String name, Duration keep) throws Rejection {
    if (!name.isEmpty() && (!Mounts.isName(name) || name.length() > NAME_CHARS_MAX)) {
      throw invalid(
          "invalid name of a checkpoint: use up to %d of a-z, A-Z, 0-9, '-', '_' and '.', with a"
              + " letter or digit first",
          NAME_CHARS_MAX);
    }
    checkKeep(keep);
    var draft = VolumeJob.newBuilder().setId(id).setType(VolumeJobType.VOLUME_JOB_TYPE_CHECKPOINT);
    return rules.begin(draft.setCheckpointName(name).setKeepOld(Times.proto(keep)), group);
  }

  /// Refuses a time for which no checkpoint is kept.
  public void checkKeep(Duration keep) throws Rejection {
    if (!keep.isPositive() || keep.compareTo(KEEP_MAX) > 0) {
      throw invalid("a checkpoint is kept for more than 0s and at most %dd", KEEP_MAX.toDays());
    }
  }

  /// Returns the job that returns to a checkpoint, on the checkpoint's node. It fails there without
  /// a change if the checkpoint is gone.
  ///
  /// @param checkpoint needs its id, name, volumes, claims and node id. The job that has taken it
  ///   has all of them
  public VolumeJob revert(String id, VolumeCheckpoint checkpoint) throws Rejection {
    for (var claim : checkpoint.getClaimsList()) {
      var service = state.serviceByName(claim.getService());
      for (var volume : checkpoint.getVolumesList()) {
        var renamed = service == null ? null : VolumeRenames.newName(state, service, volume);
        if (renamed != null) {
          throw precondition(
              "volume %1$s was renamed after the checkpoint: first run \"skein volume rename %2$s"
                  + " %1$s\", or make a new volume with \"skein volume recover\"",
              volume, renamed);
        }
      }
    }
    var group = present(checkpoint);
    var other = VolumeJobs.of(state, group.nodeId(), group.volumes());
    if (other != null && !VolumeJobs.isFinished(other)) {
      throw precondition(
          "%s has not ended: wait for it, or cancel it", VolumeJobs.describe(state, other));
    }
    if (!group.nodeId().equals(checkpoint.getNodeId())
        && !VolumeJobs.isLost(state, group.nodeId())
        && !checkpoint.getVolumesList().containsAll(group.volumes())) {
      throw precondition(
          "the replica has moved, and has a volume that the checkpoint lacks: first bring it back"
              + " with \"skein volume move %s --to %s\"",
          group.volumes().getFirst(), VolumeJobs.nodeName(state, checkpoint.getNodeId()));
    }
    var draft =
        VolumeJob.newBuilder()
            .setId(id)
            .setType(VolumeJobType.VOLUME_JOB_TYPE_RESTORE)
            .setTargetNodeId(checkpoint.getNodeId())
            .addAllVolumes(checkpoint.getVolumesList())
            .setCheckpointId(checkpoint.getId())
            .setCheckpointName(checkpoint.getName());
    if (group.claims().isEmpty()) {
      draft.addAllClaims(checkpoint.getClaimsList());
    }
    if (!VolumeJobs.isLost(state, group.nodeId())) {
      draft.setKeepOld(Times.proto(VolumeJobs.KEEP_REPLACED));
    }
    return rules.begin(draft, group);
  }

  /// Returns the group in which the checkpoint's replicas have its volumes now. Without one, it is
  /// the volumes' group on the checkpoint's node.
  private VolumeGroup present(VolumeCheckpoint checkpoint) throws Rejection {
    var replicas = VolumeGroup.replicas(checkpoint.getClaimsList());
    var homes =
        VolumeClaimHolders.of(state).stream()
            .map(node -> VolumeGroup.of(state, node.getId(), checkpoint.getVolumesList()))
            .filter(group -> !Collections.disjoint(VolumeGroup.replicas(group.claims()), replicas))
            .toList();
    if (homes.size() > 1) {
      throw precondition(
          "the volumes of checkpoint %.12s are on several nodes now: move them to one, or make new"
              + " volumes with \"skein volume recover\"",
          checkpoint.getId());
    }
    return homes.isEmpty()
        ? VolumeGroup.of(state, checkpoint.getNodeId(), checkpoint.getVolumesList())
        : homes.getFirst();
  }
}
