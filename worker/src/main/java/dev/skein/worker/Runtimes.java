package dev.skein.worker;

import dev.skein.worker.runtime.TaskRuntime;
import dev.skein.worker.runtime.container.ContainerRuntime;
import dev.skein.worker.runtime.container.ContainerRuntimeConfig;
import dev.skein.worker.runtime.process.ProcessRuntime;
import dev.skein.worker.runtime.process.ProcessRuntimeConfig;
import dev.skein.worker.volume.VolumeStore;
import java.io.IOException;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The daemon's task runtimes: processes and containers. Thread-safe.
public final class Runtimes implements AutoCloseable {

  private static final Logger LOG = LoggerFactory.getLogger(Runtimes.class);

  private final ProcessRuntime processes;
  private final ContainerRuntime containers;

  private Runtimes(ProcessRuntime processes, ContainerRuntime containers) {
    this.processes = processes;
    this.containers = containers;
  }

  /// Opens both runtimes. Adopt the tasks of each next, or [#purge] them.
  ///
  /// @param directory the worker's directory, absolute; `volumes` lies beside it and outlives it
  /// @param daemonId separates the daemons of one machine; stays the same when a daemon restarts
  /// @param programs directories where processes find programs, after the system's own
  /// @throws IOException if the directory can't be used, or the system lacks something that
  ///     processes need
  public static Runtimes open(
      Path directory, String daemonId, List<Path> programs, InstantSource clock)
      throws IOException {
    var processes =
        ProcessRuntime.open(
            ProcessRuntimeConfig.of(directory.resolve("process"), daemonId).withPrograms(programs),
            clock);
    try {
      return new Runtimes(
          processes,
          ContainerRuntime.open(
              ContainerRuntimeConfig.of(
                  directory.resolve("container"), directory.resolveSibling("volumes"), daemonId),
              clock));
    } catch (IOException | RuntimeException e) {
      processes.close();
      throw e;
    }
  }

  /// The runtimes by the name that task templates use, in a fixed order.
  Map<String, TaskRuntime> byName() {
    return new TreeMap<>(Map.of(processes.name(), processes, containers.name(), containers));
  }

  VolumeStore volumes() {
    return containers.volumes();
  }

  ContainerRuntime containers() {
    return containers;
  }

  Collection<TaskRuntime> all() {
    return byName().values();
  }

  ProcessRuntime processes() {
    return processes;
  }

  /// Adopts the one-off containers, and removes the tasks of a swarm that the node has left. A
  /// task that can't be removed now is tried again by the next worker.
  void adoptWithoutTasks() throws IOException {
    for (var runtime : all()) {
      for (var task : runtime.adopt().keySet()) {
        try {
          runtime.remove(task);
        } catch (IOException e) {
          LOG.warn("cannot remove task {} of the former swarm: {}", task, e.getMessage());
        }
      }
    }
  }

  /// Ends and removes all tasks of a daemon that is gone for good, and everything else it left on
  /// the machine.
  public void purge() throws IOException {
    try {
      for (var task : processes.adopt().keySet()) {
        processes.remove(task);
      }
    } finally {
      containers.purge();
    }
  }

  @Override
  public void close() {
    all().forEach(TaskRuntime::close);
  }
}
