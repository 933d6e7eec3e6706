package dev.skein.manager.volume.backup;

import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.state.BackupRepositories;
import dev.skein.manager.volume.state.OutsideMount;
import dev.skein.manager.volume.state.VolumeBackupStates;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.proto.v1.BackupContents;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.VolumeSnapshot;
import dev.skein.state.ClusterState;
import java.util.HashSet;
import java.util.List;

/// Says which data of a swarm would come back if all its nodes were lost, and which would not.
/// Pure.
public final class BackupCoverage {
  private BackupCoverage() {}

  /// Adds the snapshots that a [RestorePlan] would choose, and sentences about all other data.
  ///
  /// @param found the newest first
  public static void describe(
      ClusterState state, List<VolumeSnapshot> found, BackupContents.Builder contents) {
    var snapshots = new SnapshotSelector(state, found);
    var mentioned = new HashSet<String>();
    for (var node : VolumeClaimHolders.of(state)) {
      for (var group : VolumeGroup.allOn(state, node.getId())) {
        if (VolumeBackupStates.users(state, group).isEmpty()) {
          continue;
        }
        mentioned.addAll(group.volumes());
        try {
          contents.addAllVolumes(snapshots.ofGroup(group, null));
        } catch (Rejection missing) {
          var replicas = String.join(", ", VolumeGroup.replicas(group.claims()));
          contents.addProblems(replicas + " will wait for its data: " + missing.getMessage());
        }
      }
    }
    var swarms = List.of(BackupRepositories.swarm(state), BackupRepositories.formerSwarm(state));
    for (var snapshot : found) {
      if (swarms.contains(snapshot.getSwarm()) && mentioned.add(snapshot.getVolume())) {
        contents.addWarnings(
            "volume %1$s has a backup, but no replica waits for it. To get it back: skein volume restore %1$s"
                .formatted(snapshot.getVolume()));
      }
    }
    state.services().values().forEach(service -> describeUntied(service, contents));
  }

  /// Nothing makes a task wait for these mounts.
  private static void describeUntied(Service service, BackupContents.Builder contents) {
    var spec = service.getSpec();
    var volumes = VolumeLocator.volumesOf(spec.getTaskTemplate());
    var isUntied =
        spec.getVolumeRoaming() || spec.getMode().hasGlobal() || spec.getMode().hasGlobalJob();
    for (var mount : spec.getTaskTemplate().getContainerSpec().getMountsList()) {
      if (mount.getType() == MountType.MOUNT_TYPE_BIND
          && !mount.getReadOnly()
          && !OutsideMount.isIncluded(spec, mount.getTarget())) {
        contents.addWarnings(
            "service %s writes to the path %s of its node, which is in no backup"
                .formatted(spec.getName(), mount.getSource()));
      } else if (isUntied && volumes.contains(mount.getSource())) {
        contents.addWarnings(
            "service %s is global or has --volume-roaming, so it starts with an empty volume %s"
                .formatted(spec.getName(), mount.getSource()));
      }
    }
  }
}
