package dev.skein.manager.volume.backup;

import static dev.skein.manager.rpc.Rejection.invalid;
import static dev.skein.manager.rpc.Rejection.notFound;

import dev.skein.common.time.Times;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.state.BackupRepositories;
import dev.skein.manager.volume.state.VolumeBackupStates;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.proto.v1.VolumeSnapshot;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Chooses the snapshots for a restore. Volumes of other replicas, nodes or swarms may have the
/// same name, so it refuses to guess. Pure.
///
/// @param all the newest first
record SnapshotSelector(ClusterState state, List<VolumeSnapshot> all) {
  private static final int SHOWN_MAX = 5;

  /// The snapshot whose id begins with `id`.
  VolumeSnapshot named(String volume, String id) throws Rejection {
    var found = of(volume, each -> each.getId().startsWith(id));
    if (found.isEmpty()) {
      throw notFound(
          "volume %s has no snapshot %s: see \"skein volume snapshots %s\"", volume, id, volume);
    }
    return only(volume, found);
  }

  /// The latest snapshot of the volume that users mean by this name.
  ///
  /// @param isInUse whether a snapshot's replicas exist
  VolumeSnapshot latest(String volume, Predicate<VolumeSnapshot> isInUse) throws Rejection {
    var latest = new ArrayList<VolumeSnapshot>();
    for (var each : nearest(of(volume, _ -> true))) {
      if (latest.stream().noneMatch(newer -> isSameSeries(newer, each))) {
        latest.add(each);
      }
    }
    if (latest.isEmpty()) {
      throw notFound("volume %s has no snapshot: see \"skein volume snapshots\"", volume);
    }
    var used = latest.stream().filter(isInUse).toList();
    return only(volume, used.isEmpty() ? latest : used);
  }

  /// A snapshot for each volume of a group, all from one backup if possible.
  ///
  /// @param given the user's choice for one of them; null for the latest
  List<VolumeSnapshot> ofGroup(VolumeGroup group, @Nullable VolumeSnapshot given) throws Rejection {
    var series = new ArrayList<List<VolumeSnapshot>>();
    // A backup may be older than the first data in an anonymous volume.
    var optional = new ArrayList<VolumeSnapshot>();
    var hasNamed = !group.volumes().stream().allMatch(AnonymousVolumes::isName);
    for (var volume : group.volumes()) {
      var replicas = VolumeGroup.replicas(VolumeBackupStates.claimsOf(state, group, volume));
      var found =
          nearest(
              of(
                  volume,
                  each ->
                      !Collections.disjoint(each.getReplicasList(), replicas)
                          && (given == null ? isOfCluster(each) : isSameOrigin(each, given))));
      var isGiven = given != null && volume.equals(given.getVolume());
      if (!isGiven && hasNamed && AnonymousVolumes.isName(volume)) {
        optional.addAll(found);
        continue;
      }
      series.add(isGiven ? List.of(given) : found);
      if (series.getLast().isEmpty()) {
        throw notFound("volume %s has no backup from this swarm", volume);
      }
    }
    for (var first : series.getFirst()) {
      var set =
          series.stream()
              .flatMap(each -> each.stream().filter(it -> isSameBackup(it, first)).limit(1))
              .toList();
      if (set.size() == series.size()) {
        return Stream.concat(set.stream(), optional.stream().filter(it -> isSameBackup(it, first)))
            .toList();
      }
    }
    throw notFound(
        "no backup has all of the volumes %s: restore each with --as, and mount the copies",
        String.join(", ", group.volumes()));
  }

  /// Warns of a snapshot that the user may have meant instead.
  List<String> warnings(VolumeSnapshot chosen) {
    return of(
            chosen.getVolume(),
            each ->
                !each.getSwarm().equals(chosen.getSwarm())
                    && (!isOfCluster(each) || Times.compare(each.getTime(), chosen.getTime()) > 0))
        .stream()
        .limit(1)
        .map(other ->
            "another swarm has a snapshot of %s too, which --snapshot would restore: %s"
                .formatted(other.getVolume(), describe(other)))
        .toList();
  }

  private List<VolumeSnapshot> of(String volume, Predicate<VolumeSnapshot> counts) {
    return all.stream().filter(each -> each.getVolume().equals(volume)).filter(counts).toList();
  }

  /// Returns this swarm's snapshots, or else those of the swarm that it was restored from, or else
  /// all.
  private List<VolumeSnapshot> nearest(List<VolumeSnapshot> found) {
    for (var swarm :
        List.of(BackupRepositories.swarm(state), BackupRepositories.formerSwarm(state))) {
      var own = found.stream().filter(each -> each.getSwarm().equals(swarm)).toList();
      if (!own.isEmpty()) {
        return own;
      }
    }
    return found;
  }

  /// Whether this swarm has made the snapshot, before or after any restore.
  private boolean isOfCluster(VolumeSnapshot snapshot) {
    return snapshot.getSwarm().startsWith(Objects.requireNonNull(state.cluster()).getId());
  }

  private static boolean isSameSeries(VolumeSnapshot one, VolumeSnapshot other) {
    return one.getSwarm().equals(other.getSwarm())
        && (one.getReplicasCount() + other.getReplicasCount() == 0
            ? one.getNode().equals(other.getNode())
            : !Collections.disjoint(one.getReplicasList(), other.getReplicasList()));
  }

  private static boolean isSameOrigin(VolumeSnapshot one, VolumeSnapshot other) {
    return one.getSwarm().equals(other.getSwarm())
        && one.getRepository().equals(other.getRepository());
  }

  private static boolean isSameBackup(VolumeSnapshot one, VolumeSnapshot other) {
    return isSameOrigin(one, other) && one.getTime().equals(other.getTime());
  }

  private static VolumeSnapshot only(String volume, List<VolumeSnapshot> found) throws Rejection {
    if (found.stream().map(VolumeSnapshot::getId).distinct().count() > 1) {
      throw invalid(
          "several snapshots of volumes named %s fit: choose one with --snapshot, such as %s",
          volume,
          found.stream()
              .limit(SHOWN_MAX)
              .map(SnapshotSelector::describe)
              .collect(Collectors.joining("; ")));
    }
    return found.getFirst();
  }

  private static String describe(VolumeSnapshot snapshot) {
    return "%.8s (%s on %s in swarm %s, %s)"
        .formatted(
            snapshot.getId(),
            snapshot.getReplicasCount() == 0 ? "no replica" : snapshot.getReplicas(0),
            snapshot.getNode(),
            snapshot.getSwarm(),
            Instant.ofEpochSecond(snapshot.getTime().getSeconds()));
  }
}
