package dev.skein.host.libc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LibcTest {
  @Test
  void numbersTextsAndMemoryReachTheFunction(@TempDir Path directory) throws IOException {
    var file = Files.writeString(directory.resolve("file"), "skein");
    var descriptor = Libc.call("open", file, 0);
    try (var arena = Arena.ofConfined()) {
      var buffer = arena.allocate(8);

      assertThat(Libc.call("pread", descriptor, buffer, 3, 2L)).isEqualTo(3);
      assertThat(buffer.getString(0)).isEqualTo("ein");
    } finally {
      Libc.call("close", descriptor);
    }
  }

  @Test
  void aFailureNamesTheCallAndTheReason() {
    assertThat(Libc.attempt("open", "/nowhere/file", 0)).isEqualTo(-2);
    assertThatThrownBy(() -> Libc.call("open", "/nowhere/file", 0))
        .hasMessage("open(/nowhere/file): no such file");
    assertThatThrownBy(() -> Libc.call("close", -1)).hasMessage("close(-1): Bad file descriptor");
  }
}
