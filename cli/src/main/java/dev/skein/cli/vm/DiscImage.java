package dev.skein.cli.vm;

import dev.skein.host.oci.ArchiveWriter;
import dev.skein.host.oci.Blob;
import dev.skein.host.oci.ImageImport;
import dev.skein.host.oci.PackedImage;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.VmSpec;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.util.List;
import java.util.Map;

/// Reads the volume descriptors of an ISO file (ECMA-119 and ECMA-167), and makes the image of the
/// empty disk on which its system is installed.
record DiscImage(FileSlice file) {
  /// The tag of the empty disk, in the disc's repository.
  static final String EMPTY_TAG = "empty-disk";

  private static final int BLOCK = 2048;
  private static final int EMPTY_BYTES = 1 << 20;

  /// Whether the file has an ISO 9660 or a UDF file system.
  boolean isDisc() throws IOException {
    var first = firstDescriptor();
    return DiskFormat.has(first, 1, "CD001") || DiskFormat.has(first, 1, "BEA01");
  }

  /// Whether the file ends before its ISO 9660 volume, as after a broken download.
  boolean isCutOff() throws IOException {
    var first = firstDescriptor();
    var primary = ByteBuffer.wrap(first).order(ByteOrder.LITTLE_ENDIAN);
    return DiskFormat.has(first, 0, "\1CD001")
        && Integer.toUnsignedLong(primary.getInt(80)) * primary.getShort(128) > file.size();
  }

  private byte[] firstDescriptor() throws IOException {
    return file.read(16L * BLOCK, BLOCK);
  }

  /// Kept disks lie on this image's files, so those must be the same in every import and release.
  static PackedImage emptyDisk(ImportWorkspace scratch) throws IOException {
    var disk = Files.write(scratch.file(), new byte[EMPTY_BYTES]);
    var layer = ArchiveWriter.around(disk, Vms.BOOT_DIRECTORY + "/disk.raw", ImageImporter.OWNER);
    var hardware = Vms.filled(VmSpec.getDefaultInstance(), Map.of());
    return new ImageImport("linux/amd64", List.of())
        .of(List.of(Blob.hashed(Blob.LAYER, layer)), Vms.labels(hardware));
  }
}
