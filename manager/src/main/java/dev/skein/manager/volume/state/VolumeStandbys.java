package dev.skein.manager.volume.state;

import dev.skein.proto.v1.VolumeJob;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.UniqueClaims;
import java.util.List;
import java.util.Objects;

/// Queries about the standbys of volumes. [VolumeJobs#unfinished] does not list them. Pure.
public final class VolumeStandbys {
  private VolumeStandbys() {}

  /// Returns the unfinished standbys, oldest first.
  public static List<VolumeJob> all(ClusterState state) {
    return withPrefix(state, UniqueClaims.STANDBYS);
  }

  /// Returns the unfinished standbys of a node's volume, oldest first. There are two while a new
  /// standby replaces another.
  public static List<VolumeJob> of(ClusterState state, String nodeId, String volume) {
    return withPrefix(state, UniqueClaims.STANDBYS + nodeId + " ").stream()
        .filter(job -> job.getVolumesList().contains(volume))
        .toList();
  }

  private static List<VolumeJob> withPrefix(ClusterState state, String prefix) {
    return state.claims().valuesWithPrefix(prefix).stream()
        .distinct()
        .map(id -> Objects.requireNonNull(state.objects(Kinds.VOLUME_JOB).get(id)))
        .sorted(VolumeJobs.BY_AGE)
        .toList();
  }
}
