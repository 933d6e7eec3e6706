package dev.skein.manager.volume.state;

import dev.skein.model.volume.DataMount;
import dev.skein.model.volume.NetworkMounts;
import dev.skein.model.volume.NodePaths;
import dev.skein.proto.v1.Cluster;
import dev.skein.state.ClusterState;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// The cluster's record of the host paths that services have used as network shares. It outlives
/// those services, so that a later one doesn't take an empty mount point for a local directory.
/// Pure.
public final class SharePaths {
  /// The limit for all paths. The oldest are evicted, first those that no service mounts.
  private static final int BYTES_MAX = 64 << 10;

  private SharePaths() {}

  /// Whether a service has used the mount's host path as a share.
  public static boolean contains(ClusterState state, DataMount mount) {
    var paths = state.clusterOrEmpty().getSharePathsList();
    return !paths.isEmpty() && paths.contains(normalizePath(mount));
  }

  /// Returns the cluster's object with the host paths of these shares, or null if it has them all.
  public static @Nullable Cluster addPaths(ClusterState state, List<DataMount> shares) {
    var cluster = state.cluster();
    if (cluster == null || shares.isEmpty()) {
      return null;
    }
    var paths = new LinkedHashSet<>(cluster.getSharePathsList());
    var added = shares.stream().map(SharePaths::normalizePath).filter(it -> !it.isEmpty()).toList();
    if (!paths.addAll(added)) {
      return null;
    }
    evictExcess(state, paths);
    return cluster.toBuilder().clearSharePaths().addAllSharePaths(paths).build();
  }

  private static void evictExcess(ClusterState state, Set<String> paths) {
    var excess = paths.stream().mapToInt(SharePaths::countBytes).sum() - BYTES_MAX;
    if (excess <= 0) {
      return;
    }
    var mounted =
        state.services().values().stream()
            .flatMap(service -> Shares.reportable(service.getSpec().getTaskTemplate()).stream())
            .map(SharePaths::normalizePath)
            .collect(Collectors.toSet());
    var candidates = new ArrayList<>(paths);
    candidates.sort(Comparator.comparing(mounted::contains));
    for (var i = 0; excess > 0; i++) {
      paths.remove(candidates.get(i));
      excess -= countBytes(candidates.get(i));
    }
  }

  private static int countBytes(String path) {
    return path.getBytes(StandardCharsets.UTF_8).length;
  }

  /// Returns "" for a mount that names no host path.
  private static String normalizePath(DataMount mount) {
    var path = NetworkMounts.hostPath(mount);
    return NodePaths.isPath(path) ? Path.of(path).normalize().toString() : "";
  }
}
