package dev.skein.worker.runtime.process;

import dev.skein.host.cgroup.Containment;
import dev.skein.host.process.ProcFs;
import dev.skein.host.process.ProcessId;
import dev.skein.host.process.ProcessWatcher;
import dev.skein.worker.runtime.Exit;
import dev.skein.worker.runtime.RunningTask;
import dev.skein.worker.runtime.TaskDirectory;
import dev.skein.worker.runtime.TaskRuntime;
import dev.skein.worker.runtime.TaskSpec;
import dev.skein.worker.runtime.TaskWarnings;
import dev.skein.worker.runtime.log.LogKeeper;
import dev.skein.worker.runtime.log.TaskLog;
import java.io.IOException;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// A started task. The supervisor ends just after it has written the exit code, which reveals the
/// task's end. If the supervisor is killed, the task goes on; its end is still noticed, but its
/// exit code is lost.
///
/// The methods that handle the end run on the watcher's threads, one after another.
final class SupervisedTask {

  private static final Logger LOG = LoggerFactory.getLogger(SupervisedTask.class);

  private final TaskSpec spec;
  private final TaskDirectory directory;
  private final TaskDirectory.@Nullable Started started;
  private final Instant startedAt;
  private final TaskLog log;
  private final Services services;
  private final boolean mayRun;
  private final @Nullable String damage;
  private final CompletableFuture<Exit> exit = new CompletableFuture<>();

  /// A task that has just been started.
  SupervisedTask(
      TaskSpec spec,
      TaskDirectory directory,
      TaskDirectory.Started started,
      TaskLog log,
      Services services)
      throws IOException {
    this(spec, directory, started, log, services, true, null);
  }

  /// @param started the processes, or null when the machine has restarted since
  /// @param mayRun whether the task may have processes
  /// @param damage why the task can't go on, or null
  SupervisedTask(
      TaskSpec spec,
      TaskDirectory directory,
      TaskDirectory.@Nullable Started started,
      TaskLog log,
      Services services,
      boolean mayRun,
      @Nullable String damage)
      throws IOException {
    this.spec = spec;
    this.directory = directory;
    this.started = started;
    this.log = log;
    this.services = services;
    this.mayRun = mayRun;
    this.damage = damage;
    startedAt = directory.startedAt();
  }

  /// The services that all tasks of a runtime share.
  ///
  /// @param closed set when the runtime is closed and must no longer act on tasks
  record Services(
      Containment containment,
      ProcessWatcher watcher,
      LogKeeper logs,
      InstantSource clock,
      AtomicBoolean closed) {}

  String id() {
    return spec.id();
  }

  TaskSpec spec() {
    return spec;
  }

  TaskLog log() {
    return log;
  }

  CompletableFuture<Exit> exit() {
    return exit;
  }

  /// See [TaskRuntime#warnings].
  List<String> warnings() throws IOException {
    return TaskWarnings.of(id(), log, services.containment(), !exit.isDone());
  }

  @Nullable ProcessId main() {
    return started == null ? null : started.main();
  }

  /// The task for the runtime's callers. Its future is a copy, so that callers can't end the task
  /// by completing it.
  RunningTask view() {
    return new RunningTask(
        spec, started == null ? 0 : started.main().pid(), startedAt, exit.copy());
  }

  /// Starts to watch the task.
  void watch() throws IOException {
    if (damage != null) {
      giveUp(damage);
    } else if (started == null) {
      finish("the node restarted while it ran");
    } else {
      if (ProcFs.alive(started.supervisor())) {
        directory.renewExit();
      }
      services.watcher().watch(started.supervisor(), this::supervisorGone);
    }
  }

  private void giveUp(String reason) {
    Thread.ofVirtual().name("task-exit").start(() -> finish(reason));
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
        left = "; processes of it cannot be killed: " + remaining();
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

  private Exit result(boolean ownEnd, String lostReason, String left) {
    try {
      var code = ownEnd ? directory.exitCode() : OptionalInt.empty();
      var oomKilled = services.containment().oomKilled(id());
      var result =
          code.isPresent()
              ? Exit.of(code.getAsInt(), oomKilled, directory.exitedAt())
              : Exit.lost(lostReason, oomKilled, services.clock().instant());
      return left.isEmpty() ? result : result.withMessage(result.message() + left);
    } catch (IOException e) {
      LOG.warn("the exit code of task {} is lost: {}", id(), e.getMessage());
      return Exit.lost(e.getMessage() + left, false, services.clock().instant());
    }
  }

  /// The ids of the remaining processes, for messages.
  String remaining() throws IOException {
    return services.containment().processes(id(), main()).toString();
  }
}
