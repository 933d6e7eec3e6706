package dev.skein.manager.volume.state;

import dev.skein.manager.service.state.UpdateStates;
import dev.skein.model.replica.VolumeSharing;
import dev.skein.model.service.Mode;
import dev.skein.model.volume.DataMount;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Workload;
import dev.skein.state.ClusterState;
import java.util.List;

/// Finds the data that gets a second writer when a service replaces its tasks start-first. Pure.
public final class StartFirstWriters {
  private StartFirstWriters() {}

  /// Whether an update or a rollback starts a task before it stops the old one.
  public static boolean isStartFirst(ServiceSpec spec) {
    return !Mode.of(spec).isJob()
        && (UpdateStates.isStartFirst(spec.getUpdateConfig())
            || UpdateStates.isStartFirst(spec.getRollbackConfig()));
  }

  /// Returns the mounts whose files otherwise have only one writer.
  public static List<DataMount> findSingleWriterMounts(ClusterState state, ServiceSpec spec) {
    return DataMount.written(spec.getTaskTemplate()).stream()
        .filter(mount ->
            !toleratesOverlap(spec)
                && !VolumeSharing.of(spec, mount, Shares.isShare(state, spec, mount))
                    .allowsSeveralWriters(spec))
        .toList();
  }

  private static boolean toleratesOverlap(ServiceSpec spec) {
    return spec.getWorkload() == Workload.WORKLOAD_STATELESS || VolumeSharing.isTogether(spec);
  }
}
