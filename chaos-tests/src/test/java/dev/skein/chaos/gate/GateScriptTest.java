package dev.skein.chaos.gate;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// The script `gate`, in a checkout whose other scripts only say that they ran.
final class GateScriptTest {
  @TempDir Path top;

  @Test
  void theDaemonsStartUpCacheIsMadeFirstIfTheBuildLeftItOut() throws Exception {
    script("chaos-tests/gate", Files.readString(Path.of("../chaos-tests/gate")));
    script("tools/run", "#!/bin/sh\necho run");
    script("cli/src/main/launch/prepare.sh", "echo train; touch \"$1/daemon.aot\"");
    assertThat(gate()).as("Maven builds everything").containsExactly("run");

    script("cli/target/launch.sh", "daemon_cache=daemon.aot");
    assertThat(gate()).containsExactly("train", "run");
    assertThat(gate()).containsExactly("run");
  }

  private void script(String name, String text) throws IOException {
    var file = top.resolve(name);
    Files.createDirectories(file.getParent());
    Files.writeString(file, text);
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwx------"));
  }

  private List<String> gate() throws IOException, InterruptedException {
    var process =
        new ProcessBuilder("sh", top.resolve("chaos-tests/gate").toString())
            .redirectErrorStream(true)
            .start();
    var lines = process.inputReader().lines().toList();
    assertThat(process.waitFor()).as("%s", lines).isZero();
    return lines;
  }
}
