package dev.skein.worker.engine;

import dev.skein.proto.v1.NodeDescription;
import dev.skein.worker.agent.Agent;
import dev.skein.worker.agent.task.WorkerTask;
import dev.skein.worker.runtime.DockerSocket;
import dev.skein.worker.runtime.TaskRuntime;
import dev.skein.worker.runtime.container.ContainerAccess;
import dev.skein.worker.runtime.container.ContainerRuntime;
import dev.skein.worker.volume.store.VolumeFileAccess;
import io.grpc.BindableService;
import java.io.IOException;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Puts together what serves Docker's API for containers on a worker. Call [#load] before the agent
/// is made and [#attach] after it, before it starts.
public final class DockerEngineServices {
  private final ContainerNetworks networks;
  private final NodeContainers containers;
  private final ContainerSettlements settlements;
  private final ExecService execs;
  private final List<BindableService> services;
  private volatile Function<String, @Nullable WorkerTask> tasks = _ -> null;

  /// Reads nothing yet.
  ///
  /// @param directory for the files of one-off containers
  /// @param runtimes all of the node, for commands in their tasks
  public DockerEngineServices(
      Path directory,
      ContainerRuntime runtime,
      Collection<TaskRuntime> runtimes,
      ContainerNetworks networks,
      DockerSocket socket,
      InstantSource clock) {
    this.networks = networks;
    containers = new NodeContainers(directory, runtime, networks, id -> tasks.apply(id), clock);
    settlements = new ContainerSettlements(containers, networks::describeNode);
    runtime.access().use(containers, socket);
    execs = new ExecService(containers, runtimes, clock);
    services = List.of(new ContainerService(containers, clock), execs);
  }

  /// For the node's own API.
  public List<BindableService> services() {
    return services;
  }

  /// Adds the networks that one-off containers ask for, and the containers that wait for an admin's
  /// decision.
  public void describe(NodeDescription.Builder description) {
    description.addAllContainerNetworks(networks.requests());
    description.addAllUnconfirmedContainers(containers.unconfirmed());
  }

  /// Retries the decisions about containers' exceptions that have failed. Does not block.
  public void retrySettlements() {
    settlements.applyPending();
  }

  /// Reads the one-off containers of an earlier daemon.
  ///
  /// @param wasBlocked whether an admin had enabled the task firewall for that daemon
  public void load(boolean wasBlocked) throws IOException {
    containers.load(wasBlocked);
    new VolumeFileAccess(containers.runtime().volumes()).sweep();
  }

  /// Begins to serve.
  public void attach(Agent agent) {
    tasks = agent::task;
    agent.hooks().onExec(execs::accept);
    agent
        .hooks()
        .onNode(node -> {
          networks.nodeChanged(node);
          settlements.follow(node.getContainerSettlementsList());
        });
    agent.hooks().onHealth(containers::healthChanged);
    containers.adopt();
  }

  /// Begins to serve outside a swarm. Call it in place of [#attach].
  public void serveAlone() {
    networks.leaveSwarm();
    containers.adopt();
  }

  /// Stops all one-off containers because the machine shuts down, each by its signal and grace
  /// period. The next daemon starts those that have a restart policy. Blocks.
  public void stopAll() {
    containers.runs().stopAll();
  }

  /// Makes the next engine start those of the containers that have a restart policy, whatever their
  /// exit codes are. No engine may use the directory.
  ///
  /// @param stopped the tasks and one-off containers that a shutdown of the machine stops
  public static void noteShutdown(Path directory, Set<String> stopped) {
    stopped.stream()
        .filter(ContainerAccess::isOneOff)
        .forEach(id -> OneOffContainers.noteShutdown(directory, id));
  }

  /// Restarts no container any more. Containers keep running.
  public void close() {
    containers.runs().close();
  }
}
