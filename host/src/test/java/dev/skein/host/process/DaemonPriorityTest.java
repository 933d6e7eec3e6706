package dev.skein.host.process;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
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
      IO.println(
          niceAfter(DaemonPriority.beforeTasks()) + " " + niceAfter(DaemonPriority.asTask()));
      child.destroyForcibly();
    }

    private static int nice(long pid) {
      return ProcFs.stat(pid).orElseThrow().nice();
    }
  }

  private static int niceAfter(List<String> words) throws IOException {
    var builder = new ProcessBuilder(new ArrayList<>(words));
    builder.command().add("nice");
    return Integer.parseInt(DaemonPriority.start(builder).inputReader().readLine());
  }

  @Test
  void aDaemonThatIsNotRaisedPutsItsTasksLast() throws Exception {
    int own = niceAfter(List.of());
    assertThat(niceAfter(DaemonPriority.beforeTasks())).isEqualTo(Math.min(19, own + 3));
    assertThat(niceAfter(DaemonPriority.asTask())).isEqualTo(Math.min(19, own + 8));
  }

  @Test
  void aTasksSessionGoesAfterOtherSessions() throws Exception {
    assumeTrue(Files.exists(Path.of("/proc/self/autogroup")), "the kernel has no autogroups");
    var task = new ProcessBuilder("setsid", "sleep", "60").start();
    try {
      DaemonPriority.lowerSession(ProcFs.stat(task.pid()).orElseThrow().id());
      Polling.Condition lowered =
          () -> ProcFs.table(task.pid() + "/autogroup").toString().contains("nice 8");
      assertThat(Polling.until(Duration.ofSeconds(30), lowered)).isTrue();
    } finally {
      task.destroyForcibly();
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
    assertThat(process.inputReader().readLine()).isEqualTo("-7 0");
    assertThat(process.waitFor(60, TimeUnit.SECONDS)).isTrue();
  }
}
