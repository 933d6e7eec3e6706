package dev.skein.model.volume;

import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.TaskSpec;
import java.nio.file.Path;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Pattern;

/// The paths of a node in which tasks may keep data through bind mounts.
public final class NodePaths {
  /// Every node has its own of these, and a task needs those of whichever node it runs on.
  private static final Pattern SYSTEM =
      Pattern.compile(
          "/|/(etc|var|var/log|tmp|usr)|.*\\.sock(et)?"
              + "|/etc/(localtime|timezone|hosts|hostname|resolv\\.conf|passwd|group|machine-id|os-release)"
              + "|/(dev|sys|proc|run|var/run|boot|bin|sbin|lib|lib64|usr/(bin|sbin|lib|lib64|share/zoneinfo)"
              + "|etc/ssl/certs|var/lib/(docker|containerd)|var/log/journal|tmp/\\.X11-unix)(/.*)?");

  private NodePaths() {}

  /// The normalized paths that a task binds, each with whether the task may write to it.
  public static SortedMap<String, Boolean> of(TaskSpec task) {
    var paths = new TreeMap<String, Boolean>();
    for (MountSpec mount : task.getContainerSpec().getMountsList()) {
      if (Mounts.type(mount) == MountType.MOUNT_TYPE_BIND && mayHoldData(mount.getSource())) {
        var path = Path.of(mount.getSource()).normalize().toString();
        paths.merge(path, !mount.getReadOnly(), Boolean::logicalOr);
      }
    }
    return paths;
  }

  /// Whether a container may write to the normalized path, or below it.
  public static boolean writesTo(ContainerSpec container, String path) {
    return of(TaskSpec.newBuilder().setContainerSpec(container).build()).entrySet().stream()
        .anyMatch(bound -> bound.getValue() && overlap(bound.getKey(), path));
  }

  /// Whether a bind's source is such a path.
  public static boolean mayHoldData(String source) {
    return isPath(source) && !SYSTEM.matcher(Path.of(source).normalize().toString()).matches();
  }

  /// Whether a mount's source is a path, and not a volume's name.
  public static boolean isPath(String source) {
    return source.startsWith("/") && source.indexOf(0) < 0;
  }

  /// Whether the normalized paths are the same, or one lies in the other.
  public static boolean overlap(String one, String other) {
    return (one + "/").startsWith(other + "/") || (other + "/").startsWith(one + "/");
  }

  /// For example `volume data` or `path /srv/data`.
  public static String describe(String source) {
    return (isPath(source) ? "path " : "volume ") + source;
  }
}
