package dev.skein.bench.assign;

import dev.skein.host.cgroup.TaskUsage;
import dev.skein.host.process.Signal;
import dev.skein.model.service.RuntimeKind;
import dev.skein.worker.runtime.RunningTask;
import dev.skein.worker.runtime.RuntimeDescription;
import dev.skein.worker.runtime.TaskExit;
import dev.skein.worker.runtime.TaskRuntime;
import dev.skein.worker.runtime.TaskSpec;
import dev.skein.worker.runtime.log.LogOptions;
import dev.skein.worker.runtime.log.LogReader;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// A runtime without real tasks: they run at once, until they are stopped.
final class SimulatedRuntime implements TaskRuntime {
  private final RuntimeKind kind;
  private final InstantSource clock;
  private final Map<String, RunningTask> tasks = new ConcurrentHashMap<>();

  SimulatedRuntime(RuntimeKind kind, InstantSource clock) {
    this.kind = kind;
    this.clock = clock;
  }

  @Override
  public RuntimeKind kind() {
    return kind;
  }

  @Override
  public RuntimeDescription describe() {
    return new RuntimeDescription("", List.of());
  }

  @Override
  public Fetched fetch(String taskId, List<String> images, Consumer<String> progress) {
    return spec -> given -> start(spec.with(given));
  }

  private RunningTask start(TaskSpec spec) {
    var running = new RunningTask(spec, 1, clock.instant(), new CompletableFuture<>());
    tasks.put(spec.id(), running);
    return running;
  }

  @Override
  public Map<String, RunningTask> adopt() {
    return Map.of();
  }

  @Override
  public boolean has(String taskId) {
    return tasks.containsKey(taskId);
  }

  @Override
  public CompletableFuture<TaskExit> stop(String taskId, @Nullable Signal signal, Duration grace) {
    var exit = TaskExit.of(0, false, clock.instant());
    var running = tasks.get(taskId);
    if (running == null) {
      return CompletableFuture.completedFuture(exit);
    }
    running.exit().complete(exit);
    return running.exit();
  }

  @Override
  public void remove(String taskId) {
    tasks.remove(taskId);
  }

  @Override
  public TaskUsage usage(String taskId) throws IOException {
    throw new NoSuchFileException(taskId);
  }

  @Override
  public LogReader logs(String taskId, LogOptions options) throws IOException {
    throw new NoSuchFileException(taskId);
  }

  @Override
  public void close() {}
}
