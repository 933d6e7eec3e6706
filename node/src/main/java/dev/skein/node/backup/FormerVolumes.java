package dev.skein.node.backup;

import dev.skein.common.text.UserText;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.proto.v1.VolumeSnapshot;
import dev.skein.state.ClusterState;
import dev.skein.worker.volume.store.VolumeNodeHistory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;

/// Checks a machine that was a node of the cluster which it is about to restore. It inherits that
/// node's replicas, and they start with the volumes on its disk instead of their backups.
final class FormerVolumes {
  private static final int NAMES_MAX = 10;

  private FormerVolumes() {}

  /// Returns a warning for each backup that won't be restored, because the disk has its volume.
  ///
  /// @param directory of this machine's volumes
  /// @param planned the backups that a new machine would get
  /// @throws IOException if a replica would start empty although it has a backup
  static List<String> check(Path directory, ClusterState state, List<VolumeSnapshot> planned)
      throws IOException {
    var inherited =
        VolumeNodeHistory.nodes(directory).stream()
            .filter(id -> VolumeClaimHolders.find(state, id) != null)
            .flatMap(id -> VolumeGroup.allOn(state, id).stream())
            .flatMap(group -> group.volumes().stream())
            .distinct()
            .sorted()
            .collect(Collectors.partitioningBy(name -> Files.exists(directory.resolve(name))));
    var backedUp = planned.stream().map(VolumeSnapshot::getVolume).collect(Collectors.toSet());
    var kept = inherited.getOrDefault(true, List.of());
    var gone =
        inherited.getOrDefault(false, List.of()).stream().filter(backedUp::contains).toList();
    if (!gone.isEmpty()) {
      throw new IOException(
          ("this machine was a node of the cluster, but no longer has the volume %s, so its replica"
                  + " would start empty. To restore from the backups, %srun \"truncate -s 0 %s\""
                  + " and repeat this command")
              .formatted(
                  UserText.some(gone, NAMES_MAX),
                  kept.isEmpty()
                      ? ""
                      : "move the node's other volumes (%s) out of %s and keep them, "
                          .formatted(UserText.some(kept, NAMES_MAX), directory),
                  VolumeNodeHistory.file(directory)));
    }
    return kept.stream()
        .filter(backedUp::contains)
        .map(
            ("this machine still has the volume %1$s, so its replica uses that instead of the"
                    + " backup. To replace it later: skein volume restore %1$s --overwrite")
                ::formatted)
        .toList();
  }
}
