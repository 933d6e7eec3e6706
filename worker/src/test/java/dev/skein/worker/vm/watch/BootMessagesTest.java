package dev.skein.worker.vm.watch;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class BootMessagesTest {
  private static final String DISK = "Booting from Hard Disk...";
  private static final String PROMPT = "\r\n\033[08;01H\033[1m\033[33mShell> \033[0m\033[40m";

  /// Prints the rows as QEMU's monitor does, in grey on black.
  private static String screen(String... rows) {
    var text = new StringBuilder();
    for (var row = 0; row < 25; row++) {
      text.append("%-80s".formatted(row < rows.length ? rows[row] : ""));
    }
    var dump = new StringBuilder();
    for (var cell = 0; cell < text.length(); cell += 4) {
      dump.append(cell % 8 == 0 ? "\r\n%016x: 0x".formatted(0xb8000 + 2 * cell) : " 0x");
      for (var i = 3; i >= 0; i--) {
        dump.append("07%02x".formatted((int) text.charAt(cell + i)));
      }
    }
    return BootMessages.ofScreen(dump.toString());
  }

  private static String serial(String output) {
    return BootMessages.ofSerialPort(output.getBytes(ISO_8859_1));
  }

  @Test
  void onlyTheLastLineOfTheScreenCounts() {
    assertThat(screen(DISK, "Boot failed: not a bootable disk", "", "No bootable device."))
        .isEqualTo("No bootable device");
    assertThat(screen(DISK, "grub rescue> ls secret")).isEqualTo("grub rescue>");
    assertThat(screen("SeaBIOS", DISK)).isEqualTo(BootMessages.HANDED_OVER);
    assertThat(screen("No bootable device.", "login:")).isEmpty();
    assertThat(screen()).isEmpty();
  }

  @Test
  void aShellThatRunsAScriptIsNoDeadEnd() {
    assertThat(serial("UEFI Interactive Shell v2.2" + PROMPT)).isEqualTo("Shell>");
    assertThat(serial(PROMPT + "fs0:\r\nFS0:\\EFI\\> ")).isEqualTo("Shell>");
    assertThat(serial("Press ESC in 1 seconds to skip startup.nsh")).isEmpty();
    assertThat(serial(PROMPT + "fs0:\\EFI\\debian\\grubx64.efi\r\n")).isEmpty();
  }

  @Test
  void aFirmwareWithoutAShellWaitsForAKey() {
    var output = "\r\nBdsDxe: Press any key to enter the Boot Manager Menu.\r\n";
    assertThat(serial(output)).isEqualTo("No bootable option or device was found");
    assertThat(serial(output + "BdsDxe: starting Boot0001")).isEmpty();
  }
}
