package dev.skein.manager.service.replica;

import dev.skein.manager.network.FixedAddresses;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.SharedNamespaces;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;

/// Tells the replicas that any node can run from those that own something. Pure.
public final class Replicas {
  private Replicas() {}

  /// Whether two tasks of one slot may run on different nodes for a moment, and either may go on.
  /// That excludes jobs, machines, volumes, fixed addresses and shared namespaces.
  public static boolean areInterchangeable(ClusterState state, Service service) {
    var spec = service.getSpec();
    return ServiceStates.getsTasks(service)
        && Defaults.isReplicated(spec)
        && !ServiceStates.isMachine(service)
        && VolumeLocator.volumesOf(spec.getTaskTemplate()).isEmpty()
        && !VolumeLocator.binds(state, service)
        && !FixedAddresses.areIn(spec.getTaskTemplate())
        && SharedNamespaces.owners(spec).isEmpty();
  }
}
