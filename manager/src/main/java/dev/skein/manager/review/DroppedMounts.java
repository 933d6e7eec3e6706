package dev.skein.manager.review;

import dev.skein.manager.plan.schedule.NodeRequirements;
import dev.skein.manager.volume.state.AbandonedVolumes;
import dev.skein.manager.volume.state.DeletedVolumes;
import dev.skein.manager.volume.state.Shares;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.manager.volume.state.VolumeLocator.Home;
import dev.skein.model.node.NodeStates;
import dev.skein.model.service.Mode;
import dev.skein.model.volume.DataMount;
import dev.skein.model.volume.NodePaths;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.VolumeClaim;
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
      // Roaming declares local data to be disposable.
      if ((is.getSpec().getVolumeRoaming() && !Shares.isShare(was, mount))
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
      return "shared " + mount.describe();
    }
    var homes =
        Mode.of(service.getSpec()).isPerNode()
            ? findHomesOfGlobalService(state, service, mount)
            : findClaimedHomes(state, service, mount);
    for (var home : homes) {
      for (var slot : home.claim().getSlotsList()) {
        if (!AbandonedVolumes.isReleased(service, slot, home.node())
            && !isEmpty(home.node(), home.volume(state, slot))) {
          return home.describe(state, slot);
        }
      }
    }
    return null;
  }

  private static List<Home> findClaimedHomes(ClusterState state, Service service, DataMount mount) {
    var name = service.getSpec().getName();
    return VolumeClaimHolders.of(state, name).stream()
        .flatMap(node ->
            node.getVolumeClaimsList().stream()
                .filter(it -> it.getService().equals(name) && it.getVolume().equals(mount.source()))
                .map(claim -> new Home(node, claim)))
        .toList();
  }

  /// A global service has no claims. It may have data on every node that its constraints allow.
  private static List<Home> findHomesOfGlobalService(
      ClusterState state, Service service, DataMount mount) {
    var claim =
        VolumeClaim.newBuilder()
            .setService(service.getSpec().getName())
            .setVolume(mount.source())
            .addSlots(0)
            .build();
    return state.nodes().values().stream()
        .filter(NodeRequirements.of(service)::constraintsHold)
        .map(node -> new Home(node, claim))
        .filter(home ->
            NodePaths.isPath(mount.source())
                || !DeletedVolumes.isAbsent(home.node(), home.volume(state, 0)))
        .toList();
  }

  /// The list of a node that is down may be outdated.
  private static boolean isEmpty(Node node, String volume) {
    return NodeStates.isReady(node)
        && node.getDescription().getVolumes().getWithoutDataList().contains(volume);
  }
}
