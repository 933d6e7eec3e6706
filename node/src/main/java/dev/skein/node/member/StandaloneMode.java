package dev.skein.node.member;

import dev.skein.host.oci.NodeImages;
import dev.skein.node.directory.DaemonFiles;
import dev.skein.state.IdSource;
import dev.skein.worker.StandaloneWorker;
import io.grpc.Channel;
import java.io.IOException;
import java.security.SecureRandom;
import org.jspecify.annotations.Nullable;

/// The worker of a node outside a swarm. It serves the node's images, volumes and one-off
/// containers, and starts with their first use. A member's worker takes them over as it does after
/// a restart, and hands them back when the node leaves.
///
/// Only [NodeLifecycle]'s thread calls methods other than [#local].
public final class StandaloneMode {
  private final DaemonFiles files;
  private final LocalWorkers workers;
  private final SecureRandom random;
  private volatile @Nullable StandaloneWorker worker;

  public StandaloneMode(DaemonFiles files, LocalWorkers workers, SecureRandom random) {
    this.files = files;
    this.workers = workers;
    this.random = random;
  }

  /// The way to the worker's services; null while it does not run.
  public @Nullable Channel local() {
    var running = worker;
    return running == null ? null : running.local();
  }

  /// Returns the worker's images, or null while the worker does not run.
  public @Nullable NodeImages packedImages() {
    var running = worker;
    return running == null ? null : running.packedImages();
  }

  /// Starts the worker if the node has something to look after.
  public void resume() throws IOException {
    if (files.keptDaemonId().isPresent()) {
      start();
    }
  }

  /// Starts the worker unless it runs.
  public void start() throws IOException {
    if (worker == null) {
      var id = files.keptDaemonId().orElseGet(new IdSource(random)::next);
      files.keepDaemonId(id);
      worker = workers.startAlone(id);
    }
  }

  /// Stops the worker. Its containers keep running.
  public void stop() {
    var running = worker;
    worker = null;
    if (running != null) {
      running.close();
    }
  }

  /// Makes way for a member's worker. A node that has nothing to hand over drops its id, so that
  /// its namespace in containerd and its cgroups are named after the new member.
  public void handOver() throws IOException {
    var ran = worker != null;
    stop();
    if (ran && !StandaloneWorker.hasContent(files.worker())) {
      files.dropDaemonId();
    }
  }
}
