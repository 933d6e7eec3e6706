package dev.skein.cli.vm;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.HexFormat;
import org.jspecify.annotations.Nullable;

/// The formats of disks, with the checks that must pass before qemu-img opens one.
enum DiskFormat {
  QCOW2("qcow2"),
  VMDK("vmdk"),
  VMDK_DESCRIPTOR("vmdk"),
  VDI("vdi"),
  VHD("vpc"),
  VHDX("vhdx"),
  RAW("raw");

  static final int SECTOR = 512;
  static final int HEAD_BYTES = 64 << 10;
  static final String CUT_OFF = "it is cut off";

  // GUIDs as they are stored.
  private static final String EFI_PARTITION = "28732ac11ff8d211ba4b00a0c93ec93b";
  private static final String VHDX_METADATA = "06a27c8b90479a4bb8fe575f050f886e";
  private static final String VHDX_PARAMETERS = "3767a1ca36fa434db3b633f0aa44e76b";

  /// QEMU's name.
  final String driver;

  DiskFormat(String driver) {
    this.driver = driver;
  }

  /// Detects a format. Returns null for a file that is no disk, or has no partition table.
  static @Nullable DiskFormat of(FileSlice file) throws IOException {
    var head = file.read(0, HEAD_BYTES);
    if (has(head, 0, "QFI\u00fb")) {
      return QCOW2;
    } else if (has(head, 0, "KDMV") || has(head, 0, "COWD")) {
      return VMDK;
    } else if (has(head, 0, "vhdxfile")) {
      return VHDX;
    } else if (little(head).getInt(0x40) == 0xbeda107f) {
      return VDI;
    } else if (has(head, 0, "conectix") || has(file.read(file.size() - SECTOR, 8), 0, "conectix")) {
      return VHD;
    } else if (isPartitioned(head)) {
      return RAW;
    }
    var text = DescriptorParser.text(head);
    return text.startsWith("# Disk DescriptorFile")
            || text.lines().anyMatch(line -> line.startsWith("createType"))
        ? VMDK_DESCRIPTOR
        : null;
  }

  /// Refuses a disk that refers to other files or needs a key, and one that is cut off in a way
  /// that qemu-img would take for zeros.
  ///
  /// @throws IllegalArgumentException with the reason
  void check(FileSlice file) throws IOException {
    var head = file.read(0, HEAD_BYTES);
    var big = ByteBuffer.wrap(head);
    var little = little(head);
    switch (this) {
      case QCOW2 -> {
        refuseIf(big.getLong(8) != 0, DescriptorParser.CHILD);
        refuseIf(big.getInt(32) != 0, DescriptorParser.ENCRYPTED);
        refuseIf(
            big.getInt(4) > 2 && (big.getLong(72) & 4) != 0, "it keeps its data in another file");
      }
      case VMDK -> {
        refuseIf(has(head, 0, "COWD"), DescriptorParser.CHILD);
        // Without a capacity, QEMU would open the extents that the embedded descriptor names.
        refuseIf(
            !has(head, 0, "KDMV") || little.getLong(12) == 0,
            "it is no sparse vmdk file with data of its own");
        for (var sector : new long[] {1, little.getLong(28)}) {
          var text = new String(file.read(sector * SECTOR, HEAD_BYTES), ISO_8859_1);
          DescriptorParser.requireWhole(text.split("\0", 2)[0]);
        }
      }
      case VDI -> {
        refuseIf(little.getInt(0x4c) > 2, DescriptorParser.CHILD);
        var data = (long) little.getInt(0x178) * little.getInt(0x184);
        refuseIf(little.getInt(0x158) + data > file.size(), CUT_OFF);
      }
      case VHD -> {
        var footer =
            has(head, 0, "conectix")
                ? big
                : ByteBuffer.wrap(file.read(file.size() - SECTOR, SECTOR));
        refuseIf(footer.getInt(60) == 4, DescriptorParser.CHILD);
        refuseIf(footer.getInt(60) == 2 && footer.getLong(48) > file.size() - SECTOR, CUT_OFF);
      }
      case VHDX -> {
        var regions = file.read(3L * HEAD_BYTES, HEAD_BYTES);
        var metadata = little(regions).getLong(after(regions, VHDX_METADATA));
        var items = file.read(metadata, HEAD_BYTES);
        var parameters =
            file.read(metadata + little(items).getInt(after(items, VHDX_PARAMETERS)), 8);
        refuseIf((parameters[4] & 2) != 0, DescriptorParser.CHILD);
      }
      case RAW, VMDK_DESCRIPTOR -> {}
    }
  }

  /// The place after a GUID in a table of a vhdx file.
  private static int after(byte[] table, String guid) {
    var at = HexFormat.of().formatHex(table, 0, table.length - 16).indexOf(guid);
    refuseIf(at < 0, "it is damaged or cut off");
    return at / 2 + 16;
  }

  static boolean isPartitioned(byte[] head) {
    return little(head).getShort(510) == (short) 0xaa55;
  }

  /// The number of sectors that a disk's partition table expects.
  static long sectorsInUse(byte[] head) {
    if (has(head, SECTOR, "EFI PART")) {
      return little(head).getLong(SECTOR + 32) + 1;
    }
    var end = 0L;
    for (var at = 446; at < 510; at += 16) {
      if ((head[at] & 0x7f) != 0) {
        return 0; // The code of a boot sector, and no table.
      }
      end =
          Math.max(
              end,
              Integer.toUnsignedLong(little(head).getInt(at + 8))
                  + Integer.toUnsignedLong(little(head).getInt(at + 12)));
    }
    return end;
  }

  /// Whether a disk has an EFI partition, and no code by which a BIOS could boot it. Windows writes
  /// its code for MBR disks to GPT disks too, where it finds nothing to boot.
  static boolean needsUefi(byte[] head) {
    var code = new String(head, 0, 440, ISO_8859_1);
    return has(head, SECTOR, "EFI PART")
        && HexFormat.of().formatHex(head).contains(EFI_PARTITION)
        && (code.matches("\0*") || code.contains("Invalid partition table"));
  }

  static boolean has(byte[] bytes, int at, String magic) {
    return new String(bytes, at, magic.length(), ISO_8859_1).equals(magic);
  }

  private static ByteBuffer little(byte[] bytes) {
    return ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
  }

  private static void refuseIf(boolean condition, String problem) {
    if (condition) {
      throw new IllegalArgumentException(problem);
    }
  }
}
