package dev.skein.manager.review;

import dev.skein.manager.plan.schedule.NodeRequirements;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.state.AbandonedVolumes;
import dev.skein.manager.volume.state.DeletedVolumes;
import dev.skein.manager.volume.state.Shares;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.manager.volume.state.VolumeLocator.Home;
import dev.skein.manager.volume.state.VolumeRenames;
import dev.skein.model.node.NodeStates;
import dev.skein.model.service.Mode;
import dev.skein.model.volume.DataMount;
import dev.skein.model.volume.Mounts;
import dev.skein.model.volume.NodePaths;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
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
      var renamed = VolumeRenames.newName(state, was, mount.source());
      if (renamed != null && VolumeLocator.mounts(is, renamed)) {
        continue;
      }
      var place = renamed != null ? "volume " + renamed : findData(state, was, mount);
      if (place != null) {
        losses.add(
            Losses.of(
                LossType.LOSS_TYPE_DATA,
                mount.spec().getTarget(),
                "%s no longer mounts the %s, where its data stays%s",
                is.getSpec().getName(),
                place,
                renamed != null ? "" : renameAdvice(state, was, is, mount)));
      }
    }
    return losses;
  }

  /// Tells how to keep the data if a new volume takes the place of the mount.
  private static String renameAdvice(ClusterState state, Service was, Service is, DataMount old) {
    var next =
        DataMount.of(is.getSpec().getTaskTemplate()).stream()
            .filter(mount -> mount.spec().getTarget().equals(old.spec().getTarget()))
            .filter(mount -> isPlainVolume(old) && isPlainVolume(mount))
            .map(DataMount::source)
            .filter(name ->
                state.nodes().values().stream().noneMatch(it -> DeletedVolumes.isListed(it, name)))
            .findFirst();
    var users =
        Stream.concat(Stream.of(was), state.services().values().stream())
            .filter(service -> Stacks.owner(service.getSpec()).equals(Stacks.owner(was.getSpec())))
            .filter(service -> VolumeLocator.mounts(service, old.source()))
            .map(service -> service.getSpec().getName())
            .distinct()
            .sorted();
    return next.map(name ->
            ". To keep the data, run \"skein service stop %1$s && skein volume rename %2$s %3$s\", and %4$s"
                .formatted(
                    users.collect(Collectors.joining(" ")),
                    old.source(),
                    name,
                    Stacks.isInProject(state, was)
                        ? "deploy again"
                        : "then repeat this change and start the service"))
        .orElse("");
  }

  private static boolean isPlainVolume(DataMount mount) {
    return Mounts.isName(mount.source())
        && mount.spec().getVolumeOptions().getDriverConfig().getOptionsCount() == 0;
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
            && VolumeRenames.newName(state, service, home.volume(state, slot)) == null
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
