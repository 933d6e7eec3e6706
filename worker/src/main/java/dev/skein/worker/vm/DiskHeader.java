package dev.skein.worker.vm;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.skein.model.vm.Vms;
import dev.skein.worker.runtime.RuntimeRejection;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;

/// The format and size in a disk's header. QEMU is always told the format, and never guesses.
///
/// @param format `qcow2` or `raw`
/// @param bytes the disk's size for the guest
record DiskHeader(String format, long bytes) {
  static final String QCOW2 = "qcow2";
  static final String RAW = "raw";
  static final int SECTOR = 512;

  private static final int MAGIC = 0x514649FB;
  private static final int CLUSTER_BITS = 16;
  private static final int CLUSTER = 1 << CLUSTER_BITS;
  private static final long DATA_FILE = 1 << 2;

  // Offsets in the header, by QEMU's docs/interop/qcow2.txt.
  private static final int VERSION_AT = 4;
  private static final int BACKING_AT = 8;
  private static final int SIZE_AT = 24;
  private static final int ENCRYPTION_AT = 32;
  private static final int INCOMPATIBLE_AT = 72;
  private static final int HEADER_BYTES = 104;

  /// The formats that users may take for a raw disk, by their first bytes.
  private static final Map<String, String> FOREIGN =
      Map.of(
          "KDMV", "vmdk",
          "COWD", "vmdk",
          "# Disk DescriptorFile", "vmdk",
          "<<< ", "vdi",
          "conectix", "vhd",
          "vhdxfile", "vhdx",
          "QED\0", "qed",
          "\u001f\u008b\u0008", "gzip",
          "\u00fd7zXZ", "xz");

  /// @param what the file, for messages
  static DiskHeader read(Path file, String what) throws IOException, RuntimeRejection {
    try (var in = Files.newInputStream(file)) {
      return parse(in.readNBytes(SECTOR), Files.size(file), what);
    }
  }

  /// @param start the file's first sector
  static DiskHeader parse(byte[] start, long fileBytes, String what) throws RuntimeRejection {
    var text = new String(start, ISO_8859_1);
    for (var foreign : FOREIGN.entrySet()) {
      if (text.startsWith(foreign.getKey())) {
        throw foreign(what, foreign.getValue());
      }
    }
    if (start.length < SECTOR) {
      throw new RuntimeRejection(what + " is too short to be a disk");
    }
    if (text.startsWith("ustar", 257)) {
      throw foreign(what, "tar");
    }
    var header = ByteBuffer.wrap(start);
    var found =
        header.getInt(0) == MAGIC
            ? qcow2(header, what)
            : new DiskHeader(RAW, wholeSectors(fileBytes));
    if (found.bytes <= 0 || found.bytes > Vms.DISK_BYTES_MAX) {
      throw new RuntimeRejection(what + " is empty, or exceeds the limit of 64 TiB");
    }
    return found;
  }

  private static DiskHeader qcow2(ByteBuffer header, String what) throws RuntimeRejection {
    var version = header.getInt(VERSION_AT);
    if (version != 2 && version != 3) {
      throw foreign(what, "qcow, version " + version);
    }
    if (header.getLong(BACKING_AT) != 0) {
      throw new RuntimeRejection(what + " names a backing file; a disk must be complete in itself");
    }
    if (version == 3 && (header.getLong(INCOMPATIBLE_AT) & DATA_FILE) != 0) {
      throw new RuntimeRejection(what + " names a data file; a disk must be complete in itself");
    }
    if (header.getInt(ENCRYPTION_AT) != 0) {
      throw new RuntimeRejection(what + " is encrypted, which is not supported");
    }
    return new DiskHeader(QCOW2, wholeSectors(header.getLong(SIZE_AT)));
  }

  private static RuntimeRejection foreign(String what, String format) {
    return new RuntimeRejection(
        "%s has the format %s, not raw or qcow2: make the image with \"skein image import\""
            .formatted(what, format));
  }

  static long wholeSectors(long bytes) {
    return Math.ceilDiv(bytes, SECTOR) * SECTOR;
  }

  /// An empty qcow2 file that names no backing file: a cluster each for the header, the table of
  /// reference counts and their first block, and then the L1 table.
  static byte[] emptyLayer(long bytes) {
    var entries = (int) Math.ceilDiv(bytes, (long) CLUSTER * (CLUSTER / Long.BYTES));
    var clusters = 3 + Math.ceilDiv(entries * Long.BYTES, CLUSTER);
    var file = ByteBuffer.allocate(3 * CLUSTER + entries * Long.BYTES);
    file.putInt(MAGIC).putInt(3).putLong(0).putInt(0).putInt(CLUSTER_BITS).putLong(bytes).putInt(0);
    file.putInt(entries).putLong(3L * CLUSTER).putLong(CLUSTER).putInt(1);
    // Reference counts have 2^4 bits.
    file.position(HEADER_BYTES - 2 * Integer.BYTES).putInt(4).putInt(HEADER_BYTES);
    file.putLong(CLUSTER, 2L * CLUSTER).position(2 * CLUSTER);
    for (var cluster = 0; cluster < clusters; cluster++) {
      file.putShort((short) 1);
    }
    return file.array();
  }
}
