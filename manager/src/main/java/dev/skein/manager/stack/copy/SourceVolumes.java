package dev.skein.manager.stack.copy;

import com.google.protobuf.Timestamp;
import dev.skein.common.text.UserText;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.proto.v1.VolumeSnapshot;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;

/// Lists the volumes of a copy's source, and chooses their backups.
public final class SourceVolumes {
  private static final int TIMES_SHOWN = 5;

  private SourceVolumes() {}

  /// Returns the volumes that the source's replicas use now, other than those with driver options.
  public static List<SourceVolume> live(ClusterState state, String stack) {
    var found = new ArrayList<SourceVolume>();
    for (var node : VolumeClaimHolders.of(state)) {
      var byName = new TreeMap<String, List<VolumeClaim>>();
      for (var group : VolumeGroup.allOn(state, node.getId())) {
        for (var claim : group.claims()) {
          var service = state.serviceByName(claim.getService());
          if (service == null
              || !Stacks.owner(service.getSpec()).equals(stack)
              || !VolumeLocator.mounts(service, claim.getVolume())
              || hasDriverOptions(service.getSpec(), claim.getVolume())) {
            continue;
          }
          for (var slot : claim.getSlotsList()) {
            if (VolumeLocator.mayRun(state, service, slot)) {
              byName
                  .computeIfAbsent(
                      VolumeGroup.name(state, node.getId(), claim, slot), _ -> new ArrayList<>())
                  .add(claim.toBuilder().clearSlots().addSlots(slot).build());
            }
          }
        }
      }
      byName.forEach(
          (name, claims) -> found.add(new SourceVolume(name, node.getId(), claims, List.of())));
    }
    return found;
  }

  static boolean hasDriverOptions(ServiceSpec spec, String source) {
    return spec.getTaskTemplate().getContainerSpec().getMountsList().stream()
        .filter(mount -> mount.getSource().equals(source))
        .anyMatch(mount -> mount.getVolumeOptions().getDriverConfig().getOptionsCount() > 0);
  }

  /// Returns the snapshots of the source's replicas. Those of another cluster count only if this
  /// cluster has made none.
  public static List<VolumeSnapshot> ofSource(
      ClusterState state, StackKeys keys, List<VolumeSnapshot> all) {
    var found =
        all.stream()
            .filter(each -> each.getStack().isEmpty() || each.getStack().equals(keys.source()))
            .filter(each ->
                each.getClaimsList().stream()
                    .anyMatch(claim -> keys.isSourceService(state, claim.getService())))
            .toList();
    var cluster = state.clusterOrEmpty().getId();
    var own = found.stream().filter(each -> each.getSwarm().startsWith(cluster)).toList();
    return own.isEmpty() ? found : own;
  }

  /// Returns a volume for each series of snapshots, and one without snapshots for each live volume
  /// that has no backup.
  ///
  /// @param snapshots the source's, the newest first
  public static List<SourceVolume> backedUp(
      ClusterState state, String stack, List<VolumeSnapshot> snapshots) throws Rejection {
    var cluster = state.clusterOrEmpty().getId();
    var others =
        snapshots.stream().map(VolumeSnapshot::getSwarm).filter(id -> !id.startsWith(cluster));
    if (others.distinct().count() > 1) {
      throw Rejection.precondition(
          "several other clusters have backups of a stack %s: choose among them with \"skein volume"
              + " restore --snapshot\"",
          stack);
    }
    var found = new ArrayList<SourceVolume>();
    for (var snapshot : snapshots) {
      var added =
          new SourceVolume(snapshot.getVolume(), "", snapshot.getClaimsList(), new ArrayList<>());
      var series = found.stream().filter(each -> isSame(each, added)).findFirst();
      if (series.isEmpty()) {
        found.add(added);
      }
      series.orElse(added).snapshots().add(snapshot);
    }
    for (var volume : live(state, stack)) {
      if (found.stream().noneMatch(each -> isSame(each, volume))) {
        found.add(new SourceVolume(volume.name(), "", volume.claims(), List.of()));
      }
    }
    return found;
  }

  private static boolean isSame(SourceVolume one, SourceVolume other) {
    return one.name().equals(other.name()) && one.sharesReplicaWith(other);
  }

  /// Returns the last snapshot at or before the time. If the volumes of its replica were backed up
  /// together, it is that of the last backup which has them all.
  ///
  /// @param copied all volumes of the copy
  static VolumeSnapshot choose(SourceVolume volume, List<SourceVolume> copied, Timestamp time)
      throws Rejection {
    var latest = volume.latest(time);
    if (latest == null) {
      throw Rejection.notFound(
          "volume %s has no backup at or before %s: %s",
          volume.name(), format(time), times(volume));
    }
    var companions = copied.stream().filter(volume::sharesReplicaWith).toList();
    return volume.snapshots().stream()
        .dropWhile(each -> !each.equals(latest))
        .filter(each -> companions.stream().allMatch(other -> hasBackupAt(other, each.getTime())))
        .findFirst()
        .orElse(latest);
  }

  private static boolean hasBackupAt(SourceVolume volume, Timestamp time) {
    return volume.snapshots().stream().anyMatch(each -> each.getTime().equals(time));
  }

  private static String times(SourceVolume volume) {
    var times = volume.snapshots().reversed().stream().map(it -> format(it.getTime())).toList();
    return times.isEmpty()
        ? "it has none at all. Copy the live volumes, by leaving out the time"
        : "its backups are from " + UserText.some(times, TIMES_SHOWN);
  }

  /// Formats a time in whole seconds.
  public static String format(Timestamp time) {
    return Instant.ofEpochSecond(time.getSeconds()).toString();
  }
}
