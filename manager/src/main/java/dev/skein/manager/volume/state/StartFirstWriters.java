package dev.skein.manager.volume.state;

import dev.skein.manager.service.state.TaskChangeRules;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.model.replica.VolumeSharing;
import dev.skein.model.service.Mode;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.DataMount;
import dev.skein.proto.v1.Service;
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

  /// Whether a user has accepted two tasks on the service's anonymous volumes. The consent to
  /// start-first for another mount covers the whole service.
  static boolean acceptsOverlap(ClusterState state, Service service) {
    var spec = service.getSpec();
    return service.getOverlapsOnAnonymousData()
        || toleratesOverlap(spec)
        || (isStartFirst(spec) && !findSingleWriterMounts(state, spec).isEmpty());
  }

  /// Records in an updated service that start-first applies to anonymous volumes with data. An
  /// image's volumes aren't in the spec, so the review asks when this record first appears.
  public static Service recordAnonymousOverlap(ClusterState state, Service was, Service updated) {
    var spec = updated.getSpec();
    var isChosenOrUsed =
        !isStartFirst(was.getSpec()) || TaskChangeRules.isNewRevision(was.getSpec(), spec);
    var overlaps =
        isStartFirst(spec)
            && (was.getOverlapsOnAnonymousData()
                || (isChosenOrUsed && hasAnonymousWriter(state, updated)));
    return updated.toBuilder().setOverlapsOnAnonymousData(overlaps).build();
  }

  private static boolean hasAnonymousWriter(ClusterState state, Service service) {
    return state.tasksOfService(service.getId()).stream()
        .anyMatch(task ->
            TaskStates.isLive(task) && AnonymousWriters.mustStopFirst(state, service, task));
  }
}
