package dev.skein.model.vm;

import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.TaskSpec;
import java.util.List;

/// The discs in a virtual machine's CD-ROM drives. Each is an image mount at `/cdrom/N`, whose
/// image has the disc in the place of a boot disk. Pure.
public final class Discs {
  /// The beginning of a disc's target. The rest is the number of its drive, from 0.
  public static final String TARGET = "/cdrom/";

  public static final int DRIVES_MAX = 4;

  private Discs() {}

  /// Whether a virtual machine's mount is a disc.
  public static boolean isDisc(MountSpec mount) {
    return mount.getType() == MountType.MOUNT_TYPE_IMAGE && mount.getTarget().startsWith(TARGET);
  }

  /// The mount that puts an image into a drive.
  public static MountSpec mount(int drive, String image) {
    return MountSpec.newBuilder()
        .setType(MountType.MOUNT_TYPE_IMAGE)
        .setSource(image)
        .setTarget(TARGET + drive)
        .setReadOnly(true)
        .build();
  }

  /// The number of an admitted disc's drive.
  public static int drive(MountSpec disc) {
    return Integer.parseInt(disc.getTarget().substring(TARGET.length()));
  }

  /// The discs of a task; none unless it is a virtual machine.
  public static List<MountSpec> of(TaskSpec task) {
    return Vms.isVm(task)
        ? task.getContainerSpec().getMountsList().stream().filter(Discs::isDisc).toList()
        : List.of();
  }

  /// The mounts of a virtual machine that are no discs.
  public static List<MountSpec> others(ContainerSpec spec) {
    return spec.getMountsList().stream().filter(mount -> !isDisc(mount)).toList();
  }

  /// The task without its discs.
  public static TaskSpec ejected(TaskSpec task) {
    if (of(task).isEmpty()) {
      return task;
    }
    var ejected = task.toBuilder();
    ejected.getContainerSpecBuilder().clearMounts().addAllMounts(others(task.getContainerSpec()));
    return ejected.build();
  }
}
