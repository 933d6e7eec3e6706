package dev.skein.node;

import dev.skein.overlay.NodeNetworks;
import dev.skein.worker.Runtimes;
import dev.skein.worker.runtime.cgroup.Containments;
import dev.skein.worker.secret.MemoryDirectories;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;

/// Cleans up after the tasks of a daemon that was killed or left its swarm: processes, containers,
/// networks and cgroups.
public final class TaskLeftovers {

  private TaskLeftovers() {}

  /// Removes the cgroups of this machine's daemons that are gone with all their tasks.
  public static void sweepCgroups() throws IOException {
    Containments.sweep();
  }

  /// Stops and removes every task of a data directory that no worker uses any more.
  public static void remove(Path dataRoot) throws IOException {
    var files = new DaemonFiles(dataRoot);
    var record = files.readRecord();
    if (record.isEmpty()) {
      return;
    }
    new MemoryDirectories(record.get().getNodeId()).retain(Set.of());
    try (var runtimes =
        Runtimes.open(files.worker(), record.get().getNodeId(), List.of(), SystemClock.STEADY)) {
      runtimes.purge();
    } finally {
      NodeNetworks.purge(record.get().getNodeId());
    }
  }
}
