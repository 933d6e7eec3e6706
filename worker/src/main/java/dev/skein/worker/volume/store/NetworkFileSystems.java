package dev.skein.worker.volume.store;

import dev.skein.model.volume.DataMount;
import dev.skein.model.volume.Mounts;
import dev.skein.model.volume.NetworkMounts;
import dev.skein.model.volume.NodePaths;
import dev.skein.proto.v1.AssignedTask;
import dev.skein.proto.v1.NodeShares;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Finds the node's network file systems in its mount table. It never touches them, because that
/// hangs while their server is down.
public final class NetworkFileSystems {
  private static final Logger LOG = LoggerFactory.getLogger(NetworkFileSystems.class);
  private static final Path MOUNTS = Path.of("/proc/self/mounts");
  private static final Path FSTAB = Path.of("/etc/fstab");
  private static final Pattern BLANKS = Pattern.compile("[ \\t]+");
  private static final Pattern ESCAPE = Pattern.compile("\\\\[0-3][0-7]{2}");
  private static final Pattern TYPE =
      Pattern.compile(
          "nfs4?|cifs|smb3|ceph|glusterfs|lustre|beegfs|gpfs|gfs2|ocfs2|moosefs|juicefs"
              + "|fuse\\.(glusterfs|ceph|ceph-fuse|sshfs|juicefs|mfs|moosefs|lizardfs|seaweedfs|s3fs|gcsfuse|rclone)");

  private NetworkFileSystems() {}

  /// Returns the node's report, with the volumes that are defined on such a file system.
  public static NodeShares of(VolumeStore store) throws IOException {
    return withVolumes(mounted(), store);
  }

  static NodeShares withVolumes(NodeShares mounted, VolumeStore store) throws IOException {
    var shares = mounted.toBuilder();
    for (var name : store.names()) {
      try {
        if (isShare(store.get(name).getOptionsMap(), mounted)) {
          shares.addVolumes(name);
        }
      } catch (IOException e) {
        LOG.debug("volume {} can't be read, so it is no share", name, e);
      }
    }
    return shares.build();
  }

  private static boolean isShare(Map<String, String> options, NodeShares mounted) {
    return Mounts.isBound(options)
        ? NetworkMounts.containsPath(mounted, options.getOrDefault("device", ""))
        : TYPE.matcher(options.getOrDefault("type", "")).matches();
  }

  /// Throws if a path that the task needs as a share is only the empty mount point. The managers
  /// may have placed the task by an outdated report.
  public static void requireMounted(AssignedTask task) throws IOException {
    for (var mount : DataMount.of(task.getSpec())) {
      if (task.getShareTargetsList().contains(mount.spec().getTarget())
          && !NetworkMounts.hostPath(mount).isEmpty()
          && !NetworkMounts.contains(mounted(), mount)) {
        throw new IOException(
            "the network share of the %s is not mounted on this node".formatted(mount.describe()));
      }
    }
  }

  private static NodeShares mounted() throws IOException {
    return parse(read(MOUNTS), Files.isReadable(FSTAB) ? read(FSTAB) : "");
  }

  private static String read(Path table) throws IOException {
    return new String(Files.readAllBytes(table), StandardCharsets.UTF_8);
  }

  /// An automount point gets its file system only on first use, so `fstab` tells its type.
  static NodeShares parse(String mounts, String fstab) {
    var planned = types(fstab);
    var shares = NodeShares.newBuilder();
    // Sorted, so that a share comes before the mounts below it.
    types(mounts)
        .forEach((point, mounted) -> {
          var type = mounted.equals("autofs") ? planned.getOrDefault(point, "") : mounted;
          if (TYPE.matcher(type).matches() && NodePaths.mayHoldData(point)) {
            shares.addPaths(point);
          } else if (NetworkMounts.containsPath(shares.build(), point)) {
            shares.addLocalPaths(point);
          }
        });
    return shares.build();
  }

  /// Returns the type at each mount point. A later mount hides an earlier one.
  private static SortedMap<String, String> types(String table) {
    var types = new TreeMap<String, String>();
    table
        .lines()
        .map(line -> BLANKS.split(line.strip(), -1))
        .filter(fields -> fields.length > 2 && !fields[0].startsWith("#"))
        .forEach(fields -> types.put(mountPoint(fields[1]), fields[2]));
    return types;
  }

  private static String mountPoint(String field) {
    var point = ESCAPE.matcher(field).replaceAll(it -> "\\" + it.group().translateEscapes());
    return point.length() > 1 && point.endsWith("/")
        ? point.substring(0, point.length() - 1)
        : point;
  }
}
