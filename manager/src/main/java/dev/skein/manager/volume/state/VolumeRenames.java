package dev.skein.manager.volume.state;

import dev.skein.common.time.Times;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VolumeRename;
import dev.skein.proto.v1.VolumeSnapshot;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Queries on the renames of volumes that the cluster remembers. Pure.
public final class VolumeRenames {
  private VolumeRenames() {}

  public static List<VolumeRename> all(ClusterState state) {
    return state.clusterOrEmpty().getVolumeRenamesList();
  }

  /// Returns the new name of a volume that a service mounted, or null if it was not renamed, or a
  /// volume has the old name again.
  public static @Nullable String newName(ClusterState state, Service service, String volume) {
    var origin =
        service.hasOneOff() ? state.serviceByName(service.getOneOff().getService()) : service;
    return all(state).stream()
        .filter(rename -> rename.getDone() && rename.getFrom().equals(volume))
        .filter(rename -> origin != null && rename.getServiceIdsList().contains(origin.getId()))
        .filter(_ ->
            state.nodes().values().stream().noneMatch(it -> DeletedVolumes.isListed(it, volume)))
        .map(VolumeRename::getTo)
        .findFirst()
        .orElse(null);
  }

  /// Returns the names that a volume had before it was renamed.
  public static Stream<String> formerNames(ClusterState state, String volume) {
    return all(state).stream()
        .filter(rename -> rename.getDone() && rename.getTo().equals(volume))
        .map(VolumeRename::getFrom);
  }

  /// Returns snapshots under the present names of their volumes, the newest first. Within one
  /// backup, a renamed volume precedes the one that had its name then.
  public static List<VolumeSnapshot> withPresentNames(
      ClusterState state, List<VolumeSnapshot> snapshots) {
    var all = new ArrayList<VolumeSnapshot>();
    for (var snapshot : snapshots) {
      snapshot.getClaimsList().stream()
          .flatMap(claim -> Stream.ofNullable(state.serviceByName(claim.getService())))
          .flatMap(service -> Stream.ofNullable(newName(state, service, snapshot.getVolume())))
          .findFirst()
          .ifPresent(name -> all.add(snapshot.toBuilder().setVolume(name).build()));
    }
    all.addAll(snapshots);
    all.sort(Comparator.comparing(VolumeSnapshot::getTime, Times::compare).reversed());
    return all;
  }

  /// Returns why a task must not start, because it would get an empty volume, or null if it may.
  public static @Nullable String obstacle(ClusterState state, Task task, String nodeId) {
    var service = all(state).isEmpty() ? null : state.service(task.getServiceId());
    if (service == null) {
      return null;
    }
    var volumes = VolumeGroup.volumesOf(state, task, nodeId);
    for (var rename : all(state)) {
      if (!rename.getDone()
          && (volumes.contains(rename.getFrom()) || volumes.contains(rename.getTo()))) {
        return "waiting for \"skein volume rename %s %s\": repeat that command if it has failed"
            .formatted(rename.getFrom(), rename.getTo());
      }
    }
    for (var volume : volumes) {
      var renamed = newName(state, service, volume);
      // A service that mounts both names is meant to get a new volume.
      if (renamed != null && !volumes.contains(renamed)) {
        return "volume %1$s was renamed to %2$s: mount that, or run \"skein volume rename %2$s %1$s\""
            .formatted(volume, renamed);
      }
    }
    return null;
  }
}
