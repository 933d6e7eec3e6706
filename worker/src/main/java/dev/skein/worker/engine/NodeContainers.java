package dev.skein.worker.engine;

import dev.skein.common.text.InputChecks;
import dev.skein.common.time.Times;
import dev.skein.model.container.ContainerRefs;
import dev.skein.proto.v1.ContainerInfo;
import dev.skein.proto.v1.HealthState;
import dev.skein.proto.v1.NetworkSettings;
import dev.skein.proto.v1.TaskStatus;
import dev.skein.proto.v1.UnconfirmedContainer;
import dev.skein.worker.agent.health.OneOffHealthChecks;
import dev.skein.worker.agent.task.WorkerTask;
import dev.skein.worker.local.BlockingCalls;
import dev.skein.worker.runtime.RunningTask;
import dev.skein.worker.runtime.TaskExit;
import dev.skein.worker.runtime.container.ContainerAccess;
import dev.skein.worker.runtime.container.ContainerRuntime;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.function.BiFunction;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// All containers of this node: those of tasks, and one-off ones. Thread-safe.
final class NodeContainers implements ContainerAccess.Listener {
  private static final Logger LOG = LoggerFactory.getLogger(NodeContainers.class);
  private static final Map<HealthState, String> HEALTH_EVENTS =
      Map.of(
          HealthState.HEALTH_STATE_HEALTHY, "health_status: healthy",
          HealthState.HEALTH_STATE_UNHEALTHY, "health_status: unhealthy");

  private final ContainerRuntime runtime;
  private final ContainerNetworks networks;
  private final Function<String, @Nullable WorkerTask> tasks;
  private final ContainerEvents events;
  private final BridgeNetworks bridges;
  private final OneOffContainers oneOffs;
  private final OneOffRuns runs;
  private final OneOffHealthChecks healthWatch;
  private final Instant begun;
  private final CountDownLatch adopted = new CountDownLatch(1);

  /// Completes when the end of a container's run is published; its later events wait for that.
  private final Map<String, CompletableFuture<Void>> ends = new ConcurrentHashMap<>();

  /// Call [#load] and [#adopt] next.
  ///
  /// @param directory for the files of one-off containers
  /// @param tasks the agent's tasks by id
  NodeContainers(
      Path directory,
      ContainerRuntime runtime,
      ContainerNetworks networks,
      Function<String, @Nullable WorkerTask> tasks,
      InstantSource clock) {
    this.runtime = runtime;
    this.networks = networks;
    this.tasks = tasks;
    begun = clock.instant();
    events = new ContainerEvents(clock);
    bridges = new BridgeNetworks(directory.resolve("networks"));
    var joined = new OneOffNetworks(networks, bridges, networks.node());
    oneOffs = new OneOffContainers(directory, runtime, joined, events);
    runs = new OneOffRuns(oneOffs, runtime, joined, events);
    healthWatch = new OneOffHealthChecks(runtime, clock, runs::isClosed);
  }

  /// Reads the one-off containers. Call it before the agent is made, which frees unclaimed
  /// networks.
  void load(boolean wasBlocked) throws IOException {
    oneOffs.load(wasBlocked);
  }

  /// Takes over the containers that the runtime has adopted. Requests wait until then.
  void adopt() {
    var known = oneOffs.ids();
    for (var container : runtime.access().all()) {
      if (ContainerAccess.isOneOff(container.id()) && !known.contains(container.id())) {
        Thread.startVirtualThread(() -> removeUnknown(container.id()));
      } else {
        watch(container, begun);
        Thread.startVirtualThread(() -> runtime.access().renewSocket(container));
      }
    }
    known.forEach(id -> Thread.startVirtualThread(() -> runs.adopt(id)));
    adopted.countDown();
  }

  private void removeUnknown(String id) {
    LOG.warn("container {} has lost its file and is removed", id);
    try {
      runtime.remove(id);
    } catch (IOException | RuntimeException e) {
      LOG.warn("cannot remove container {}: {}", id, e.getMessage());
    }
  }

  ContainerRuntime runtime() {
    return runtime;
  }

  ContainerEvents events() {
    return events;
  }

  OneOffContainers oneOffs() throws InterruptedException {
    adopted.await();
    return oneOffs;
  }

  /// See [OneOffContainers#unconfirmed].
  List<UnconfirmedContainer> unconfirmed() {
    return oneOffs.unconfirmed();
  }

  OneOffRuns runs() {
    return runs;
  }

  BridgeNetworks bridges() throws InterruptedException {
    adopted.await();
    return bridges;
  }

  /// The newest first.
  List<ContainerInfo> all() throws InterruptedException {
    var ids = new HashSet<>(oneOffs().ids());
    runtime.access().all().forEach(container -> ids.add(container.id()));
    return ids.stream()
        .flatMap(id -> byId(id).stream())
        .sorted(Comparator.comparing((ContainerInfo c) -> Times.instant(c.getCreated())).reversed())
        .toList();
  }

  /// By id, else as [ContainerRefs#matching] says.
  ContainerInfo find(String ref) throws InterruptedException {
    return find(ref, ContainerRefs::matching);
  }

  /// Never by host name: a repeated removal by a short id would hit the running successor.
  ContainerInfo findToRemove(String ref) throws InterruptedException {
    return find(ref, ContainerRefs::byNameOrId);
  }

  private ContainerInfo find(
      String ref, BiFunction<List<ContainerInfo>, String, List<ContainerInfo>> lookup)
      throws InterruptedException {
    adopted.await();
    var exact = byId(ref);
    if (exact.isPresent()) {
      return exact.get();
    }
    var found = lookup.apply(all(), ref);
    if (found.isEmpty()) {
      throw BlockingCalls.notFound("No such container: " + ref);
    }
    InputChecks.require(
        found.size() == 1, ref + " matches " + found.size() + " containers: give the whole id");
    return found.getFirst();
  }

  Optional<ContainerInfo> byId(String id) {
    return ContainerAccess.isOneOff(id)
        ? oneOffs.find(id)
        : runtime.access().find(id).map(this::ofTask);
  }

  private ContainerInfo ofTask(RunningTask container) {
    var assigned = ContainerInfos.assignment(container);
    var info = ContainerInfos.ofTask(container, assigned);
    info.setNetworkSettings(
        info.getState().getRunning()
            ? networks.ofTask(assigned)
            : NetworkSettings.getDefaultInstance());
    var task = tasks.apply(container.id());
    if (task != null && task.status().hasHealth()) {
      info.getStateBuilder().setHealth(task.status().getHealth());
    }
    return info.build();
  }

  @Override
  public void started(RunningTask container) {
    awaitEnd(container.id());
    var info = byId(container.id()).orElse(null);
    if (info != null) {
      if (!ContainerAccess.isOneOff(info.getId())) {
        events.publish(info, "create");
      }
      events.publish(info, "start");
    }
    watch(container, Instant.MIN);
  }

  /// Does not block.
  void healthChanged(String taskId, HealthState health) {
    var action = HEALTH_EVENTS.get(health);
    var container = runtime.access().find(taskId).orElse(null);
    if (action != null && ContainerAccess.isOneOff(taskId)) {
      oneOffs.find(taskId).ifPresent(info -> events.publish(info, action));
    } else if (action != null && container != null) {
      events.publish(
          ContainerInfos.ofTask(container, ContainerInfos.assignment(container)).build(), action);
    }
  }

  /// @param since an end before this is no news
  private void watch(RunningTask container, Instant since) {
    var id = container.id();
    if (ContainerAccess.isOneOff(id)) {
      healthWatch.begin(
          container,
          health -> {
            if (oneOffs.noteHealth(id, health)) {
              healthChanged(id, health.getStatus());
            }
          });
    }
    var info = byId(id).orElse(null);
    if (info != null) {
      var _ = ends.put(info.getId(), container.exit().thenAccept(exit -> ended(info, exit, since)));
    }
  }

  private void ended(ContainerInfo started, TaskExit exit, Instant since) {
    // It may have been renamed.
    var container = oneOffs.find(started.getId()).orElse(started);
    var details = Map.of("exitCode", Integer.toString(exit.code()));
    if (exit.at().isBefore(since)) {
      events.repeat(container, "die", details);
    } else {
      if (exit.oomKilled()) {
        events.publish(container, "oom");
      }
      events.publish(container, "die", details);
    }
    if (ContainerAccess.isOneOff(container.getId())) {
      Thread.startVirtualThread(() -> runs.ended(container.getId()));
    }
  }

  @Override
  public void removed(RunningTask container) {
    awaitEnd(container.id());
    if (!ContainerAccess.isOneOff(container.id())) {
      events.publish(ofTask(container), "destroy");
    }
  }

  private void awaitEnd(String id) {
    var end = ends.remove(id);
    if (end != null) {
      end.join();
    }
  }

  /// Returns the status of a running task of this node.
  TaskStatus taskStatus(String taskId) throws IOException {
    var task = tasks.apply(taskId);
    if (task == null || task.status().getContainerStatus().getPid() == 0) {
      throw new IOException("task " + taskId + " does not run");
    }
    return task.status();
  }
}
