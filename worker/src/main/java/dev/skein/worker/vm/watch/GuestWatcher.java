package dev.skein.worker.vm.watch;

import dev.skein.overlay.TaskNetwork;
import dev.skein.proto.v1.GuestReport;
import dev.skein.worker.vm.VmRuntime;
import java.io.IOException;
import java.time.InstantSource;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Gives each guest of this node a [GuestWatch] on a virtual thread. Thread-safe.
public final class GuestWatcher {
  private static final Logger LOG = LoggerFactory.getLogger(GuestWatcher.class);

  private final VmRuntime machines;
  private final TaskNetwork networks;
  private final InstantSource clock;
  private final BiConsumer<String, GuestReport> results;
  private final Set<String> watched = ConcurrentHashMap.newKeySet();

  /// @param results gets a task's id, and each report that differs from the one before
  public GuestWatcher(
      VmRuntime machines,
      TaskNetwork networks,
      InstantSource clock,
      BiConsumer<String, GuestReport> results) {
    this.machines = machines;
    this.networks = networks;
    this.clock = clock;
    this.results = results;
  }

  /// Watches a guest until its QEMU ends or the runtime closes. Can be repeated; does not block.
  ///
  /// @param known what an earlier daemon or the guest's previous node has reported
  public void watch(String taskId, GuestReport known) {
    if (machines.runs(taskId) && watched.add(taskId)) {
      Thread.ofVirtual().name("guest-watch").start(() -> run(taskId, known));
    }
  }

  private void run(String id, GuestReport known) {
    try {
      var network = networks.ownNetwork(id).orElse(null);
      new GuestWatch(machines.vm(id), network, clock, known).run(it -> results.accept(id, it));
    } catch (IOException | InterruptedException e) {
      LOG.debug("the guest of task {} is no longer watched", id, e);
    } finally {
      watched.remove(id);
    }
  }
}
