package dev.skein.worker.vm;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.skein.host.file.PathHandle;
import dev.skein.worker.runtime.container.VmImages;
import dev.skein.worker.volume.store.DiscardedDisks;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Map;

/// Sets the disks of VMs without a kept disk aside when they end. Thread-safe; calls block.
record EphemeralDisks(DiscardedDisks disks, VmImages images) {
  /// This file has the instance id by which cloud-init knows the guest, so that an adopted guest
  /// keeps its host keys and does not run its first commands again.
  private static final String INSTANCE = "instance";

  /// Call this before the VM's directory is cleaned up and its image is released.
  void setAside(RunningVm vm, VmDirectory directory) throws IOException {
    disks.complete(vm.id());
    var options = vm.spec().container();
    if (options == null
        || Files.exists(directory.arriving())
        || !isWritten(vm, directory.layers())) {
      return;
    }
    var base = images.base(vm.id(), options.spec().getImage());
    var hardware = vm.status().getHardware();
    Files.writeString(directory.layers().resolve(INSTANCE), vm.id());
    try (var files = new VmDiskFiles(Map.of())) {
      files.pin(
          new VmDiskFiles.Place("", directory.layers()),
          new VmDiskFiles.Pins(
              base.image(), base.files(), hardware.getMachineType(), hardware.getCpuModel()));
    }
    disks.keep(vm.id(), vm.spec().metadata(), vm.sharedView().startedAt(), directory.layers());
  }

  /// A QEMU that has failed at its start must not hide the disk before it.
  private static boolean isWritten(RunningVm vm, Path layers) {
    return vm.disks().stream()
        .filter(disk -> disk.layer() && disk.volume().isEmpty())
        .anyMatch(disk ->
            layers.resolve(disk.file()).toFile().length()
                > DiskHeader.emptyLayer(disk.bytes()).length);
  }

  /// Records the instance of a disk that has changed its volume, unless it has one already.
  static void keepInstance(Path data, String instance) throws IOException {
    if (Files.notExists(data.resolve(INSTANCE), LinkOption.NOFOLLOW_LINKS)) {
      Files.writeString(data.resolve(INSTANCE), instance, StandardOpenOption.CREATE_NEW);
    }
  }

  /// The instance of an adopted disk, or "".
  static String instance(Path data) throws IOException {
    return new String(PathHandle.read(data, INSTANCE, 64), UTF_8).replaceAll("[^\\w-]", "");
  }
}
