package dev.skein.manager.review;

import dev.skein.manager.volume.state.AbandonedVolumes;
import dev.skein.manager.volume.state.Shares;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.model.node.NodeStates;
import dev.skein.model.volume.DataMount;
import dev.skein.model.volume.NodePaths;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Finds the named volumes, host paths and shares with data that an update takes from their
/// replicas, as a forgotten override file does. Each loss has the mount's target as its subject.
/// Pure.
final class DroppedMounts {
  private DroppedMounts() {}

  static List<Loss> of(ClusterState state, Service was, Service is) {
    var losses = new ArrayList<Loss>();
    var kept = DataMount.of(is.getSpec().getTaskTemplate());
    for (var mount : DataMount.written(was.getSpec().getTaskTemplate())) {
      if (is.getSpec().getVolumeRoaming()
          || VolumeLocator.mounts(is, mount.source())
          || kept.stream().anyMatch(other -> NodePaths.overlap(other.files(), mount.files()))) {
        continue;
      }
      var place = findData(state, was, mount);
      if (place != null) {
        losses.add(
            Losses.of(
                LossType.LOSS_TYPE_DATA,
                mount.spec().getTarget(),
                "%s no longer mounts the %s, where its data stays",
                is.getSpec().getName(),
                place));
      }
    }
    return losses;
  }

  /// Describes a place where the mount may have data, or returns null if there is none.
  private static @Nullable String findData(ClusterState state, Service service, DataMount mount) {
    if (Shares.isShare(service, mount)) {
      // Nobody reports on the files of a share.
      return state.taskCountOfService(service.getId()) > 0 ? "shared " + mount.describe() : null;
    }
    var name = service.getSpec().getName();
    for (var node : VolumeClaimHolders.of(state, name)) {
      for (var claim : node.getVolumeClaimsList()) {
        if (claim.getService().equals(name) && claim.getVolume().equals(mount.source())) {
          var home = new VolumeLocator.Home(node, claim);
          for (var slot : claim.getSlotsList()) {
            if (!AbandonedVolumes.isReleased(service, slot, node)
                && !isEmpty(node, home.volume(state, slot))) {
              return home.describe(state, slot);
            }
          }
        }
      }
    }
    return null;
  }

  /// The list of a node that is down may be outdated.
  private static boolean isEmpty(Node node, String volume) {
    return NodeStates.isReady(node)
        && node.getDescription().getVolumes().getWithoutDataList().contains(volume);
  }
}
