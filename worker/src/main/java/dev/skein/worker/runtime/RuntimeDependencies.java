package dev.skein.worker.runtime;

import dev.skein.host.cgroup.Freezer;
import dev.skein.host.cgroup.ProcessContainment;
import dev.skein.host.file.Quarantine;
import dev.skein.host.process.ProcFs;
import dev.skein.host.process.ProcessId;
import dev.skein.host.process.ProcessWatcher;
import dev.skein.proto.v1.DriverConfig;
import dev.skein.worker.runtime.log.LogPolicy;
import dev.skein.worker.runtime.log.LogRotator;
import dev.skein.worker.runtime.log.TaskLog;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// What all tasks of one runtime share. Thread-safe.
///
/// @param tasksDirectory has a [TaskDirectory] for each task
/// @param bootId the machine's current boot; tasks from an earlier one no longer run
/// @param ends the pending results of [#endOf]
/// @param clock dates log lines and exits
/// @param closed set when the runtime is closed and must no longer act on tasks
public record RuntimeDependencies(
    Path tasksDirectory,
    String bootId,
    ProcessContainment containment,
    ProcessWatcher watcher,
    Map<ProcessId, CompletableFuture<Void>> ends,
    LogRotator logs,
    InstantSource clock,
    AtomicBoolean closed) {

  private static final Logger LOG = LoggerFactory.getLogger(RuntimeDependencies.class);

  /// Starts one thread that notices exits and one that dates logs.
  ///
  /// @param directory the runtime's own
  public static RuntimeDependencies open(
      Path directory, ProcessContainment containment, LogPolicy logs, InstantSource clock)
      throws IOException {
    var bootId = ProcFs.bootId();
    var watcher = ProcessWatcher.open();
    try {
      return new RuntimeDependencies(
          directory.resolve("tasks"),
          bootId,
          containment,
          watcher,
          new ConcurrentHashMap<>(),
          new LogRotator(logs, clock),
          clock,
          new AtomicBoolean());
    } catch (IOException | RuntimeException e) {
      watcher.close();
      throw e;
    }
  }

  public TaskDirectory directory(String taskId) {
    return new TaskDirectory(tasksDirectory.resolve(taskId));
  }

  /// Completes when a process that serves many tasks has ended, or can't be watched.
  public CompletableFuture<Void> endOf(ProcessId process) throws IOException {
    var end = new CompletableFuture<Void>();
    var known = ends.putIfAbsent(process, end);
    if (known != null) {
      return known;
    }
    Runnable gone =
        () -> {
          ends.remove(process);
          end.complete(null);
        };
    try {
      watcher.watch(process, gone);
    } catch (IOException e) {
      gone.run();
      throw e;
    }
    return end;
  }

  /// Returns what freezes a task, which need not have started.
  public Freezer freezer(String taskId) throws IOException {
    return containment
        .freezer(taskId)
        .orElseThrow(() -> new IOException("this node has no cgroups, so it can't freeze a task"));
  }

  /// The directories of all tasks, without those that were set aside.
  public List<TaskDirectory> directories() throws IOException {
    try (var entries = Files.list(tasksDirectory)) {
      return entries
          .filter(path -> !path.toString().endsWith(Quarantine.SUFFIX))
          .map(TaskDirectory::new)
          .toList();
    } catch (UncheckedIOException e) {
      throw e.getCause();
    }
  }

  /// Opens the log of a task that may run, with the size that its options ask for.
  public TaskLog follow(TaskSpec spec) throws IOException {
    var options = spec.container();
    var directory = directory(spec.id());
    return logs.follow(
        directory.log(),
        directory.times(),
        options == null ? DriverConfig.getDefaultInstance() : options.logDriver());
  }

  /// Ends the threads, and removes the runtime's cgroups if they are empty.
  public void close() {
    closed.set(true);
    watcher.close();
    logs.close();
    try {
      containment.tidy();
    } catch (IOException e) {
      LOG.warn("cannot remove the empty cgroups of this daemon", e);
    }
  }
}
