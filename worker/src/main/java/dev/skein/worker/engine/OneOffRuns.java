package dev.skein.worker.engine;

import static dev.skein.common.text.InputChecks.require;

import dev.skein.common.time.Times;
import dev.skein.common.time.Wait;
import dev.skein.proto.v1.ContainerInfo;
import dev.skein.proto.v1.ContainerState;
import dev.skein.worker.runtime.RuntimeRejection;
import dev.skein.worker.runtime.StartResources;
import dev.skein.worker.runtime.container.ContainerAccess;
import dev.skein.worker.runtime.container.ContainerRuntime;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Starts one-off containers, and after each end restarts the container or tidies up. Thread-safe.
final class OneOffRuns {
  private static final Logger LOG = LoggerFactory.getLogger(OneOffRuns.class);

  /// Docker's exit code for a container that could not be started.
  private static final int NOT_STARTED = 128;

  private static final Duration RETRY = Duration.ofSeconds(1);

  private final OneOffContainers oneOffs;
  private final ContainerRuntime runtime;
  private final OneOffNetworks networks;
  private final ContainerEvents events;

  /// The containers that a user has stopped since their last start.
  private final Set<String> stopped = ConcurrentHashMap.newKeySet();

  /// The thread that is to restart a container. Any other has been overtaken.
  private final Map<String, Thread> restarts = new ConcurrentHashMap<>();

  private final Map<String, Duration> delays = new ConcurrentHashMap<>();

  /// The containers whose end could not be recorded yet.
  private final Set<String> unsettled = ConcurrentHashMap.newKeySet();

  private volatile boolean closed;

  OneOffRuns(
      OneOffContainers oneOffs,
      ContainerRuntime runtime,
      OneOffNetworks networks,
      ContainerEvents events) {
    this.oneOffs = oneOffs;
    this.runtime = runtime;
    this.networks = networks;
    this.events = events;
  }

  private ContainerState state(String id) {
    return ContainerInfos.state(runtime.access().find(id).orElse(null));
  }

  /// An [OneOffContainers.Change] that starts a container unless it runs.
  void start(ContainerInfo container) throws IOException, RuntimeRejection, InterruptedException {
    var id = container.getId();
    if (state(id).getRunning()) {
      return;
    }
    forget(id);
    try {
      run(oneOffs.record(id).toBuilder().clearRestartCount().build());
    } catch (IOException | RuntimeRejection | RuntimeException e) {
      tidy(oneOffs.record(id), e);
      throw e;
    }
    noteRestarted(id);
  }

  private void noteRestarted(String id) throws IOException {
    var record = oneOffs.record(id).toBuilder();
    if (record.getState().getRestarting()) {
      record.getStateBuilder().clearRestarting();
      oneOffs.save(record.build());
    }
  }

  /// Drops what is known of a container's earlier runs.
  void forget(String id) {
    stopped.remove(id);
    restarts.remove(id);
    delays.remove(id);
  }

  private void run(ContainerInfo record)
      throws IOException, RuntimeRejection, InterruptedException {
    try {
      require(!closed, "the daemon is shutting down");
      var task = DockerRunOptions.task(record);
      var joined = networks.join(record);
      var running = record.toBuilder().setNetworkSettings(joined.settings());
      running.getStateBuilder().setRunning(true).clearError();
      oneOffs.save(running.build());
      runtime
          .access()
          .start(
              task,
              record.getImage(),
              StartResources.of(joined.network()),
              record.getHostConfig().getConsoleSizeList());
    } catch (IOException | RuntimeRejection | RuntimeException e) {
      // Attached and waiting clients must not wait for a start.
      events.publish(record, "die", Map.of("exitCode", Integer.toString(NOT_STARTED)));
      throw e;
    }
  }

  /// Keeps the restart policy from starting a container that a user stops.
  void keepStopped(String id) {
    if (ContainerAccess.isOneOff(id)) {
      stopped.add(id);
    }
  }

  /// Whether a restart has overtaken [#keepStopped].
  boolean runsUnwanted(String id) {
    return stopped.contains(id) && state(id).getRunning();
  }

  /// Goes on with a container of an earlier daemon.
  void adopt(String id) {
    change(
        id,
        container -> {
          var record = oneOffs.record(id);
          if (networks.overlays().isOutsideSwarm() && OneOffContainers.holdsNetworks(record)) {
            var rest = networks.withoutOverlays(record);
            if (!rest.equals(record.getNetworkSettings())) {
              oneOffs.reconnect(id, rest);
            }
          }
          if (!OneOffContainers.holdsNetworks(record)
              && RestartPolicies.isAlways(record.getHostConfig())
              && runtime.access().find(id).isPresent()) {
            restartLater(record, Duration.ZERO);
          } else {
            settle(container);
          }
        });
  }

  /// Restarts a container that has ended, or frees what it needs only while it runs.
  void ended(String id) {
    change(id, this::settle);
  }

  private void change(String id, OneOffContainers.Change change) {
    try {
      oneOffs.change(id, change);
    } catch (NoSuchFileException e) {
      forget(id);
      unsettled.remove(id);
    } catch (IOException e) {
      if (unsettled.add(id)) {
        LOG.warn("cannot tidy up after container {} yet: {}", id, e.getMessage());
        Thread.startVirtualThread(() -> settleLater(id));
      }
    } catch (RuntimeRejection | InterruptedException | RuntimeException e) {
      unsettled.remove(id);
      LOG.warn("cannot tidy up after container {}: {}", id, e.getMessage());
    }
  }

  /// Tries until the container's file can be written, as after a full disk has got room again.
  private void settleLater(String id) {
    while (!closed && unsettled.contains(id) && Wait.pause(RETRY)) {
      change(
          id,
          container -> {
            if (!closed) {
              settle(container);
            }
            unsettled.remove(id);
          });
    }
  }

  private void settle(ContainerInfo container) throws IOException {
    var id = container.getId();
    var record = oneOffs.record(id);
    var state = state(id);
    if (state.getRunning() || !OneOffContainers.holdsNetworks(record)) {
      return;
    }
    var due =
        (record.getState().getRestarting() && RestartPolicies.isSet(record.getHostConfig()))
            || RestartPolicies.restarts(record, state.getExitCode());
    if (!due || stopped.contains(id)) {
      restarts.remove(id);
      tidy(record, null);
    } else if (!restarts.containsKey(id)) {
      restartLater(
          record,
          Duration.between(
              Times.instant(state.getStartedAt()), Times.instant(state.getFinishedAt())));
    }
  }

  /// @param run how long the container ran
  private void restartLater(ContainerInfo record, Duration run) throws IOException {
    var id = record.getId();
    oneOffs.save(OneOffContainers.restarting(record));
    var delay = RestartPolicies.delay(delays.getOrDefault(id, Duration.ZERO), run);
    delays.put(id, delay);
    restarts.put(
        id,
        Thread.startVirtualThread(() -> {
          Wait.pauseUninterruptibly(delay);
          change(id, this::restart);
        }));
  }

  /// A start that fails is tried again: after a boot, the managers or a mount may come late.
  private void restart(ContainerInfo container) throws IOException, InterruptedException {
    var id = container.getId();
    if (!restarts.remove(id, Thread.currentThread()) || closed) {
      return;
    }
    var before = oneOffs.record(id);
    if (stopped.contains(id) || !RestartPolicies.isSet(before.getHostConfig())) {
      tidy(before, null);
      return;
    }
    var record = before.toBuilder().setRestartCount(before.getRestartCount() + 1).build();
    try {
      run(record);
    } catch (IOException | RuntimeRejection | RuntimeException e) {
      LOG.warn("container {} could not be restarted: {}", id, e.getMessage());
      if (RestartPolicies.restarts(record, NOT_STARTED)) {
        restartLater(left(record, e), Duration.ZERO);
      } else {
        tidy(record, e);
      }
      return;
    }
    noteRestarted(id);
  }

  /// @param failure why it did not start, or null
  private void tidy(ContainerInfo record, @Nullable Exception failure) throws IOException {
    if (record.getHostConfig().getAutoRemove()) {
      oneOffs.remove(record, true);
      forget(record.getId());
    } else {
      oneOffs.save(left(record, failure));
    }
  }

  /// Takes a container out of its networks.
  private ContainerInfo left(ContainerInfo record, @Nullable Exception failure) {
    return record.toBuilder()
        .setState(
            ContainerState.newBuilder()
                .setError(failure == null ? "" : String.valueOf(failure.getMessage())))
        .setNetworkSettings(networks.leave(record))
        .build();
  }

  /// Starts nothing any more. The next daemon makes the restarts that are due.
  void close() {
    closed = true;
  }

  boolean isClosed() {
    return closed;
  }

  /// Stops all containers, each by its signal and grace period. The next daemon starts those that
  /// have a restart policy.
  void stopAll() {
    close();
    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      // A copy may hold the lock of a container that does not run.
      oneOffs.ids().stream()
          .filter(id -> state(id).getRunning())
          .forEach(id -> threads.execute(() -> change(id, this::shutDown)));
    }
  }

  private void shutDown(ContainerInfo container) throws IOException {
    var id = container.getId();
    var run = runtime.access().find(id).orElse(null);
    if (run == null || run.exit().isDone()) {
      return;
    }
    try {
      if (RestartPolicies.isSet(container.getHostConfig()) && !stopped.contains(id)) {
        oneOffs.save(OneOffContainers.restarting(oneOffs.record(id)));
      }
    } finally {
      runtime.stop(id, null, run.spec().stopGrace()).join();
    }
    settle(container);
  }
}
