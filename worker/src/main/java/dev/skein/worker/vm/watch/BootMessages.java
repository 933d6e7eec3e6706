package dev.skein.worker.vm.watch;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.util.List;
import java.util.regex.Pattern;

/// Recognizes the last words of a firmware or a boot loader that can't go on. It returns only its
/// own constants, so none of the guest's text leaves the console. Pure.
public final class BootMessages {
  /// Makes QEMU's monitor print VGA's text memory: 25 rows of 80 characters with their colours.
  static final String DUMP_SCREEN = "xp /500gx 0xb8000";

  /// SeaBIOS has started a boot sector, which has printed nothing. UEFI's disks have such a sector.
  static final String HANDED_OVER = "Booting from Hard Disk...";

  private static final List<String> DEAD_ENDS =
      List.of(
          "No bootable device",
          "grub rescue>",
          "Missing operating system",
          "Error loading operating system",
          "Invalid partition table",
          "Press Ctrl+Alt+Del to restart");

  private static final Pattern WORD = Pattern.compile(" 0x([0-9a-f]{16})");
  private static final Pattern ESCAPE = Pattern.compile("\033\\[[0-9;=?]{0,16}[A-Za-z]");
  private static final Pattern SHELL = Pattern.compile("Shell>|FS[0-9]+:\\S*>");
  private static final int COLUMNS = 80;

  private BootMessages() {}

  /// Returns the message at the end of a BIOS's screen, which may be [#HANDED_OVER], or "".
  ///
  /// @param dump the answer to [#DUMP_SCREEN]
  public static String ofScreen(String dump) {
    var screen = new StringBuilder();
    var cells = 0;
    for (var words = WORD.matcher(dump); words.find(); ) {
      var word = Long.parseUnsignedLong(words.group(1), 16);
      for (var shift = 0; shift < Long.SIZE; shift += Short.SIZE) {
        screen.append((char) Math.max(' ', (word >>> shift) & 0xff));
        screen.append(++cells % COLUMNS == 0 ? "\n" : "");
      }
    }
    var last = lastLine(screen.toString());
    return last.equals(HANDED_OVER) ? HANDED_OVER : deadEnd(last);
  }

  /// Returns the message at the end of UEFI's output on the serial port, or "".
  public static String ofSerialPort(byte[] output) {
    var last = lastLine(ESCAPE.matcher(new String(output, ISO_8859_1)).replaceAll(""));
    if (last.endsWith("Press any key to enter the Boot Manager Menu.")) {
      return "No bootable option or device was found";
    }
    // OVMF starts its shell when all else has failed.
    return SHELL.matcher(last).matches() ? "Shell>" : deadEnd(last);
  }

  private static String deadEnd(String line) {
    return DEAD_ENDS.stream().filter(line::startsWith).findFirst().orElse("");
  }

  private static String lastLine(String text) {
    var stripped = text.strip();
    return stripped.substring(stripped.lastIndexOf('\n') + 1).strip();
  }
}
