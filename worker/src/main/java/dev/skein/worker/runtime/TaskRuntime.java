package dev.skein.worker.runtime;

import dev.skein.host.cgroup.TaskUsage;
import dev.skein.host.process.ProcessId;
import dev.skein.host.process.Signal;
import dev.skein.model.service.RuntimeKind;
import dev.skein.proto.v1.AssignedTask;
import dev.skein.proto.v1.Console;
import dev.skein.proto.v1.ExecRun;
import dev.skein.proto.v1.Guest;
import dev.skein.worker.runtime.log.LogOptions;
import dev.skein.worker.runtime.log.LogReader;
import dev.skein.worker.runtime.log.TaskLog;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Runs a node's tasks in one way. The agent moves a task through [#fetch], the two handles that
/// follow from it, [#stop] and [#remove]; a runtime never restarts a task by itself.
///
/// Thread-safe, and calls for different tasks run in parallel; the caller orders the calls for one
/// task. Every method may block for some milliseconds on files or processes, so call it from a
/// virtual thread and never from an event loop.
///
/// Closing a runtime releases its threads and leaves the tasks running. The next runtime on the
/// same directory takes them over with [#adopt].
public interface TaskRuntime extends AutoCloseable {

  RuntimeKind kind();

  /// The features that this runtime enforces on this node, and the reasons for those that it can't.
  RuntimeDescription describe();

  /// Brings the images of a task here, if the runtime has images. May take minutes. Fails soon when
  /// its thread is interrupted.
  ///
  /// @param images as [dev.skein.model.task.TaskImages] lists them
  /// @param progress receives progress messages now and then, on any thread
  Fetched fetch(String taskId, List<String> images, Consumer<String> progress) throws IOException;

  /// As [#fetch], but asks no registry for the task's own image. A runtime with images overrides
  /// it.
  default Fetched fetchWithoutPull(String taskId, List<String> images, Consumer<String> progress)
      throws IOException {
    return fetch(taskId, images, progress);
  }

  /// A task whose image is here.
  interface Fetched {
    /// Checks that the task can run here, and makes its files.
    ///
    /// Throws [RuntimeRejection] when this node can't run the specification. The message names the
    /// invalid value and what to do. Nothing is left behind then.
    Prepared prepare(TaskSpec spec) throws RuntimeRejection, IOException;
  }

  /// A task that can start once. Its files stay until [#remove], whether or not it starts.
  interface Prepared {
    /// Adds what a VM's disk remembers to the guest for which its network is about to be made.
    default Guest complete(Guest asked, AssignedTask task) throws RuntimeRejection, IOException {
      return asked;
    }

    /// Returns when the task's first process is about to execute the command. If that fails, the
    /// task ends at once with code 126 or 127, and its log says why.
    RunningTask start(StartResources given) throws RuntimeRejection, IOException;
  }

  /// Takes over every task that an earlier runtime on this directory started, running or ended, by
  /// task id. Call it once, before anything else. Removes tasks that were never started, and
  /// leftovers without a task. Ends a task with damaged files; its exit says why.
  Map<String, RunningTask> adopt() throws IOException;

  /// Whether the task was started here and is not removed.
  boolean has(String taskId);

  /// The runtime that [#has] a task. Throws [NoSuchFileException] if none has it.
  static TaskRuntime holding(Collection<TaskRuntime> runtimes, String taskId)
      throws NoSuchFileException {
    return runtimes.stream()
        .filter(runtime -> runtime.has(taskId))
        .findFirst()
        .orElseThrow(() -> new NoSuchFileException("task " + taskId + " is not on this node"));
  }

  /// Sends `signal` to the main process, or [TaskSpec#stopSignal] when it is null, and kills the
  /// rest of the task after `grace`. Completes with the exit when the whole process tree has ended,
  /// or exceptionally when a process survives SIGKILL for [#KILL_TIMEOUT].
  CompletableFuture<TaskExit> stop(String taskId, @Nullable Signal signal, Duration grace);

  /// Runs a command beside a task's main process, with the task's user, directory, environment and
  /// limits. Blocks until the command has ended or `timeout` is over, then kills every process that
  /// the command started.
  ///
  /// Throws [NoSuchFileException] for a task that does not run.
  default CommandResult exec(String taskId, List<String> command, Duration timeout)
      throws RuntimeRejection, IOException, InterruptedException {
    throw new RuntimeRejection(kind().plural() + " can't run commands");
  }

  /// Starts a user's command in a task. A runtime with [RuntimeKind.Trait#EXEC] overrides both
  /// forms.
  ///
  /// Throws [NoSuchFileException] for a task that does not run.
  default ExecProcess exec(ExecRun run) throws RuntimeRejection, IOException {
    throw new RuntimeRejection(kind().plural() + " can't run commands");
  }

  /// Connects a user with a virtual machine's serial port or screen.
  ///
  /// Throws [NoSuchFileException] for a task that does not run.
  default ExecProcess console(String taskId, Console console) throws RuntimeRejection, IOException {
    throw new RuntimeRejection(kind().plural() + " have no console: use skein exec");
  }

  /// Waits while the task is frozen or fenced. Returns something else after each freeze.
  default @Nullable Object awaitThaw(String taskId) throws InterruptedException {
    return null;
  }

  /// Kills the rest of the task and removes its processes, cgroups, files and logs. Does nothing
  /// for an unknown task.
  void remove(String taskId) throws IOException;

  /// The task's current usage. Throws [NoSuchFileException] for an unknown task.
  TaskUsage usage(String taskId) throws IOException;

  /// Reads the task's output. Throws [NoSuchFileException] for an unknown task.
  LogReader logs(String taskId, LogOptions options) throws IOException;

  /// The log of a task that this runtime [#has], and otherwise null.
  default @Nullable TaskLog log(String taskId) {
    return null;
  }

  /// What the user should know about tasks although they did not fail for it, by task id. Each
  /// warning says what to do.
  default Map<String, List<String>> warnings() throws IOException {
    return Map.of();
  }

  /// The ids of the tasks that still run although a process of theirs was killed for lack of
  /// memory.
  default List<String> memoryKillSurvivors() throws IOException {
    return List.of();
  }

  /// Kills the process if it belongs to a task, which then counts as out of memory.
  default void killForMemory(ProcessId process) throws IOException {}

  /// Ends and removes all tasks of a daemon that is gone for good, and everything else that the
  /// runtime left on the machine. Call nothing else but [#close].
  default void purge() throws IOException {
    for (var task : adopt().keySet()) {
      remove(task);
    }
  }

  @Override
  void close();

  /// How long [#stop] waits for processes to die of SIGKILL. Only a process stuck in the kernel
  /// (state D) takes longer than some milliseconds.
  Duration KILL_TIMEOUT = Duration.ofSeconds(10);
}
