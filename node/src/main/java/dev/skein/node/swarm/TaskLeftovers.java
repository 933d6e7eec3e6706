package dev.skein.node.swarm;

import dev.skein.host.cgroup.ContainmentDetector;
import dev.skein.node.directory.DaemonFiles;
import dev.skein.node.directory.DaemonLock;
import dev.skein.node.process.SystemClock;
import dev.skein.overlay.NodeNetworks;
import dev.skein.proto.v1.NodeRecord;
import dev.skein.worker.Runtimes;
import dev.skein.worker.TasksWithoutAgent;
import dev.skein.worker.secret.TmpfsDirectories;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;

/// Cleans up after the tasks of a daemon that was killed or left its swarm: processes, containers,
/// networks and cgroups.
public final class TaskLeftovers {

  private TaskLeftovers() {}

  /// Removes the cgroups of this machine's daemons that are gone with all their tasks.
  public static void sweepCgroups() throws IOException {
    ContainmentDetector.sweep();
  }

  /// Stops and removes every task, container and image of a data directory that no worker uses any
  /// more.
  public static void remove(Path dataRoot) throws IOException {
    var files = new DaemonFiles(dataRoot);
    TasksWithoutAgent.endProxies(files.worker());
    var record = files.readRecord();
    if (record.isPresent()) {
      removeSecrets(record.get());
    }
    var id = files.keptDaemonId().or(() -> record.map(NodeRecord::getNodeId));
    if (id.isEmpty()) {
      return;
    }
    try (var runtimes = Runtimes.open(files.worker(), id.get(), List.of(), SystemClock.STEADY)) {
      runtimes.purge();
    } finally {
      NodeNetworks.purge(id.get());
    }
  }

  /// The processes of a data directory's HTTP proxy.
  public static List<Long> proxies(Path dataRoot) throws IOException {
    return TasksWithoutAgent.proxies(new DaemonFiles(dataRoot).worker());
  }

  static void removeSecrets(NodeRecord record) throws IOException {
    new TmpfsDirectories(record.getNodeId()).retain(Set.of());
  }

  /// Removes the one-off containers, local networks and images of a node outside a swarm. Its
  /// volumes stay.
  ///
  /// @throws IOException if a daemon uses the directory, or the node is in a swarm
  public static void purge(Path dataRoot) throws IOException {
    if (!Files.isDirectory(dataRoot)) {
      throw new IOException(dataRoot + " is no directory: give the node's --data-root");
    }
    var files = new DaemonFiles(dataRoot);
    try (var _ = DaemonLock.take(files.lock())) {
      if (files.readRecord().isPresent()) {
        throw new IOException(
            "this node is in a swarm: start its daemon, and run \"skein swarm leave\" first");
      }
      remove(dataRoot);
      files.dropDaemonId();
    }
  }
}
