package dev.skein.worker.vm;

import dev.skein.worker.runtime.process.ProcessRuntime;
import dev.skein.worker.runtime.process.ProcessRuntimeConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/// A node's started VMs, their directories, and the process runtime that supervises them.
/// Thread-safe.
final class VmTable {
  private final Path directory;
  private final String daemonId;
  private final InstantSource clock;
  private final Map<String, RunningVm> vms = new ConcurrentHashMap<>();
  private volatile @Nullable ProcessRuntime supervisor;

  VmTable(Path directory, String daemonId, InstantSource clock) {
    this.directory = directory;
    this.daemonId = daemonId;
    this.clock = clock;
  }

  /// The started VMs by task id. Only [VmLifecycle] changes this map.
  Map<String, RunningVm> started() {
    return vms;
  }

  /// A started VM, which may be arriving. Throws [NoSuchFileException] for an unknown task.
  RunningVm vm(String taskId) throws NoSuchFileException {
    var vm = vms.get(taskId);
    if (vm == null) {
      throw new NoSuchFileException("task " + taskId + " is not on this node");
    }
    return vm;
  }

  /// Whether the VM is started and is a task. An arriving VM is no task yet.
  boolean has(String taskId) {
    return vms.containsKey(taskId) && !Files.exists(directory(taskId).arriving());
  }

  VmDirectory directory(String taskId) {
    return new VmDirectory(directory.resolve("machines").resolve(taskId));
  }

  /// Whether this daemon or an earlier daemon has prepared a VM.
  boolean wasUsed() {
    return Files.exists(directory);
  }

  /// The ids of the tasks that have a directory.
  List<String> directories() throws IOException {
    try (var entries = Files.list(directory.resolve("machines"))) {
      return entries.map(entry -> entry.getFileName().toString()).toList();
    }
  }

  /// Returns the runtime of the VMs' processes, and opens that runtime if necessary.
  synchronized ProcessRuntime processes() throws IOException {
    var present = supervisor;
    if (present == null) {
      Files.createDirectories(directory.resolve("machines"));
      var config = ProcessRuntimeConfig.of(directory, daemonId + ".machines", List.of());
      present = ProcessRuntime.open(config, clock);
      supervisor = present;
    }
    return present;
  }

  /// Returns null until [#processes] has opened the runtime.
  @Nullable ProcessRuntime supervisor() {
    return supervisor;
  }
}
