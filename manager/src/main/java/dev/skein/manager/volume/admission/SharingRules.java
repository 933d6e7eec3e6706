package dev.skein.manager.volume.admission;

import static dev.skein.manager.rpc.Rejection.invalid;

import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.state.WorkloadGroups;
import dev.skein.manager.volume.state.Shares;
import dev.skein.manager.volume.state.SharingAdvice;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.WrittenFiles;
import dev.skein.model.replica.VolumeSharing;
import dev.skein.model.volume.DataMount;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ClusterState;
import org.jspecify.annotations.Nullable;

/// Refuses a user's new spec if it adds writers to a mount without saying whether they share it.
/// Rollbacks aren't checked, and a service that already lacks the declaration can still change in
/// other ways. Pure.
public final class SharingRules {
  private SharingRules() {}

  /// Returns whose syntax suits a request that creates or updates a service.
  public static SharingAdvice.Client findClient(Mutation mutation) {
    if (!(mutation instanceof Mutation.UpdateService update)) {
      return SharingAdvice.Client.CREATE;
    }
    return update.request().getKeepBeyondDocker()
        ? SharingAdvice.Client.DOCKER_UPDATE
        : SharingAdvice.Client.SKEIN_UPDATE;
  }

  /// Checks a service that a change creates or updates.
  ///
  /// @param service as it is in `after`
  public static void check(
      ClusterState before, ClusterState after, Service service, SharingAdvice.Client client)
      throws Rejection {
    var spec = service.getSpec();
    var old = before.serviceByName(spec.getName());
    for (var mount : DataMount.written(spec.getTaskTemplate())) {
      var isShare = Shares.isShare(before, spec, mount);
      var was = old == null || !writes(old.getSpec(), mount) ? null : old;
      if (isShare && WorkloadGroups.isClustered(service)) {
        checkMembers(after, was, service, mount);
      } else if (VolumeSharing.of(spec, mount, isShare) == VolumeSharing.UNDECLARED
          && VolumeSharing.maxSlots(spec) > 1
          && (was == null
              ? !isSharedFromTheStart(before, spec, mount, isShare)
              : addsWriters(before, was, spec, mount, isShare))) {
        throw invalid(
            "several replicas of %s would write to the %s, so the service must say whether they"
                + " share it. %s",
            spec.getName(),
            mount.describe(),
            SharingAdvice.describeChoices(spec, mount, isShare, client));
      }
    }
  }

  private static boolean writes(ServiceSpec spec, DataMount mount) {
    return DataMount.written(spec.getTaskTemplate()).stream()
        .anyMatch(other -> other.files().equals(mount.files()));
  }

  /// Replicas that start out on one path or share mean the same files, and a roaming volume is
  /// disposable. Only a local named volume can mean two things.
  private static boolean isSharedFromTheStart(
      ClusterState state, ServiceSpec spec, DataMount mount, boolean isShare) {
    return isShare
        || ((mount.storage() != DataMount.Storage.NODE_VOLUME || spec.getVolumeRoaming())
            && !hadSingleWriter(state, spec, mount));
  }

  /// Removing the service or the mount, and adding it again with more replicas, is scaling up too.
  private static boolean hadSingleWriter(ClusterState state, ServiceSpec spec, DataMount mount) {
    return VolumeClaimHolders.of(state).stream()
            .flatMap(node -> node.getVolumeClaimsList().stream())
            .filter(claim -> claim.getVolume().equals(mount.source()))
            .filter(claim ->
                claim.getService().equals(spec.getName())
                    || state.serviceByName(claim.getService()) == null)
            .flatMap(claim -> claim.getSlotsList().stream())
            .distinct()
            .count()
        == 1;
  }

  private static boolean addsWriters(
      ClusterState state, Service old, ServiceSpec spec, DataMount mount, boolean isShare) {
    var was = beforeScalingToZero(old, mount);
    var isAmbiguous =
        mount.storage() == DataMount.Storage.NODE_VOLUME && !isShare && !spec.getVolumeRoaming();
    var slots = VolumeSharing.maxSlots(was);
    var grows = VolumeSharing.maxSlots(spec) > slots;
    return switch (VolumeSharing.of(was, mount, Shares.isShare(state, was, mount))) {
      case UNDECLARED ->
          grows && (isAmbiguous || (slots < 2 && !isIdleAfterSharing(state, was, mount)));
      case SHARED -> isAmbiguous || slots < 2;
      // --volume-roaming turns a path into a share, and must remain a way out of an outage.
      case PER_SLOT, PER_NODE -> !isShare || grows;
    };
  }

  /// Later updates of a service at zero replicas replace its previous spec, but not its claims.
  private static boolean isIdleAfterSharing(ClusterState state, ServiceSpec spec, DataMount mount) {
    return VolumeSharing.maxSlots(spec) == 0
        && VolumeClaimHolders.of(state, spec.getName()).stream()
            .flatMap(node -> node.getVolumeClaimsList().stream())
            .filter(claim -> claim.getService().equals(spec.getName()))
            .anyMatch(it -> it.getVolume().equals(mount.source()) && it.getSlotsCount() > 1);
  }

  /// A service that was scaled to zero may return to the replicas that it had.
  private static ServiceSpec beforeScalingToZero(Service service, DataMount mount) {
    var spec = service.getSpec();
    return VolumeSharing.maxSlots(spec) == 0 && writes(service.getPreviousSpec(), mount)
        ? spec.toBuilder().setMode(service.getPreviousSpec().getMode()).build()
        : spec;
  }

  /// The scheduler keeps members off each other's local data, but a share is on every node.
  private static void checkMembers(
      ClusterState after, @Nullable Service was, Service service, DataMount mount)
      throws Rejection {
    var slots = VolumeSharing.maxSlots(service.getSpec());
    if (was != null
        && WorkloadGroups.isClustered(was)
        && was.getSpec().getWorkloadGroup().equals(service.getSpec().getWorkloadGroup())
        && slots <= VolumeSharing.maxSlots(beforeScalingToZero(was, mount))) {
      return;
    }
    if (slots > 1 && !mount.isPerSlot()) {
      throw invalid(
          "the members of the clustered service %s would write to the same files in the shared %s;"
              + " add {{.Task.Slot}} to its path",
          service.getSpec().getName(), mount.describe());
    }
    for (var peer : WorkloadGroups.members(after, service)) {
      if (!peer.getId().equals(service.getId())
          && !WrittenFiles.findOverlapping(peer, service, mount).isEmpty()) {
        throw invalid(
            "%s and %s are members of one cluster, and would write to the same files in the shared"
                + " %s; give each its own path",
            service.getSpec().getName(), peer.getSpec().getName(), mount.describe());
      }
    }
  }
}
