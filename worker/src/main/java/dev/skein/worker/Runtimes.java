package dev.skein.worker;

import static java.util.Objects.requireNonNull;

import dev.skein.host.process.MemoryGuard;
import dev.skein.host.process.ProcessId;
import dev.skein.model.service.RuntimeKind;
import dev.skein.worker.runtime.TaskRuntime;
import dev.skein.worker.runtime.container.ContainerRuntime;
import dev.skein.worker.runtime.container.ContainerRuntimeConfig;
import dev.skein.worker.runtime.process.ProcessRuntime;
import dev.skein.worker.runtime.process.ProcessRuntimeConfig;
import dev.skein.worker.vm.VmRuntime;
import dev.skein.worker.volume.lease.NodeLeases;
import dev.skein.worker.volume.store.VolumeStore;
import java.io.IOException;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The daemon's task runtimes, one of each kind. Thread-safe.
public final class Runtimes implements AutoCloseable {

  private static final Logger LOG = LoggerFactory.getLogger(Runtimes.class);

  private final Map<String, TaskRuntime> byName = new TreeMap<>();
  private final String daemonId;
  private volatile @Nullable Thread memoryGuard;

  private Runtimes(String daemonId) {
    this.daemonId = daemonId;
  }

  /// Opens all runtimes. Adopt the tasks of each next, or [#purge] them.
  ///
  /// @param directory the worker's directory, absolute; `volumes` lies beside it and outlives it
  /// @param daemonId separates the daemons of one machine; stays the same when a daemon restarts
  /// @param programs directories where processes find programs, after the system's own
  /// @throws IOException if the directory can't be used, or the system lacks something that
  ///   processes need
  public static Runtimes open(
      Path directory, String daemonId, List<Path> programs, InstantSource clock)
      throws IOException {
    var runtimes = new Runtimes(daemonId);
    try {
      for (var kind : RuntimeKind.values()) {
        var own = directory.resolve(kind.id());
        runtimes.byName.put(
            kind.id(),
            switch (kind) {
              case PROCESS ->
                  ProcessRuntime.open(ProcessRuntimeConfig.of(own, daemonId, programs), clock);
              case CONTAINER ->
                  ContainerRuntime.open(
                      ContainerRuntimeConfig.of(own, directory.resolveSibling("volumes"), daemonId),
                      clock);
              case VM -> new VmRuntime(own, daemonId, runtimes.containers(), clock);
            });
      }
      runtimes.memoryGuard = MemoryGuard.start(runtimes::killForMemory);
      return runtimes;
    } catch (IOException | RuntimeException e) {
      runtimes.close();
      throw e;
    }
  }

  private void killForMemory(ProcessId process) throws IOException {
    for (var runtime : all()) {
      runtime.killForMemory(process);
    }
  }

  /// The runtimes by the name that task templates use, in a fixed order.
  Map<String, TaskRuntime> byName() {
    return Collections.unmodifiableMap(byName);
  }

  Collection<TaskRuntime> all() {
    return byName().values();
  }

  /// The runtime that also has the node's images, volumes and one-off containers.
  ContainerRuntime containers() {
    return (ContainerRuntime) requireNonNull(byName.get(RuntimeKind.CONTAINER.id()));
  }

  VmRuntime machines() {
    return (VmRuntime) requireNonNull(byName.get(RuntimeKind.VM.id()));
  }

  VolumeStore volumes() {
    return containers().volumes();
  }

  /// Adopts the one-off containers, and removes the tasks of a swarm that the node has left. A task
  /// that can't be removed now is tried again by the next worker.
  void adoptWithoutTasks() throws IOException {
    abandonLeases();
    for (var runtime : all()) {
      var tasks = new ArrayList<>(runtime.adopt().keySet());
      if (runtime instanceof VmRuntime machines) {
        machines.arriving().forEach(machine -> tasks.add(machine.id()));
      }
      for (var task : tasks) {
        try {
          runtime.remove(task);
        } catch (IOException e) {
          LOG.warn("cannot remove task {} of the former swarm: {}", task, e.getMessage());
        }
      }
    }
  }

  private void abandonLeases() {
    try {
      NodeLeases.abandon(daemonId, containers(), machines());
    } catch (IOException e) {
      LOG.warn("a task of the former swarm stays fenced: {}", e.getMessage());
    }
  }

  /// See [TaskRuntime#purge]. A runtime that fails does not keep the others from it.
  public void purge() throws IOException {
    abandonLeases();
    IOException failure = null;
    // Machines hold images, which go with the containers.
    for (var runtime : List.copyOf(all()).reversed()) {
      try {
        runtime.purge();
      } catch (IOException e) {
        failure = failure == null ? e : failure;
      }
    }
    if (failure != null) {
      throw failure;
    }
  }

  @Override
  public void close() {
    var guard = memoryGuard;
    if (guard != null) {
      guard.interrupt();
    }
    all().forEach(TaskRuntime::close);
  }
}
