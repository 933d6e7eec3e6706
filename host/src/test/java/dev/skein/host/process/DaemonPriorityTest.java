package dev.skein.host.process;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class DaemonPriorityTest {

  /// Raises a process of its own, so that the tests' stays as it is, and prints its priority and
  /// that of one which it starts.
  static final class Raised {
    public static void main(String[] args) throws Exception {
      DaemonPriority.raise();
      var child = DaemonPriority.start(new ProcessBuilder("sleep", "60"));
      IO.println(nice(ProcessHandle.current().pid()) + " " + nice(child.pid()));
      child.destroyForcibly();
    }

    private static int nice(long pid) {
      return ProcFs.stat(pid).orElseThrow().nice();
    }
  }

  @Test
  void theDaemonGoesBeforeWhatItStarts() throws Exception {
    assumeTrue(System.getProperty("user.name").equals("root"), "only root may");
    var process =
        new ProcessBuilder(
                List.of(
                    ProcessHandle.current().info().command().orElseThrow(),
                    "--enable-native-access=ALL-UNNAMED",
                    "-cp",
                    System.getProperty("java.class.path"),
                    Raised.class.getName()))
            .redirectError(ProcessBuilder.Redirect.INHERIT)
            .start();
    assertThat(process.inputReader().readLine()).isEqualTo("-10 0");
    assertThat(process.waitFor(60, TimeUnit.SECONDS)).isTrue();
  }
}
