package dev.skein.worker.runtime.oci;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class HostCapabilitiesTest {

  @Test
  void onlyProcessorsWithThermalCountersHaveThemMasked(@TempDir Path processors)
      throws IOException {
    Files.createDirectory(processors.resolve("cpu0"));
    var counters = Files.createDirectories(processors.resolve("cpu12/thermal_throttle"));
    assertThat(HostCapabilities.thermalCounters(processors)).containsExactly(counters.toString());
    assertThat(HostCapabilities.thermalCounters(processors.resolve("missing"))).isEmpty();
  }

  @Test
  @Tag("root")
  void theLimitOfOpenFilesIsThatOfRootsPresentProcess(@TempDir Path directory) throws Exception {
    var name = "sh" + ProcessHandle.current().pid();
    var shell = Files.copy(Path.of("/bin/sh"), directory.resolve(name)).toString();
    Files.setAttribute(directory, "unix:mode", 0755);
    var started = new ArrayList<Process>();
    var shells = new RootProcesses(name);
    var later = RootProcesses.FRESH.toNanos();
    try {
      started.add(limited(100, "setpriv", "--reuid=65534", shell));
      started.add(limited(200, "unshare", "--pid", "--fork", shell));
      assertThat(HostCapabilities.openFilesOf(shells.find(0))).isEmpty();
      started.add(limited(400, shell));
      assertThat(HostCapabilities.openFilesOf(shells.find(0))).contains(400L);
      started.add(limited(300, shell));
      // As an upgrade of the package does.
      Files.delete(Path.of(shell));
      assertThat(shells.find(later - 1)).as("many starts share one search").hasSize(1);
      assertThat(HostCapabilities.openFilesOf(shells.find(later))).contains(300L);
      // A restart is noticed at once.
      started.getLast().destroyForcibly().waitFor();
      Files.copy(Path.of("/bin/sh"), Path.of(shell));
      started.add(limited(350, shell));
      assertThat(HostCapabilities.openFilesOf(shells.find(later))).contains(350L);
    } finally {
      for (var process : started) {
        process.getOutputStream().close();
        process.waitFor();
      }
    }
  }

  /// Starts a shell that runs until its input ends.
  private static Process limited(int files, String... shell) throws IOException {
    var command = new ArrayList<>(List.of(shell));
    command.addAll(List.of("-c", "ulimit -n " + files + " && echo up && read -r line"));
    var process = new ProcessBuilder(command).start();
    assertThat(process.inputReader(UTF_8).readLine()).isEqualTo("up");
    return process;
  }
}
