package dev.skein.cli;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.host.process.Programs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Runs the launcher of the client's archive with a Mac's shell, which is bash in POSIX mode.
class ClientLauncherTest {
  @TempDir Path home;

  private void script(String name, String line) throws IOException {
    Files.createDirectories(home.resolve(name).getParent());
    var file = Files.writeString(home.resolve(name), "#!/bin/sh\n" + line + "\n");
    assertThat(file.toFile().setExecutable(true)).isTrue();
  }

  @ParameterizedTest
  @CsvSource({
    "Darwin arm64, darwin-arm64, none",
    "Darwin x86_64, darwin-amd64, none",
    "Linux riscv64, other, C.UTF-8"
  })
  void theSystemChoosesTheRuntimeAndTheLocale(String system, String runtime, String locale)
      throws IOException {
    script("bin/uname", "echo " + system);
    script("runtime/" + runtime + "/bin/java", "echo \"${LC_CTYPE:-none} $*\"");
    var launcher = home.resolve("bin/skein");
    Files.copy(LauncherTest.REPOSITORY.resolve("dist/client-launcher"), launcher);
    for (var name : List.of("jvm-flags.sh", "run.sh")) {
      Files.copy(
          LauncherTest.REPOSITORY.resolve("cli/src/main/launch/" + name), home.resolve(name));
    }
    Files.createFile(home.resolve("skein-cli.jar"));
    var path = "PATH=" + home + "/bin:/usr/bin:/bin";
    assertThat(
            Programs.output("env", "-i", "CI=1", path, "bash", "--posix", launcher + "", "stack"))
        .startsWith(locale + " ")
        .endsWith("dev.skein.cli.Main stack")
        .doesNotContain("TrimNativeHeapInterval");
  }
}
