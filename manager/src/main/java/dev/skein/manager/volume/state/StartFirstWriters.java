package dev.skein.manager.volume.state;

import dev.skein.manager.service.state.TaskChangeRules;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.replica.VolumeSharing;
import dev.skein.model.service.Mode;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.model.volume.DataMount;
import dev.skein.proto.v1.Feature;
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

  /// Records in an updated service that start-first applies to anonymous volumes with data. An
  /// image's volumes aren't in the spec, so the review asks when this record first appears.
  public static Service recordAnonymousOverlap(ClusterState state, Service was, Service updated) {
    var spec = updated.getSpec();
    var isChosenOrUsed =
        !isStartFirst(was.getSpec()) || TaskChangeRules.isNewRevision(was.getSpec(), spec);
    var overlaps =
        isStartFirst(spec)
            && (was.getOverlapsOnAnonymousData()
                || (isChosenOrUsed && writesOnlyAnonymousData(state, updated)));
    return updated.toBuilder().setOverlapsOnAnonymousData(overlaps).build();
  }

  /// The consent for another mount covers the whole service.
  private static boolean writesOnlyAnonymousData(ClusterState state, Service service) {
    var spec = service.getSpec();
    return FeatureLevels.level(state.cluster()) >= Feature.FEATURE_SAFE_DEFAULTS_VALUE
        && !toleratesOverlap(spec)
        && findSingleWriterMounts(state, spec).isEmpty()
        && VolumeLocator.handsOn(state, service)
        && VolumeClaimHolders.of(state, spec.getName()).stream()
            .flatMap(node -> node.getVolumeClaimsList().stream())
            .filter(claim -> claim.getService().equals(spec.getName()))
            .anyMatch(claim ->
                AnonymousVolumes.isName(claim.getVolume())
                    && VolumeLocator.mounts(service, claim.getVolume()));
  }
}
