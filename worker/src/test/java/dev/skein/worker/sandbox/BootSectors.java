package dev.skein.worker.sandbox;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;

/// Guests that are only a boot sector, and so start at once.
public final class BootSectors {
  /// Adds 1 to the first byte of the second sector, and prints it as a line on the serial port.
  private static final String COUNT =
      "31c08ed88ec0bb007eb9020030f6b80102cd13fe07b80103cd13baf8038a070430eeb00aee";

  /// Copies the disc's second sector to the disk's first, and prints the line `D`.
  private static final String INSTALL =
      "31c08ed88ec0bb007eb90100ba8000b80103cd13baf803b044eeb00aee";

  /// What a guest does after it has counted its boot.
  public static final String HALT = "f4ebfd";

  private BootSectors() {}

  /// A raw disk of 1 MiB.
  public static byte[] disk(String ending) {
    return ByteBuffer.allocate(1 << 20)
        .put(HexFormat.of().parseHex(COUNT + ending))
        .putShort(510, (short) 0x55aa)
        .array();
  }

  /// Makes an ISO file that boots by BIOS, and installs a guest that counts its boots. The
  /// installer and the guest both end with `ending`.
  public static Path installer(Path directory, String ending) throws IOException {
    var files = Files.createDirectories(directory.resolve("installer"));
    var boot = ByteBuffer.allocate(2048).put(HexFormat.of().parseHex(INSTALL + ending));
    Files.write(files.resolve("boot"), boot.put(512, disk(ending), 0, 512).array());
    var iso = directory.resolve("installer.iso");
    Layers.run("xorrisofs", "-quiet", "-b", "boot", "-no-emul-boot", "-o", iso + "", files + "");
    return iso;
  }
}
