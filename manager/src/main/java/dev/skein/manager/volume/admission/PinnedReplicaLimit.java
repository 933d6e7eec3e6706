package dev.skein.manager.volume.admission;

import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.state.ClaimSizes;
import dev.skein.manager.volume.state.Shares;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.model.replica.VolumeSharing;
import dev.skein.model.service.Mode;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;

/// Refuses a user's new spec if it adds replicas with data that can't be pinned. A service that is
/// already too large can still shrink, and change in other ways. Pure.
public final class PinnedReplicaLimit {
  private PinnedReplicaLimit() {}

  /// Checks a service that a change creates or updates.
  public static void check(ClusterState before, Service service) throws Rejection {
    var name = service.getSpec().getName();
    var old = before.serviceByName(name);
    if (countUnpinned(before, service) > (old == null ? 0 : countUnpinned(before, old))) {
      throw Rejection.invalid(
          "service %s has data on its nodes, so it can have at most %d replicas: further ones could"
              + " restart without their data. Split it into several services, or set"
              + " --volume-roaming (label skein.volume-roaming=true) if any node's files will do",
          name, VolumeLocator.SLOT_MAX);
    }
  }

  private static long countUnpinned(ClusterState state, Service service) {
    var spec = service.getSpec();
    var excess = VolumeSharing.maxSlots(spec) - VolumeLocator.SLOT_MAX;
    if (excess <= 0 || Mode.of(spec).isPerNode()) {
      return 0;
    }
    var task = spec.getTaskTemplate();
    // Only claims tell of the volumes that an image declares.
    var hasData =
        ClaimSizes.estimate(service, task, mount -> Shares.isShare(state, spec, mount)) > 0
            || !VolumeLocator.of(state, service, task).isEmpty();
    return hasData ? excess : 0;
  }
}
