package dev.skein.manager.volume.state;

import dev.skein.model.volume.BackupSettings;
import dev.skein.model.volume.Mounts;
import dev.skein.model.volume.NodePaths;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.state.ClusterState;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/// A mount through which a service writes data outside its node's volumes. A backup covers it only
/// if the service's setting includes its target. Pure.
///
/// @param source the name of its snapshots, with placeholders
/// @param path of a bind; empty for a volume with driver options
public record OutsideMount(String target, String source, String path) {
  private static final int TARGET_CHARS_MAX = 150;

  /// Returns the service's writable binds and named volumes with driver options, except for those
  /// in memory and the system's own paths.
  public static List<OutsideMount> of(ServiceSpec spec) {
    var found = new ArrayList<OutsideMount>();
    for (var mount : spec.getTaskTemplate().getContainerSpec().getMountsList()) {
      var options = mount.getVolumeOptions().getDriverConfig().getOptionsMap();
      if (mount.getReadOnly()) {
        continue;
      }
      var target = normalized(mount.getTarget());
      if (Mounts.type(mount) == MountType.MOUNT_TYPE_BIND
          && NodePaths.mayHoldData(mount.getSource())) {
        found.add(new OutsideMount(target, name(spec, target), normalized(mount.getSource())));
      } else if (!options.isEmpty()
          && !mount.getSource().isEmpty()
          && !options.getOrDefault("type", "").equals("tmpfs")) {
        found.add(new OutsideMount(target, mount.getSource(), ""));
      }
    }
    return found;
  }

  /// Returns those that the service's backups cover.
  public static List<OutsideMount> included(ServiceSpec spec) {
    return spec.getVolumeBackup().getIncludeCount() == 0
        ? List.of()
        : of(spec).stream().filter(mount -> isIncluded(spec, mount.target)).toList();
  }

  public static boolean isIncluded(ServiceSpec spec, String target) {
    return spec.getVolumeBackup().getIncludeList().stream()
        .anyMatch(each -> normalized(each).equals(normalized(target)));
  }

  /// Whether the user has declared that backups and checkpoints may omit the target.
  public static boolean isExcluded(ServiceSpec spec, String target) {
    return Stream.concat(
            spec.getVolumeBackup().getExcludeList().stream(),
            BackupSettings.excludedByLabel(spec).stream())
        .anyMatch(each -> normalized(each).equals(normalized(target)));
  }

  /// Whether a claim of a backup is about a mount that the service's backups cover.
  public static boolean isIncluded(ClusterState state, VolumeClaim claim) {
    var service = state.serviceByName(claim.getService());
    return service != null
        && included(service.getSpec()).stream().anyMatch(it -> it.source.equals(claim.getVolume()));
  }

  public static String normalized(String path) {
    return NodePaths.isPath(path) ? Path.of(path).normalize().toString() : path;
  }

  /// For example `db.1-var-lib-data`.
  private static String name(ServiceSpec spec, String target) {
    var end = target.substring(Math.max(0, target.length() - TARGET_CHARS_MAX));
    return spec.getName() + ".{{.Task.Slot}}" + end.replaceAll("[^a-zA-Z0-9_.]", "-");
  }

  /// For example `the path /srv/pg`.
  public String describe() {
    return "the " + NodePaths.describe(path.isEmpty() ? source : path);
  }
}
