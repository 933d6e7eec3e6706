package dev.skein.cli.daemon;

import dev.skein.cli.framework.Interrupts;
import dev.skein.node.Daemon;
import java.io.IOException;
import java.util.concurrent.TimeUnit;

/// Tells a shutdown of the machine from a stop of the daemon alone. Both send SIGTERM, so systemd
/// is asked, which works with any unit.
final class MachineShutdown {

  private static final long ANSWER_SECONDS = 20;

  private MachineShutdown() {}

  /// Call this after the signal. Stops the daemon's tasks if the machine shuts down.
  static void stopTasksIfDue(Daemon daemon, Interrupts interrupts) throws IOException {
    // Each step has its own time limit.
    interrupts.arm(Long.MAX_VALUE);
    try {
      if (isUnderWay()) {
        daemon.stopTasks();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      interrupts.arm();
    }
  }

  private static boolean isUnderWay() throws IOException, InterruptedException {
    Process process;
    try {
      process =
          new ProcessBuilder("systemctl", "is-system-running")
              .redirectError(ProcessBuilder.Redirect.DISCARD)
              .start();
    } catch (IOException noSystemd) {
      return false;
    }
    try (var answer = process.inputReader()) {
      return process.waitFor(ANSWER_SECONDS, TimeUnit.SECONDS)
          && "stopping".equals(answer.readLine());
    } finally {
      process.destroyForcibly();
    }
  }
}
