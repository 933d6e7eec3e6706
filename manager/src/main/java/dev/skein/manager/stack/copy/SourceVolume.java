package dev.skein.manager.stack.copy;

import com.google.protobuf.Timestamp;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.proto.v1.VolumeSnapshot;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// One volume of a copy's source: on a node, or in a series of backups.
///
/// @param nodeId the node that has the live volume; empty for backups
/// @param claims the replicas that use it, or used it at its latest backup
/// @param snapshots the newest first; empty for a live volume
public record SourceVolume(
    String name, String nodeId, List<VolumeClaim> claims, List<VolumeSnapshot> snapshots) {
  /// Returns the latest snapshot at or before a time, or null.
  @Nullable VolumeSnapshot latest(Timestamp time) {
    // Users see times in whole seconds, and give them back like that.
    return snapshots.stream()
        .filter(each -> each.getTime().getSeconds() <= time.getSeconds())
        .findFirst()
        .orElse(null);
  }

  boolean sharesReplicaWith(SourceVolume other) {
    return !Collections.disjoint(VolumeGroup.replicas(claims), VolumeGroup.replicas(other.claims));
  }
}
