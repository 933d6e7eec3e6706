package dev.skein.worker.vm;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

final class VmExitTest {

  @Test
  void aLineOfSwtpmAmongThePiecesOfQemusMessageDoesNotHideIt() {
    var pieces = List.of("qemu-system-x86_64:", " ", "tpm-emulator: TPM result for CMD_INIT", "\n");
    for (int at = 0; at <= pieces.size(); at++) {
      var writes = new ArrayList<>(pieces);
      writes.add(at, "swtpm: warning: swtpm: Error: Could not initialize the TPM\n");

      assertThat(VmExit.lastWords(String.join("", writes)))
          .as("before piece %d", at)
          .isEqualTo("qemu-system-x86_64: tpm-emulator: TPM result for CMD_INIT");
    }
  }
}
