package dev.skein.manager.review;

import dev.skein.manager.node.NodeNames;
import dev.skein.manager.volume.admission.VolumeWarnings;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.model.vm.Vms;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Finds the anonymous volumes with data that a change takes from their replicas. Pure.
final class AnonymousLosses {
  private AnonymousLosses() {}

  /// @param was null for a new service, which inherits the volumes of its name
  static List<Loss> of(ClusterState state, @Nullable Service was, Service is) {
    var name = is.getSpec().getName();
    var setsAside =
        AnonymousVolumes.areSetAside(is.getSpec())
            && (was == null || !AnonymousVolumes.areSetAside(was.getSpec()));
    var named = VolumeLocator.volumesOf(is.getSpec().getTaskTemplate());
    var nodes = VolumeClaimHolders.of(state, name);
    nodes.addAll(state.nodesWithAnonymousVolumesOf(name));
    var texts = new ArrayList<String>();
    for (var node : nodes.stream().distinct().toList()) {
      for (var volume : findWritten(state, node, name)) {
        if ((setsAside || (was != null && VolumeLocator.mounts(was, volume)))
            && !VolumeLocator.mounts(is, volume)
            && !named.contains(volume)
            && !named.contains(AnonymousVolumes.source(name, volume))
            && !isReplacedByNamedDisk(is, volume)) {
          texts.add(describe(is, volume, node));
        }
      }
    }
    return VolumeWarnings.limited(texts, "%d more replicas lose their anonymous volumes").stream()
        .map(text -> Losses.of(LossType.LOSS_TYPE_DATA, name, "%s", text))
        .toList();
  }

  /// The claims count too, because the list of a node that is down may be outdated.
  private static Set<String> findWritten(ClusterState state, Node node, String service) {
    var volumes = new TreeSet<>(node.getDescription().getVolumes().getWithDataList());
    for (var claim : node.getVolumeClaimsList()) {
      if (claim.getService().equals(service)) {
        claim
            .getSlotsList()
            .forEach(it -> volumes.add(VolumeGroup.name(state, node.getId(), claim, it)));
      }
    }
    volumes.removeIf(volume -> !AnonymousVolumes.isOf(volume, service));
    return volumes;
  }

  /// The named volume takes the disk over, or the user has asked for a new one with a new image.
  private static boolean isReplacedByNamedDisk(Service is, String volume) {
    return AnonymousVolumes.isDisk(volume)
        && !Vms.keptVolume(is.getSpec().getTaskTemplate().getContainerSpec()).isEmpty();
  }

  private static String describe(Service is, String volume, Node node) {
    var name = is.getSpec().getName();
    return AnonymousVolumes.areSetAside(is.getSpec())
        ? "%s discards the data in the volume %s when its task ends; node %s then keeps a copy for %d days"
            .formatted(name, volume, NodeNames.of(node), Vms.DISCARDED_DAYS)
        : "%s no longer mounts the volume %s on node %s, where its data stays"
            .formatted(name, volume, NodeNames.of(node));
  }
}
