package dev.skein.model.volume;

import dev.skein.proto.v1.NodeShares;
import java.nio.file.Path;
import java.util.List;

/// Reads a node's report of its network file systems. Pure.
public final class NetworkMounts {
  private NetworkMounts() {}

  /// Whether the mount's files are on one of the node's network file systems.
  public static boolean contains(NodeShares shares, DataMount mount) {
    var path = hostPath(mount);
    return path.isEmpty()
        ? shares.getVolumesList().contains(mount.spec().getSource())
        : containsPath(shares, path);
  }

  /// Returns the path of the node that the mount itself names; "" for other volumes.
  public static String hostPath(DataMount mount) {
    var options = mount.spec().getVolumeOptions().getDriverConfig().getOptionsMap();
    if (Mounts.isBound(options)) {
      return options.getOrDefault("device", "");
    }
    return NodePaths.isPath(mount.spec().getSource()) ? mount.spec().getSource() : "";
  }

  /// Whether the innermost mount point around the path is that of a network file system. This
  /// compares names only, because following a link could hang on a server that is down.
  public static boolean containsPath(NodeShares shares, String path) {
    if (shares.getPathsCount() == 0 || !NodePaths.isPath(path)) {
      return false;
    }
    var normal = Path.of(path).normalize().toString();
    return longest(shares.getPathsList(), normal) > longest(shares.getLocalPathsList(), normal);
  }

  private static int longest(List<String> mountPoints, String path) {
    return mountPoints.stream()
        .filter(point -> (path + "/").startsWith(point + "/"))
        .mapToInt(String::length)
        .max()
        .orElse(0);
  }
}
