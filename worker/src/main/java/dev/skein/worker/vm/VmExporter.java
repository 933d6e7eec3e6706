package dev.skein.worker.vm;

import dev.skein.host.file.FileTree;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.ExportedDisk;
import dev.skein.proto.v1.GuestCard;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.VmExport;
import dev.skein.proto.v1.VmExportRequest;
import dev.skein.proto.v1.VmExportSource;
import dev.skein.worker.runtime.RuntimeRejection;
import dev.skein.worker.runtime.container.VmImages;
import dev.skein.worker.volume.store.BaseImageRecord;
import dev.skein.worker.volume.store.VolumeFileAccess;
import dev.skein.worker.volume.store.VolumeStore;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// Flattens one instant of a VM's disks in a temporary directory, and sends the files. It reads
/// only the image and the volumes, so cloud-init's disk stays behind. For one export; calls block.
final class VmExporter {
  private static final int KEEP_ALIVE_SECONDS = 5;

  /// @param volume "" for layers that no volume keeps
  /// @param base null for a raw disk
  private record Disk(String name, String volume, String file, ImageDisks.@Nullable Base base) {}

  private final VolumeStore store;
  private final VmImages images;
  private final VmCheckpoints checkpoints;
  private final VmExportRequest request;
  private final VmExportSource source;
  private final VmExport.Builder export = VmExport.newBuilder();

  /// The volume that keeps the layers, or "".
  private final String root;

  /// Whether the checkpoint is a copy of the volumes' files, and no [KeptInstant].
  private boolean isPlainCopy;

  VmExporter(
      VolumeStore store, VmImages images, VmCheckpoints checkpoints, VmExportRequest request) {
    this.store = store;
    this.images = images;
    this.checkpoints = checkpoints;
    this.request = request;
    source = request.getSource();
    var kept = source.getMountsList().stream().filter(Vms::isKept);
    root = kept.map(MountSpec::getSource).findAny().orElse("");
  }

  /// Writes the stream that [VmExport] describes.
  ///
  /// @param vm the running VM, unless a checkpoint is exported
  /// @param layers that VM's directory for the layers that no volume keeps
  void run(@Nullable RunningVm vm, Path layers, OutputStream out)
      throws IOException, InterruptedException, RuntimeRejection {
    var scratch = new VolumeFileAccess(store).temporaryDirectory();
    try {
      var converted = new CountDownLatch(1);
      var keepAlive = Thread.ofVirtual().name("export").start(() -> keepAlive(converted, out));
      List<Path> files;
      try {
        files = convert(vm, layers, scratch);
      } finally {
        converted.countDown();
        keepAlive.join();
      }
      export.setName(source.getName()).build().writeDelimitedTo(out);
      for (var file : files) {
        Files.copy(file, out);
      }
      out.flush();
    } finally {
      FileTree.delete(scratch);
    }
  }

  private static void keepAlive(CountDownLatch converted, OutputStream out) {
    try {
      while (!converted.await(KEEP_ALIVE_SECONDS, TimeUnit.SECONDS)) {
        VmExport.getDefaultInstance().writeDelimitedTo(out);
        out.flush();
      }
    } catch (IOException | InterruptedException e) {
      // The client has gone, which also interrupts the export.
    }
  }

  private List<Path> convert(@Nullable RunningVm vm, Path layers, Path scratch)
      throws IOException, InterruptedException, RuntimeRejection {
    try (var attempt = checkpoints.new Attempt()) {
      var image = images.fetch(attempt.tag, List.of(source.getImage()), _ -> {});
      try {
        var bases = ImageDisks.find(image.name(), images.hold(attempt.tag, image).layers());
        if (!source.getCheckpointId().isEmpty()) {
          try (var reading = store.checkpoints().open(source.getCheckpointId())) {
            isPlainCopy = !reading.checkpoint().getGuest();
            var disks =
                disks(
                    bases,
                    reading.checkpoint().getVolumesList(),
                    volume -> hasDataDisk(KeptInstant.of(reading.directory(), volume)));
            return convert(disks, image, null, reading.directory(), scratch);
          }
        }
        var all = source.getMountsList().stream().map(MountSpec::getSource).toList();
        var disks = disks(bases, all, _ -> false);
        var places = new LinkedHashSet<VmDiskFiles.Place>();
        places.add(root.isEmpty() ? new VmDiskFiles.Place("", layers) : place(root));
        for (var disk : disks) {
          if (disk.base == null) {
            places.add(place(disk.volume));
          }
        }
        var instant = scratch.resolve("instant");
        attempt.take("export", List.copyOf(places), vm, instant, _ -> {});
        return convert(disks, image, vm, instant, scratch);
      } finally {
        // The interrupt by which an export is cancelled must not end the cleaning too.
        var _ = Thread.interrupted();
        images.release(attempt.tag);
      }
    }
  }

  private VmDiskFiles.Place place(String volume) throws IOException {
    new VolumeFileAccess(store).requireReadable(volume);
    return new VmDiskFiles.Place(volume, Path.of(store.get(volume).getMountpoint()));
  }

  /// Lists the disks to export.
  ///
  /// @param volumes those that the instant has
  /// @param wasDisk whether a volume that the service no longer mounts has a data disk in the
  ///   instant
  private List<Disk> disks(
      List<ImageDisks.Base> bases, List<String> volumes, Predicate<String> wasDisk)
      throws IOException {
    var all = new ArrayList<Disk>();
    for (var base : bases) {
      all.add(new Disk("disk" + all.size(), root, VmDiskFiles.layerFile(all.size()), base));
    }
    var unused = new ArrayList<>(volumes);
    for (var mount : source.getMountsList()) {
      if (!unused.remove(mount.getSource())) {
        // A checkpoint has all disks of its time, so this one was added later.
        if (Vms.isKept(mount)) {
          throw new IOException(
              "the checkpoint lacks the boot disk's volume %s: export a later checkpoint, or the current disks"
                  .formatted(root));
        }

      } else if (!Vms.isKept(mount)) {
        var name = mount.getTarget().substring(Vms.DISK_TARGET.length());
        all.add(new Disk(name, mount.getSource(), VmDiskFiles.DATA, null));
      }
    }
    unused.stream()
        .filter(wasDisk)
        .forEach(volume -> all.add(new Disk(volume, volume, VmDiskFiles.DATA, null)));
    if (all.size() > 1 && !request.getVmdk()) {
      throw new IOException(
          "%s has %d disks, and a qcow2 file holds one: export it to an .ova file"
              .formatted(source.getName(), all.size()));
    }
    return all;
  }

  private boolean hasDataDisk(KeptInstant kept) {
    return isPlainCopy
        ? Files.isRegularFile(kept.data().resolve(VmDiskFiles.DATA), LinkOption.NOFOLLOW_LINKS)
        : Files.exists(kept.disk(VmDiskFiles.DATA)) || Files.exists(kept.copiedDisk());
  }

  /// @param instant has `VOLUME/_data` for each of the disks' volumes
  private List<Path> convert(
      List<Disk> disks, VmImages.Image image, @Nullable RunningVm vm, Path instant, Path scratch)
      throws IOException, InterruptedException, RuntimeRejection {
    describe(new VmDiskFiles.Place(root, KeptInstant.of(instant, root).data()), image, vm);
    var positions = export.getIdentity().getDrivesMap();
    var ordered = new ArrayList<>(disks);
    ordered.sort(
        Comparator.comparingInt(disk ->
            disk.base != null
                ? -1
                : positions.getOrDefault(Vms.DISK_TARGET + disk.name, Integer.MAX_VALUE)));
    var files = new ArrayList<Path>();
    for (var disk : ordered) {
      var from = source(disk, KeptInstant.of(instant, disk.volume));
      var file = scratch.resolve("file" + files.size());
      new QemuImg(_ -> {}).convert(from, request.getVmdk() ? "vmdk" : DiskHeader.QCOW2, file);
      files.add(file);
      export.addDisks(
          ExportedDisk.newBuilder()
              .setName(disk.name)
              .setCapacityBytes(
                  from.format().equals(DiskHeader.RAW)
                      ? DiskHeader.wholeSectors(Files.size(from.file()))
                      : DiskHeader.read(from.file(), disk.name).bytes())
              .setFileBytes(Files.size(file)));
    }
    return files;
  }

  private QemuImg.Source source(Disk disk, KeptInstant kept) throws IOException {
    var plain = kept.data().resolve(disk.file);
    var format = disk.base == null ? DiskHeader.RAW : DiskHeader.QCOW2;
    var from =
        isPlainCopy
            ? new QemuImg.Source(plain, format, "", disk.base)
            : kept.source(disk.file, disk.base);
    if (isPlainCopy
        ? !Files.isRegularFile(plain, LinkOption.NOFOLLOW_LINKS)
        : !Files.exists(from.file())) {
      throw new IOException(
          "the disk %s has no file in volume %s".formatted(disk.name, disk.volume));
    }
    return from;
  }

  private void describe(VmDiskFiles.Place place, VmImages.Image image, @Nullable RunningVm vm)
      throws IOException, RuntimeRejection {
    var hardware = Vms.filled(source.getHardware(), image.labels()).toBuilder();
    if (!root.isEmpty()) {
      var pins = VmDiskFiles.pins(place);
      if (pins == null) {
        throw new IOException("no machine has started on volume " + root);
      } else if (!pins.files().equals(image.snapshot())) {
        var base = new BaseImageRecord(pins.image(), pins.files());
        throw new IOException(base.conflict(root, image.name()));
      }
      hardware.setMachineType(pins.machineType());
    }
    export.setHardware(vm != null ? vm.status().getHardware() : hardware.build());
    var identity = VmIdentityFile.read(root, place.directory());
    // An older release has left no record, and its machine had at least one card.
    var card = List.of(GuestCard.getDefaultInstance());
    export.setIdentity(identity != null ? identity : VmIdentities.older("", card));
  }
}
