package dev.skein.manager.volume.state;

import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Predicate;

/// Finds the slots that have data on a node, whether or not that pins their replicas. Pure.
public final class ClaimedSlots {
  private ClaimedSlots() {}

  /// Returns the id of the node that has each slot's data, by slot. Abandoned data doesn't count.
  ///
  /// @param counts which volumes and paths count
  public static Map<Integer, String> nodes(
      ClusterState state, Service service, Predicate<String> counts) {
    var name = service.getSpec().getName();
    var nodes = new HashMap<Integer, String>();
    for (var node : VolumeClaimHolders.of(state, name)) {
      for (var claim : node.getVolumeClaimsList()) {
        if (claim.getService().equals(name) && counts.test(claim.getVolume())) {
          claim.getSlotsList().stream()
              .filter(slot -> !AbandonedVolumes.isReleased(service, slot, node))
              .forEach(slot -> nodes.putIfAbsent(slot, node.getId()));
        }
      }
    }
    return nodes;
  }
}
