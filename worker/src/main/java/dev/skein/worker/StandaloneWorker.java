package dev.skein.worker;

import dev.skein.host.file.FileTree;
import dev.skein.host.oci.NodeImages;
import dev.skein.model.image.RegistryAuths;
import dev.skein.overlay.HostTaskNetwork;
import dev.skein.overlay.NodeNetworks;
import dev.skein.overlay.wiring.Underlay;
import dev.skein.proto.v1.NetworkUpdate;
import dev.skein.proto.v1.RegistryAuth;
import dev.skein.proto.v1.VolumeUsers;
import dev.skein.worker.engine.ContainerNetworks;
import dev.skein.worker.engine.DockerEngineServices;
import dev.skein.worker.image.service.ImageArchives;
import dev.skein.worker.image.service.ImageService;
import dev.skein.worker.image.store.WantedImages;
import dev.skein.worker.local.InProcessGrpcServer;
import dev.skein.worker.local.JoinedNetworksService;
import dev.skein.worker.local.NetworkDoctorService;
import dev.skein.worker.neighbour.HostSurvey;
import dev.skein.worker.transfer.NodeTransfers;
import dev.skein.worker.volume.job.ExpiredCopySweeper;
import dev.skein.worker.volume.lease.NodeLeases;
import dev.skein.worker.volume.store.InactiveCopies;
import dev.skein.worker.volume.store.VolumeService;
import io.grpc.Channel;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/// Serves the images, volumes and one-off containers of a node outside a swarm: a [WorkerNode]
/// without agent and mesh. Each takes over what the other has left in the same directory, as after
/// a restart. Thread-safe.
public final class StandaloneWorker implements AutoCloseable {
  static final String ONE_OFFS = "one-off";

  private final Runtimes runtimes;
  private final HostTaskNetwork hostPorts;
  private final HostSurvey survey;
  private final PeriodicWork surveyor;
  private final NodeNetworks networks;
  private final DockerEngineServices engine;
  private final InProcessGrpcServer local;
  private final ExpiredCopySweeper sweeper;

  /// Takes over the one-off containers, removes the tasks of a former swarm, and starts to serve.
  public StandaloneWorker(WorkerConfig config) throws IOException {
    hostPorts =
        new HostTaskNetwork(config.address(), config.everyAddress(), config.random(), _ -> false);
    survey = config.newSurvey();
    surveyor = new PeriodicWork("host-survey", HostSurvey.PERIOD::toNanos, this::surveyHost);
    networks =
        new NodeNetworks(
            Underlay.of(
                config.daemonId(), config.address(), config.dataAddress(), config.everyAddress()),
            "",
            hostPorts,
            config.nanoTime());
    networks.firewalls().setBypass(config.firewallBypass());
    runtimes =
        Runtimes.open(config.directory(), config.daemonId(), config.programs(), config.clock());
    runtimes.containers().allowPrivileged(config.allowPrivileged());
    try {
      engine =
          new DockerEngineServices(
              config.directory().resolve(ONE_OFFS),
              runtimes.containers(),
              runtimes.all(),
              new ContainerNetworks(networks, () -> {}),
              config.dockerSocket(),
              config.clock());
      networks.update(NetworkUpdate.newBuilder().setComplete(true).build(), () -> {});
      surveyHost();
      engine.load(false);
      runtimes.adoptWithoutTasks();
      networks.start();
      engine.serveAlone();
      var services = new ArrayList<>(engine.services());
      services.add(new ImageService(runtimes.containers(), new NoServices(), config.clock()));
      services.add(new VolumeService(runtimes.volumes(), _ -> VolumeUsers.getDefaultInstance()));
      services.add(new JoinedNetworksService(networks));
      services.add(new NetworkDoctorService(networks));
      sweeper = NodeVolumes.sweepAlone(config, runtimes.containers());
      local = new InProcessGrpcServer(services);
    } catch (IOException | RuntimeException e) {
      survey.close();
      runtimes.close();
      throw e;
    }
    surveyor.start();
  }

  private void surveyHost() {
    survey.refresh(hostPorts::given, Set::of, List.of());
    hostPorts.reserve(survey.reserved());
  }

  /// Whether a worker's directory has ever had images, one-off containers or local networks, or its
  /// node copies of volumes.
  public static boolean hasContent(Path directory) {
    return Files.exists(directory.resolve("container").resolve("socket"))
        || Files.exists(directory.resolve(ONE_OFFS))
        || InactiveCopies.wereEverIn(directory.resolveSibling("volumes"));
  }

  /// Whether a worker's directory holds what a member knows of its swarm.
  public static boolean hasMembership(Path directory) {
    return Files.exists(directory.resolve(WorkerNode.JOURNAL));
  }

  /// Deletes what a member knows of its swarm. No [WorkerNode] may use the directory.
  public static void forgetMembership(Path directory) throws IOException {
    FileTree.delete(directory.resolve(NodeTransfers.CACHE));
    FileTree.delete(directory.resolve(NodeTransfers.TAGS));
    FileTree.delete(directory.resolve(NodeTransfers.UNPACKED));
    FileTree.delete(directory.resolve(NodeLeases.RECORDS));
    FileTree.delete(directory.resolve(WorkerNode.KEPT_LOGS));
    FileTree.delete(directory.resolve(WorkerNode.FLOATING));
    FileTree.delete(directory.resolve(WorkerNode.JOURNAL));
  }

  /// The way for images into and out of this node.
  public NodeImages packedImages() {
    return new ImageArchives(runtimes.containers());
  }

  /// The way to this node's own services.
  public Channel local() {
    return local.channel();
  }

  /// Containers keep running.
  @Override
  public void close() {
    local.close();
    surveyor.stop();
    survey.close();
    sweeper.close();
    engine.close();
    networks.close();
    runtimes.close();
  }

  private static final class NoServices implements WantedImages {
    @Override
    public RegistryAuth login(String taskId) {
      return RegistryAuths.NONE;
    }

    @Override
    public List<String> named(List<String> images) {
      return List.of();
    }
  }
}
