package dev.skein.manager.volume.state;

import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/// The anonymous volumes that the nodes list for a service's replicas. The managers don't know
/// which volumes an image declares, so they learn of them only this way. Made for one state.
final class AnonymousData {
  /// One volume on one node.
  record Listed(Node node, String name, boolean hasData) {}

  private final Map<Integer, List<Listed>> bySlot = new HashMap<>();
  private boolean hasData;

  AnonymousData(ClusterState state, Service service) {
    for (var node : state.nodesWithAnonymousVolumesOf(service.getSpec().getName())) {
      // The heir of a node lists the same disk.
      if (VolumeClaimHolders.heir(state, node) == null) {
        var volumes = node.getDescription().getVolumes();
        volumes.getWithDataList().forEach(name -> add(service, new Listed(node, name, true)));
        volumes.getWithoutDataList().forEach(name -> add(service, new Listed(node, name, false)));
      }
    }
  }

  private void add(Service service, Listed volume) {
    var name = service.getSpec().getName();
    var owner = volume.name.startsWith(name) ? AnonymousVolumes.parse(volume.name) : null;
    if (owner != null
        && owner.service().equals(name)
        && VolumeLocator.mounts(service, volume.name)) {
      bySlot.computeIfAbsent(owner.slot(), _ -> new ArrayList<>()).add(volume);
      hasData |= volume.hasData;
    }
  }

  boolean isEmpty() {
    return bySlot.isEmpty();
  }

  /// Whether any replica has written to one of the volumes.
  boolean hasData() {
    return hasData;
  }

  List<Listed> of(int slot) {
    return bySlot.getOrDefault(slot, List.of());
  }
}
