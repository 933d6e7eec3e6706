package dev.skein.worker.runtime.process;

import dev.skein.host.process.ProcFs;
import dev.skein.host.process.ProcessId;
import dev.skein.host.process.Signal;
import dev.skein.host.process.Signals;
import dev.skein.worker.runtime.RuntimeDependencies;
import dev.skein.worker.runtime.StartedTask;
import dev.skein.worker.runtime.TaskDirectory;
import dev.skein.worker.runtime.TaskExit;
import dev.skein.worker.runtime.TaskRuntime;
import dev.skein.worker.runtime.TaskSpec;
import dev.skein.worker.runtime.log.TaskLog;
import java.io.IOException;
import java.util.OptionalInt;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// A started task. The supervisor ends just after it has written the exit code, which reveals the
/// task's end. If the supervisor is killed, the task goes on; its end is still noticed, but its
/// exit code is lost.
///
/// The methods that handle the end run on the watcher's threads, one after another.
final class SupervisedTask extends StartedTask {

  private static final Logger LOG = LoggerFactory.getLogger(SupervisedTask.class);

  private final TaskDirectory.@Nullable Started started;
  private final boolean mayRun;
  private final @Nullable String damage;

  /// @param started the processes, or null when the host has restarted since
  /// @param mayRun whether the task may have processes
  /// @param damage why the task can't go on, or null
  SupervisedTask(
      TaskSpec spec,
      TaskDirectory.@Nullable Started started,
      TaskLog log,
      RuntimeDependencies services,
      boolean mayRun,
      @Nullable String damage)
      throws IOException {
    super(spec, started == null ? 0 : started.main().pid(), log, services);
    this.started = started;
    this.mayRun = mayRun;
    this.damage = damage;
  }

  @Override
  public @Nullable ProcessId main() {
    return started == null ? null : started.main();
  }

  @Override
  protected void signal(Signal signal) throws IOException {
    if (started != null && runs()) {
      Signals.send(started.main(), signal);
    }
  }

  @Override
  protected void kill() throws IOException {
    services.containment().killAll(id(), main(), TaskRuntime.KILL_TIMEOUT);
  }

  /// Starts to watch the task.
  void watch() throws IOException {
    if (damage != null) {
      Thread.ofVirtual().name("task-exit").start(() -> finish(damage));
    } else if (started == null) {
      finish("the node restarted while it ran");
    } else {
      if (ProcFs.alive(started.supervisor())) {
        directory.renewExit();
      }
      services.watcher().watch(started.supervisor(), this::supervisorGone);
    }
  }

  private void supervisorGone() {
    if (services.closed().get()) {
      // The next runtime will notice the end.
      return;
    }
    try {
      var main = main();
      if (main == null || directory.exitCode().isPresent() || !ProcFs.alive(main)) {
        finish("its supervisor was killed");
      } else {
        LOG.warn("the supervisor of task {} was killed: its exit code will be lost", id());
        services.watcher().watch(main, () -> finish("its supervisor was killed"));
      }
    } catch (IOException e) {
      finish(String.valueOf(e.getMessage()));
    }
  }

  /// Kills the task's remaining processes, then reports its end. A task ends with its main process,
  /// as in a container.
  private void finish(String lostReason) {
    if (services.closed().get()) {
      return;
    }
    var left = "";
    // The exit code of a task that is killed because of its damage would hide the reason.
    var ownEnd = damage == null || hasEnded();
    try {
      if (mayRun && !services.containment().killAll(id(), main(), TaskRuntime.KILL_TIMEOUT)) {
        left = "; processes of it cannot be killed: " + processes();
      }
      services.logs().end(log);
    } catch (IOException e) {
      LOG.error("cannot clean up after task {}", id(), e);
      left = "; cleaning up after it failed: " + e.getMessage();
    }
    exit.complete(result(ownEnd, lostReason, left));
  }

  private boolean hasEnded() {
    try {
      return directory.hasEnded();
    } catch (IOException e) {
      LOG.debug("task {}", id(), e);
      return false;
    }
  }

  private TaskExit result(boolean ownEnd, String lostReason, String left) {
    try {
      var code = ownEnd ? directory.exitCode() : OptionalInt.empty();
      var oomKilled = oomKilled();
      var result =
          code.isPresent()
              ? TaskExit.of(code.getAsInt(), oomKilled, directory.exitedAt())
              : TaskExit.lost(lostReason, oomKilled, services.clock().instant());
      return left.isEmpty() ? result : result.withMessage(result.message() + left);
    } catch (IOException e) {
      LOG.warn("the exit code of task {} is lost: {}", id(), e.getMessage());
      return TaskExit.lost(e.getMessage() + left, false, services.clock().instant());
    }
  }
}
