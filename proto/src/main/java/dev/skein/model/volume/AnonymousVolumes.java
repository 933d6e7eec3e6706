package dev.skein.model.volume;

import dev.skein.common.crypto.Sha256;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.ServiceSpec;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Names the anonymous volumes that a replica hands on from task to task. The name follows from the
/// service, the slot and the target, for example `shop_db.1.anonymous-6f1c2a9e03b7`.
public final class AnonymousVolumes {
  /// The service label that stands for `volume_discard`, for clients that lack that field.
  public static final String DISCARD_LABEL = "skein.volume-discard";

  private static final String SLOT = "{{.Task.Slot}}";
  private static final String INFIX = ".anonymous-";
  private static final int HASH_DIGITS = 12;
  private static final Pattern NAME =
      Pattern.compile(".+" + Pattern.quote(INFIX) + "[0-9a-f]{" + HASH_DIGITS + "}");

  private static final Pattern NAME_PARTS =
      Pattern.compile(
          "(.+)\\.([0-9]{1,9})" + Pattern.quote(INFIX) + "[0-9a-f]{" + HASH_DIGITS + "}");

  private static final String DISK_SUFFIX = name("", "/");

  private AnonymousVolumes() {}

  /// The replica that an anonymous volume belongs to.
  public record Owner(String service, int slot) {}

  /// Returns the replica in a volume's name, or null if this is no name of an anonymous volume.
  public static @Nullable Owner parse(String name) {
    var parts = name.contains(INFIX) ? NAME_PARTS.matcher(name) : null;
    return parts != null && parts.matches()
        ? new Owner(parts.group(1), Integer.parseInt(parts.group(2)))
        : null;
  }

  /// Whether the mount has an anonymous volume whose files are on the node.
  public static boolean isAnonymous(MountSpec mount) {
    return mount.getType() == MountType.MOUNT_TYPE_VOLUME
        && mount.getSource().isEmpty()
        && mount.getVolumeOptions().getDriverConfig().getOptionsCount() == 0;
  }

  /// Whether the service declares that anonymous volumes and disks end with each task.
  public static boolean areDiscarded(ServiceSpec spec) {
    return spec.getVolumeDiscard() || "true".equals(spec.getLabelsMap().get(DISCARD_LABEL));
  }

  /// Whether nodes also set aside the volumes that the service's replicas have from before. They
  /// don't if the spec mounts one by its name, or names a disk, which may take one over.
  public static boolean areSetAside(ServiceSpec spec) {
    return areDiscarded(spec)
        && spec.getTaskTemplate().getContainerSpec().getMountsList().stream()
            .noneMatch(mount -> isName(mount.getSource()) || mount.getTarget().equals("/"));
  }

  /// Returns the claim source of the disks of a VM or system container that names no volume.
  public static String diskSource(String service) {
    return service + "." + SLOT + DISK_SUFFIX;
  }

  /// Whether this is the name or source of such a disk.
  public static boolean isDisk(String name) {
    return name.endsWith(DISK_SUFFIX);
  }

  /// The name of the volume that a replica, such as `shop_db.1`, has for a target.
  public static String name(String replica, String target) {
    var path = Path.of("/", target).normalize().toString().getBytes(StandardCharsets.UTF_8);
    return replica + INFIX + Sha256.hex(path).substring(0, HASH_DIGITS);
  }

  /// Whether this is the name or the [#source] of such a volume.
  public static boolean isName(String name) {
    return NAME.matcher(name).matches();
  }

  /// Whether this is the name of a volume of any of the service's replicas.
  public static boolean isOf(String name, String service) {
    var owner = name.startsWith(service) ? parse(name) : null;
    return owner != null && owner.service().equals(service);
  }

  /// Whether this is the name of one of the replica's volumes.
  public static boolean isOf(String name, String service, int slot) {
    return isOfReplica(name, service + "." + slot);
  }

  /// Like [#isOf(String, String, int)], for a replica such as `shop_db.1`.
  public static boolean isOfReplica(String name, String replica) {
    return name.startsWith(replica + INFIX) && isName(name);
  }

  /// The name with a placeholder for the slot, as a volume claim has it.
  public static String source(String service, String name) {
    return service + "." + SLOT + name.substring(name.lastIndexOf(INFIX));
  }

  /// Whether another kind of mount has taken the place of the volume with this name or source.
  public static boolean isReplaced(String name, Iterable<MountSpec> mounts) {
    for (var mount : mounts) {
      if (!isAnonymous(mount) && name.endsWith(name("", mount.getTarget()))) {
        return true;
      }
    }
    return false;
  }
}
