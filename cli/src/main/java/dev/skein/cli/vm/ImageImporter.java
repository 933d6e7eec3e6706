package dev.skein.cli.vm;

import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.framework.UsageException;
import dev.skein.cli.image.BuildProgress;
import dev.skein.cli.image.NativeCrypto;
import dev.skein.host.file.BlobStore;
import dev.skein.host.oci.ArchiveWriter;
import dev.skein.host.oci.Blob;
import dev.skein.host.oci.ImageImport;
import dev.skein.host.oci.PackedImage;
import dev.skein.host.oci.SpoolFile;
import dev.skein.host.oci.TarEntries;
import dev.skein.model.image.ImageName;
import dev.skein.model.vm.ImageIdentity;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.DiskBus;
import dev.skein.proto.v1.Firmware;
import dev.skein.proto.v1.NetworkCard;
import dev.skein.proto.v1.VmSpec;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Detects the type of a file, and makes an image of it. The same file gives the same image.
public record ImageImporter(
    ImportWorkspace scratch, BuildProgress activity, ImageImport settings, ImageName name) {
  private static final long UNPACKED_BYTES_MAX = BlobStore.UPLOAD_BYTES_MAX;

  /// The user and group of KubeVirt's QEMU.
  static final int OWNER = 107;

  /// An imported image.
  ///
  /// @param image can be read until the workspace is closed
  /// @param advice how to run it
  /// @param companions further images, which have their tags
  public record Result(PackedImage image, List<String> advice, List<PackedImage> companions) {
    Result(PackedImage image, List<String> advice) {
      this(image, advice, List.of());
    }
  }

  /// Reads a file, and makes an image of it.
  ///
  /// @param file null for standard input
  /// @param format `raw`, `rootfs`, or null to go by the content
  public Result read(@Nullable Path file, @Nullable String format) throws IOException {
    var real = file != null && Files.isRegularFile(file) ? file.toRealPath() : null;
    var input =
        real != null
            ? plain(FileSlice.of(String.valueOf(real.getFileName()), real), UNPACKED_BYTES_MAX)
            : scratch.unpacked(
                file == null ? "standard input" : file.toString(),
                file == null ? System.in : Files.newInputStream(file),
                0,
                UNPACKED_BYTES_MAX);
    try {
      var folder = new OvfPackage(real == null ? null : real.getParent(), Map.of(), activity);
      return switch (format) {
        case null -> recognized(input, folder);
        case "raw" -> bare(input, DiskFormat.RAW, folder);
        default -> files(input, "", false);
      };
    } catch (IllegalArgumentException e) {
      throw input.refusal(String.valueOf(e.getMessage()));
    }
  }

  private FileSlice plain(FileSlice file, long bytesMax) throws IOException {
    return SpoolFile.compression(file.read(0, 8)).isEmpty()
        ? file
        : scratch.unpacked(file.name(), file.open(), file.size(), bytesMax);
  }

  private Result recognized(FileSlice input, OvfPackage folder) throws IOException {
    var block = input.read(0, DiskFormat.SECTOR);
    if (TarEntries.beginWith(block)) {
      var survey = new TarTypeDetector(input);
      var descriptor = survey.descriptor();
      return descriptor != null
          ? appliance(descriptor, new OvfPackage(null, survey.members(), activity))
          : files(input, survey.root(), survey.isLxc());
    }
    var format = DiskFormat.of(input);
    var disc = new DiscImage(input);
    var isDisc = (format == null || format == DiskFormat.RAW) && disc.isDisc();
    if (isDisc && disc.isCutOff()) {
      throw input.refusal("it is cut off before its end: --format raw takes it as it is");
    } else if (isDisc && format == null) {
      return asDisc(new Result(disc(input), List.of()), input);
    }
    if (format != null) {
      if (format == DiskFormat.RAW
          && DiskFormat.sectorsInUse(input.read(0, DiskFormat.HEAD_BYTES))
              > Math.ceilDiv(input.size(), DiskFormat.SECTOR)) {
        throw input.refusal(
            "it is cut off before the end of its partitions: --format raw takes it as it is");
      }
      // A hybrid ISO is a disk too, and a disk may have the remains of an ISO.
      var disk = bare(input, format, folder);
      return isDisc ? asDisc(disk, input) : disk;
    }
    var text = DescriptorParser.text(block);
    if (text.startsWith("<")) {
      return appliance(input, folder);
    }
    if (text.isEmpty() && input.size() > 0 && input.size() <= DiskFormat.HEAD_BYTES) {
      return files(input, "", false); // An archive without entries.
    }
    throw input.refusal(
        DiskFormat.has(block, 0, "VMA\0")
            ? "it is a VMA: unpack it with \"vma extract\", and import its disk"
            : "it is no tar file, OVF, ISO or disk of a known format. A raw disk without a"
                + " partition table needs --format raw");
  }

  /// @param root the archive's directory that has the root file system
  private Result files(FileSlice archive, String root, boolean isLxc) throws IOException {
    var layer = archive;
    if (!root.isEmpty()) {
      scratch.requireRoom(archive.size());
      try (var tar = SpoolFile.inPlace(archive.file())) {
        var entries = new TarEntries(tar, Integer.MAX_VALUE);
        activity.say(
            "%s: taking %s, without the container's settings and snapshots"
                .formatted(archive.name(), root));
        layer =
            scratch.written(
                archive.name(), UNPACKED_BYTES_MAX, out -> entries.copyBelow(root, out));
      }
    }
    var advice =
        List.of(
            "Run it with: skein service create --name %1$s --system --keep-disk %1$s --restart-condition on-failure %2$s"
                .formatted(service(), name.familiar()));
    return new Result(
        settings.of(List.of(hashed(layer::open, layer.size())), Map.of()),
        isLxc ? advice : List.of());
  }

  private PackedImage disc(FileSlice file) throws IOException {
    var layer = ArchiveWriter.around(file.file(), Vms.BOOT_DIRECTORY + "/disc.iso", OWNER);
    var hardware =
        UsageException.unless(() -> Vms.filled(VmSpec.getDefaultInstance(), settings.labels()));
    return settings.of(List.of(hashed(layer, file.size())), Vms.labels(hardware));
  }

  /// Adds the empty disk to install on, and says how.
  private Result asDisc(Result imported, FileSlice file) throws IOException {
    var empty = new ImageName(name.host(), name.repository(), DiscImage.EMPTY_TAG, "");
    if (empty.equals(name)) {
      throw file.refusal("the tag " + empty.tag() + " is that of the empty disk: choose another");
    }
    var advice = new ArrayList<>(imported.advice());
    advice.addAll(
        List.of(
            "The file is an ISO, and %s is an empty disk to install on."
                .formatted(empty.familiar()),
            "An installer without virtio drivers, as of Windows, needs --disk-bus sata"
                + " --network-card e1000.",
            "Install with: skein service create --name %1$s --vm --memory 2g --keep-disk %1$s,size=20g --restart-condition on-failure --cdrom %2$s %3$s"
                .formatted(service(), name.familiar(), empty.familiar()),
            "Open its screen in \"skein dashboard\". Afterwards: skein service update --eject "
                + service()));
    return new Result(
        imported.image(),
        advice,
        List.of(DiscImage.emptyDisk(scratch).withTags(List.of(empty.familiar()))));
  }

  private Result bare(FileSlice disk, DiskFormat format, OvfPackage folder) throws IOException {
    var converter = new DiskConverter(scratch, activity);
    var converted = converter.convert(disk, format, folder);
    var isEmulated = format != DiskFormat.QCOW2 && format != DiskFormat.RAW;
    var head = converter.head(converted);
    // Xen, Virtual PC and the first generation of Hyper-V boot from IDE.
    var isIde =
        (format == DiskFormat.VHD || format == DiskFormat.VHDX) && !DiskFormat.needsUefi(head);
    var hardware =
        VmSpec.newBuilder()
            .setDiskBus(
                !isEmulated
                    ? DiskBus.DISK_BUS_VIRTIO
                    : isIde ? DiskBus.DISK_BUS_IDE : DiskBus.DISK_BUS_SATA)
            .setNetworkCard(
                isEmulated ? NetworkCard.NETWORK_CARD_E1000 : NetworkCard.NETWORK_CARD_VIRTIO);
    return machine(
        List.of(converted),
        head,
        hardware.build(),
        ImageIdentity.NONE,
        "A disk describes no hardware, so it gets");
  }

  private Result appliance(FileSlice descriptor, OvfPackage folder) throws IOException {
    var ovf = new OvfDescriptor(descriptor.document());
    var converter = new DiskConverter(scratch, activity);
    folder.readManifest(descriptor);
    var files = new ArrayList<List<FileSlice>>();
    for (var disk : ovf.disks()) {
      files.add(chunks(disk, folder));
    }
    ovf.warnings().forEach(activity::warn);
    var converted = new ArrayList<Path>();
    for (var disk : ovf.disks()) {
      var chunks = files.get(converted.size());
      converted.add(
          chunks.isEmpty()
              ? converter.empty(disk.capacity())
              : convert(disk, chunks, converter, folder));
    }
    var hardware =
        VmSpec.newBuilder()
            .setDiskBus(DiskBus.DISK_BUS_SATA)
            .setNetworkCard(NetworkCard.NETWORK_CARD_E1000)
            .mergeFrom(ovf.hardware());
    return machine(
        converted,
        converter.head(converted.getFirst()),
        hardware.build(),
        ovf.identity(),
        "From the OVF, it gets");
  }

  private static List<FileSlice> chunks(OvfDescriptor.Disk disk, OvfPackage folder)
      throws IOException {
    var chunks = new ArrayList<FileSlice>();
    if (disk.isChunked()) {
      do {
        chunks.add(folder.verified(chunk(disk, chunks.size())));
      } while (folder.find(chunk(disk, chunks.size())) != null);
    } else if (!disk.path().isEmpty()) {
      chunks.add(folder.verified(disk.path()));
    }
    var size = chunks.stream().mapToLong(FileSlice::size).sum();
    if (size < disk.fileSize()) {
      throw new IllegalArgumentException(
          "%s is cut off: it has %d of %d bytes".formatted(disk.path(), size, disk.fileSize()));
    }
    return chunks;
  }

  private static String chunk(OvfDescriptor.Disk disk, int index) {
    return "%s.%09d".formatted(disk.path(), index);
  }

  private Path convert(
      OvfDescriptor.Disk disk, List<FileSlice> chunks, DiskConverter converter, OvfPackage folder)
      throws IOException {
    // A format's tables need far less than the disk's capacity again.
    var bytesMax =
        disk.capacity() == 0
            ? UNPACKED_BYTES_MAX
            : Math.min(
                UNPACKED_BYTES_MAX, 2 * Math.min(disk.capacity(), UNPACKED_BYTES_MAX) + (64 << 20));
    var file =
        chunks.size() == 1
            ? plain(chunks.getFirst(), bytesMax)
            : scratch.unpacked(
                disk.path(),
                FileSlice.joined(chunks),
                chunks.stream().mapToLong(FileSlice::size).sum(),
                bytesMax);
    var format = DiskFormat.of(file);
    if ((format == null || format == DiskFormat.RAW) && file.size() < disk.capacity()) {
      throw file.refusal("it is cut off, or no disk of a known format");
    }
    var converted = converter.convert(file, format == null ? DiskFormat.RAW : format, folder);
    if (scratch.has(file.file()) && file.offset() == 0) {
      Files.delete(file.file());
    }
    return converted;
  }

  /// @param head the beginning of the boot disk
  private Result machine(
      List<Path> disks, byte[] head, VmSpec found, ImageIdentity identity, String origin)
      throws IOException {
    if (!DiskFormat.isPartitioned(head)) {
      activity.warn(
          "the boot disk has no partition table or boot sector: it may be encrypted, or hold only"
              + " data");
    }
    var chosen =
        VmSpec.newBuilder()
            .setFirmware(
                DiskFormat.needsUefi(head) ? Firmware.FIRMWARE_UEFI : Firmware.FIRMWARE_BIOS)
            .mergeFrom(found);
    chosen.mergeFrom(UsageException.unless(() -> Vms.ofLabels(settings.labels())));
    var hardware = Vms.filled(chosen.build(), Map.of());
    var layers = new ArrayList<Blob>();
    for (var disk : disks) {
      var path =
          layers.isEmpty()
              ? Vms.BOOT_DIRECTORY + "/disk.qcow2"
              : "%s/%02d.qcow2".formatted(Vms.DISKS_DIRECTORY, layers.size());
      layers.add(hashed(ArchiveWriter.around(disk, path, OWNER), Files.size(disk)));
    }
    var labels = new TreeMap<>(identity.labels());
    labels.keySet().removeAll(settings.labels().keySet());
    labels.putAll(Vms.labels(hardware));
    return new Result(
        settings.of(layers, labels),
        List.of(
            "%s --cpus %d --memory %s --firmware %s --disk-bus %s --network-card %s%s%s%s, with %s."
                .formatted(
                    origin,
                    hardware.getCpus(),
                    (hardware.getMemoryBytes() >> 20) + "m",
                    Vms.name(hardware.getFirmware()),
                    Vms.name(hardware.getDiskBus()),
                    Vms.name(hardware.getNetworkCard()),
                    hardware.getCardNames().isEmpty()
                        ? ""
                        : " --card-names " + hardware.getCardNames(),
                    hardware.getSecureBoot() ? " --secure-boot" : "",
                    hardware.getTpm() ? " --tpm" : "",
                    HumanUnits.count(disks.size(), "disk")),
            "Give these flags of \"service create\" to change that.",
            "Run it with: skein service create --name %1$s --vm --keep-disk %1$s --restart-condition on-failure %2$s"
                .formatted(service(), name.familiar())));
  }

  private Blob hashed(Blob.Content layer, long size) throws IOException {
    var _ = NativeCrypto.useFor(size);
    return Blob.hashed(
        Blob.LAYER, () -> activity.counting(name.familiar() + ": hashing", size, layer.open()));
  }

  private String service() {
    return name.repository().substring(name.repository().lastIndexOf('/') + 1).replace('.', '-');
  }
}
