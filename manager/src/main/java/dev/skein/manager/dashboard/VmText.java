package dev.skein.manager.dashboard;

import dev.skein.model.vm.Discs;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.Accelerator;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.proto.v1.VmSpec;
import dev.skein.proto.v1.VmStatus;
import dev.skein.proto.v1.VmSupport;
import java.math.BigDecimal;
import java.math.RoundingMode;
import java.util.stream.Stream;

/// Describes VMs in words.
final class VmText {

  private VmText() {}

  /// Formats a VM's size, for example `2 CPUs, 4 GiB`.
  static String size(VmSpec hardware) {
    var cpus = hardware.getCpus();
    return cpus + (cpus == 1 ? " CPU, " : " CPUs, ") + bytes(hardware.getMemoryBytes());
  }

  /// Formats a VM's status, for example `KVM, 2 CPUs, 4 GiB`.
  static String of(VmStatus status) {
    return of(status.getAccelerator()) + ", " + size(status.getHardware());
  }

  /// Describes a node's VM support, or returns an empty string if the node runs no VMs.
  static String of(VmSupport support) {
    return support.getQemuVersion().isEmpty()
        ? ""
        : "%s, QEMU %s, %s"
            .formatted(
                of(support.getAccelerator()),
                support.getQemuVersion(),
                support.getUefi() ? "BIOS and UEFI" : "BIOS only");
  }

  private static String of(Accelerator accelerator) {
    return accelerator == Accelerator.ACCELERATOR_KVM ? "KVM" : "Emulated";
  }

  static Stream<String> disks(TaskSpec task, boolean keepsByDefault) {
    var mounts = task.getContainerSpec().getMountsList();
    var image =
        mounts.stream()
            .filter(mount -> mount.getTarget().equals(Vms.KEPT_TARGET))
            .map(mount -> "The image, with its changes kept in volume " + mount.getSource())
            .findAny()
            .orElse(
                keepsByDefault
                    ? "The image, with its changes kept in an anonymous volume"
                    : "The image, whose changes end with the task");
    var further = mounts.stream().filter(mount -> mount.getTarget().startsWith(Vms.DISK_TARGET));
    var discs =
        Discs.of(task).stream().map(disc -> "CD-ROM: " + disc.getSource().replaceFirst("@.*", ""));
    return Stream.concat(Stream.concat(Stream.of(image), further.map(VmText::disk)), discs);
  }

  private static String disk(MountSpec mount) {
    var size = mount.getVolumeOptions().getDiskBytes();
    return "%s: %sin volume %s%s"
        .formatted(
            mount.getTarget().substring(Vms.DISK_TARGET.length()),
            size > 0 ? bytes(size) + " " : "",
            mount.getSource(),
            mount.getReadOnly() ? ", read-only" : "");
  }

  private static String bytes(long bytes) {
    var isLarge = bytes >= 1L << 30;
    var amount = BigDecimal.valueOf(bytes / (isLarge ? 0x1p30 : 0x1p20));
    return amount.setScale(1, RoundingMode.HALF_UP).stripTrailingZeros().toPlainString()
        + (isLarge ? " GiB" : " MiB");
  }
}
