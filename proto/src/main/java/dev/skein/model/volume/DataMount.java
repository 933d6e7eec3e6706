package dev.skein.model.volume;

import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.TaskSpec;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// A mount that can hold data on a disk. Sockets, devices, system paths, images and memory can't.
public record DataMount(MountSpec spec, Storage storage) {
  private static final Pattern PER_TASK = Pattern.compile("\\{\\{[^}]*\\.Task\\.(ID|Name)");
  private static final Pattern PER_NODE = Pattern.compile("\\{\\{[^}]*\\.Node");
  private static final Pattern PER_SLOT = Pattern.compile("\\{\\{[^}]*\\.Task\\.Slot");
  private static final Pattern SERVER_ADDRESS = Pattern.compile("(?:^|,)addr=([^,]*)");
  private static final Pattern PER_REPLICA = Pattern.compile("\\{\\{[^}]*\\.(Task|Node)");

  /// Where a mount's files are.
  public enum Storage {
    /// In an anonymous volume, or under a name that no other task has.
    TASK,
    /// In a named volume of the node.
    NODE_VOLUME,
    /// In a path of the node, which may or may not be a network share.
    HOST_PATH,
    /// On an NFS, CIFS or other server.
    SERVER
  }

  /// Returns the task's data mounts, including the read-only ones.
  public static List<DataMount> of(TaskSpec task) {
    var found = new ArrayList<DataMount>();
    for (var mount : task.getContainerSpec().getMountsList()) {
      var storage = storage(mount);
      if (storage != null) {
        found.add(new DataMount(mount, storage));
      }
    }
    return found;
  }

  /// Returns the writable mounts whose files outlive the task.
  public static List<DataMount> written(TaskSpec task) {
    return of(task).stream().filter(DataMount::isWrittenAndLasting).toList();
  }

  /// Whether a volume name or path has a template that expands differently for every task.
  public static boolean isPerTask(String source) {
    return PER_TASK.matcher(source).find();
  }

  private static @Nullable Storage storage(MountSpec mount) {
    return switch (Mounts.type(mount)) {
      case MOUNT_TYPE_BIND, MOUNT_TYPE_UNSPECIFIED ->
          NodePaths.mayHoldData(mount.getSource()) || mount.getSource().startsWith("{{")
              ? unlessPerTask(mount.getSource(), Storage.HOST_PATH)
              : null;
      case MOUNT_TYPE_VOLUME -> storageOfVolume(mount);
      case MOUNT_TYPE_TMPFS, MOUNT_TYPE_IMAGE, UNRECOGNIZED -> null;
    };
  }

  private static @Nullable Storage storageOfVolume(MountSpec mount) {
    var options = mount.getVolumeOptions().getDriverConfig().getOptionsMap();
    var isNamed = !mount.getSource().isEmpty() && !isPerTask(mount.getSource());
    if (options.isEmpty()) {
      return isNamed ? Storage.NODE_VOLUME : Storage.TASK;
    }
    // With driver options, the device decides which files a task sees, whatever the volume's name.
    var device = options.getOrDefault("device", "");
    if (Mounts.isBound(options) || device.startsWith("/dev/")) {
      return isNamed ? Storage.NODE_VOLUME : unlessPerTask(device, Storage.HOST_PATH);
    }
    return "tmpfs".equals(options.get("type")) ? null : unlessPerTask(device, Storage.SERVER);
  }

  private static Storage unlessPerTask(String location, Storage storage) {
    return isPerTask(location) ? Storage.TASK : storage;
  }

  /// Whether the task may write to the mount, and a later task may find these files.
  public boolean isWrittenAndLasting() {
    return !spec.getReadOnly()
        && storage != Storage.TASK
        && !isPerTask(spec.getVolumeOptions().getSubpath());
  }

  /// Whether a template gives each slot or node its own files.
  public boolean isPerReplica() {
    return PER_REPLICA.matcher(String.join("\n", location())).find();
  }

  /// Whether a template gives each slot its own files.
  public boolean isPerSlot() {
    return PER_SLOT.matcher(files()).find();
  }

  /// Identifies the files, so that [NodePaths#overlap] can compare those of two mounts. A volume
  /// with driver options has the files of its device, whatever its name is.
  public String files() {
    var volume = spec.getVolumeOptions();
    var options = volume.getDriverConfig().getOptionsMap();
    var address = SERVER_ADDRESS.matcher(options.getOrDefault("o", ""));
    var root = (address.find() ? address.group(1) : "") + options.getOrDefault("device", source());
    var files = root.endsWith("/") ? root.substring(0, root.length() - 1) : root;
    return volume.getSubpath().isEmpty() ? files : files + "/" + volume.getSubpath();
  }

  /// Whether a template gives each node its own files.
  public boolean isPerNode() {
    return PER_NODE.matcher(String.join("\n", location())).find();
  }

  /// The volume's name or the normalized path, as a volume claim names it.
  public String source() {
    var source = spec.getSource();
    if (source.isEmpty()) {
      return spec.getVolumeOptions().getDriverConfig().getOptionsOrDefault("device", "");
    }
    return NodePaths.isPath(source) ? Path.of(source).normalize().toString() : source;
  }

  /// Whether every node finds the same files. The managers ask their class `Shares`.
  ///
  /// @param roams whether `--volume-roaming` declares the service's host paths to be shares
  /// @param reported the sources that nodes have reported as shares
  public boolean isShare(boolean roams, List<String> reported) {
    var isOnServer =
        storage == Storage.SERVER
            || (storage == Storage.HOST_PATH && roams)
            || (!reported.isEmpty() && reported.contains(source()));
    return isOnServer && !isPerNode();
  }

  /// Whether both mounts name the same files.
  public boolean isSameAs(DataMount other) {
    return location().equals(other.location());
  }

  private List<String> location() {
    var volume = spec.getVolumeOptions();
    return List.of(
        spec.getSource(),
        volume.getSubpath(),
        volume.getDriverConfig().getOptionsOrDefault("device", ""));
  }

  /// For example `volume data` or `path /srv/data`.
  public String describe() {
    if (spec.getType() != MountType.MOUNT_TYPE_VOLUME) {
      return "path " + spec.getSource();
    }
    return "volume " + (spec.getSource().isEmpty() ? "at " + spec.getTarget() : spec.getSource());
  }
}
