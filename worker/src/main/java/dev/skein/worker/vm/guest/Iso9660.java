package dev.skein.worker.vm.guest;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.nio.ByteBuffer;
import java.util.Locale;
import java.util.SortedMap;

/// Writes the image of a CD-ROM with one directory (ECMA-119). Pure.
final class Iso9660 {
  private static final int SECTOR = 2048;
  private static final int DESCRIPTOR = 16;
  private static final int PATH_TABLES = 18;
  private static final int DIRECTORY = 20;

  /// An entry takes at most 64 bytes, and may not cross the end of a sector.
  private static final int ENTRIES_PER_SECTOR = SECTOR / 64;

  private Iso9660() {}

  /// @param files by names of at most 28 lower-case letters, digits and dashes
  static byte[] of(String label, SortedMap<String, byte[]> files) {
    var listing = Math.ceilDiv(files.size() + 2, ENTRIES_PER_SECTOR) * SECTOR;
    var next = DIRECTORY + sectors(listing);
    var used = next + files.values().stream().mapToInt(file -> sectors(file.length)).sum();
    // Linux reads ahead, and blkid skips small disks.
    var total = used + 150;
    var image = ByteBuffer.allocate(total * SECTOR);

    var start = DESCRIPTOR * SECTOR;
    image.put(start, ascii("\1CD001\1\0%-32s%-32s".formatted("", label)));
    both(image.position(start + 80), total);
    // One volume of a set of one, the sector's size, and the size and places of the path tables.
    image.position(start + 120).putInt(0x01000001).putInt(0x01000001).putInt(0x00080800);
    both(image, 10);
    image.putInt(Integer.reverseBytes(PATH_TABLES)).putInt(0).putInt(PATH_TABLES + 1).putInt(0);
    entry(image, "\0", DIRECTORY, listing, true);
    image.put(ascii(" ".repeat(623) + ("0".repeat(16) + "\0").repeat(4) + "\1"));
    image.position(start + SECTOR).put((byte) 255).put(ascii("CD001\1"));
    image.position(PATH_TABLES * SECTOR).putShort((short) 0x100);
    image.putInt(Integer.reverseBytes(DIRECTORY)).putShort((short) 0x100);
    image.position((PATH_TABLES + 1) * SECTOR).putShort((short) 0x100);
    image.putInt(DIRECTORY).putShort((short) 1);

    entry(image.position(DIRECTORY * SECTOR), "\0", DIRECTORY, listing, true);
    entry(image, "\1", DIRECTORY, listing, true);
    var entries = 2;
    for (var file : files.entrySet()) {
      if (entries++ % ENTRIES_PER_SECTOR == 0) {
        image.position(sectors(image.position()) * SECTOR);
      }
      var content = file.getValue();
      // Guests turn the name back into lower case.
      entry(image, file.getKey().toUpperCase(Locale.ROOT) + ".;1", next, content.length, false);
      image.put(next * SECTOR, content);
      next += sectors(content.length);
    }
    return image.array();
  }

  private static void entry(ByteBuffer image, String name, int sector, int bytes, boolean folder) {
    var length = (34 + name.length()) & ~1;
    var end = image.position() + length;
    both(image.put((byte) length).put((byte) 0), sector);
    both(image, bytes);
    // 1 January 1970, and the flags.
    image.put(new byte[] {70, 1, 1, 0, 0, 0, 0, (byte) (folder ? 2 : 0), 0, 0});
    image.putInt(0x01000001).put((byte) name.length()).put(ascii(name)).position(end);
  }

  /// Writes a number in both byte orders.
  private static void both(ByteBuffer image, int number) {
    image.putInt(Integer.reverseBytes(number)).putInt(number);
  }

  private static int sectors(int bytes) {
    return Math.ceilDiv(bytes, SECTOR);
  }

  private static byte[] ascii(String text) {
    return text.getBytes(US_ASCII);
  }
}
