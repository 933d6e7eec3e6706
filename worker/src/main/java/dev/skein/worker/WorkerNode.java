package dev.skein.worker;

import dev.skein.common.crypto.SystemAuthorities;
import dev.skein.common.net.NumericAddress;
import dev.skein.host.file.DiskCaches;
import dev.skein.host.net.Namespace;
import dev.skein.host.oci.NodeImages;
import dev.skein.host.process.Threads;
import dev.skein.ingress.requestlog.RequestLogExpiry;
import dev.skein.metrics.Metrics;
import dev.skein.model.network.Networks;
import dev.skein.overlay.HostTaskNetwork;
import dev.skein.overlay.NodeNetworks;
import dev.skein.overlay.tunnel.Tunnel;
import dev.skein.overlay.tunnel.TunnelCapability;
import dev.skein.overlay.wiring.Underlay;
import dev.skein.proto.v1.Diagnosis.Finding;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.FloatingOrder;
import dev.skein.proto.v1.LogSettings;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.NodeFloating;
import dev.skein.worker.agent.Agent;
import dev.skein.worker.agent.AgentConfig;
import dev.skein.worker.agent.AgentListener;
import dev.skein.worker.agent.FileJournal;
import dev.skein.worker.agent.ImageQueries;
import dev.skein.worker.agent.log.LogStore;
import dev.skein.worker.agent.log.forward.LogForwarder;
import dev.skein.worker.agent.log.request.RequestSearcher;
import dev.skein.worker.agent.session.LeaderCalls;
import dev.skein.worker.agent.session.ManagerConnector;
import dev.skein.worker.agent.task.WorkerTask;
import dev.skein.worker.engine.ContainerNetworks;
import dev.skein.worker.engine.DockerEngineServices;
import dev.skein.worker.floating.NodeFloatingAddress;
import dev.skein.worker.image.registry.RegistryConfig;
import dev.skein.worker.image.service.ImageArchives;
import dev.skein.worker.image.service.ImageCache;
import dev.skein.worker.image.service.ImageService;
import dev.skein.worker.image.store.RegistryDownload;
import dev.skein.worker.local.InProcessGrpcServer;
import dev.skein.worker.local.JoinedNetworksService;
import dev.skein.worker.local.NetworkDoctorService;
import dev.skein.worker.route.EncryptedRecord;
import dev.skein.worker.transfer.NodeTransfers;
import dev.skein.worker.transfer.TransferConfig;
import dev.skein.worker.vm.migrate.QemuMigrator;
import dev.skein.worker.vm.watch.GuestWatcher;
import dev.skein.worker.volume.store.VolumeNodeHistory;
import dev.skein.worker.volume.store.VolumeService;
import io.grpc.Channel;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.BooleanSupplier;

/// A worker: the agent with the node's runtimes, network and mesh.
///
/// Closing it leaves the tasks running, and the next worker on the same directory takes them over.
/// The takeover has its own thread, so the daemon answers meanwhile. Thread-safe.
public final class WorkerNode implements AutoCloseable {

  /// How often the node's description is updated: processors and memory can change at run time.
  static final Duration DESCRIBE_PERIOD = Duration.ofSeconds(30);

  private static final Duration TAKEOVER_PATIENCE = Duration.ofMinutes(1);
  static final String JOURNAL = "journal";
  static final String KEPT_LOGS = "logs";
  static final String FLOATING = "floating";

  private static final Duration DISK_CHECK_PERIOD = Duration.ofSeconds(30);

  private final Runtimes runtimes;
  private final NodeIngress ingress;
  private final NodeFloatingAddress floating;
  private final Tunnel tunnel;
  private final TunnelKeyCopy tunnelKey;
  private final HostTaskNetwork hostPorts;
  private final HostPortKeeper portKeeper;
  private final NodeNetworks networks;
  private final TunnelCapability tunnelCapability;
  private final InProcessGrpcServer local;
  private final NodeDescriber describer;
  private final HostReboot reboot = HostReboot.ofThisMachine(this::describeAnew);
  private final List<String> formerNodeIds;
  private final ImageService images;
  private final ImageCache imageCache;
  private final NodeTransfers transfers;
  private final NodeVolumes volumes;
  private final QemuMigrator migrator;
  private final DockerEngineServices engine;
  private final LogStore logs;
  private final LogForwarder forwarder;
  private final AgentHandle agent = new AgentHandle();
  private final Thread takeover;
  private final ExecutorService blocking = Executors.newVirtualThreadPerTaskExecutor();
  private final PeriodicWork watcher;
  private final PeriodicWork requestExpiry;
  private final NodeMeter meter;
  private final NodeChecker checker;
  private final PeriodicWork imageCollector;
  private volatile boolean leaving;

  /// Opens the runtimes; [#start] starts the worker.
  ///
  /// @throws IOException if the directory can't be used, or the system lacks something that the
  ///   runtimes need
  public WorkerNode(
      WorkerConfig config,
      TransferConfig transfer,
      EncryptedRecord routingStore,
      Tunnel tunnel,
      EncryptedRecord tunnelKeyStore,
      ManagerConnector connector,
      AgentListener listener)
      throws IOException {
    this.tunnel = tunnel;
    tunnelKey = new TunnelKeyCopy(tunnel, tunnelKeyStore);
    var address = config.address();
    runtimes =
        Runtimes.open(config.directory(), config.daemonId(), config.programs(), config.clock());
    runtimes.containers().allowPrivileged(config.allowPrivileged());
    runtimes.machines().allowEmulation(config.allowEmulation());
    var leader = new LeaderCalls(agent::leader);
    transfers = new NodeTransfers(transfer, config.directory(), leader);
    transfers.onPorts(tunnel::listen, tunnel::dial);
    runtimes.containers().useTransfers(transfers);
    transfers
        .copier()
        .useRegistries(
            new RegistryDownload(runtimes.containers()::images, new ImageQueries(leader)));
    formerNodeIds =
        VolumeNodeHistory.succeed(
            runtimes.volumes(), config.nodeId(), config.directory().resolve("has-volumes"));
    hostPorts =
        new HostTaskNetwork(address, config.everyAddress(), config.random(), this::isMeshPort);
    var wireGuard = System.getenv().getOrDefault("SKEIN_WIREGUARD", "");
    networks =
        new NodeNetworks(
            Underlay.of(
                    config.daemonId(),
                    config.address(),
                    config.dataAddress(),
                    config.everyAddress())
                .withNodeId(config.nodeId()),
            wireGuard,
            hostPorts,
            config.nanoTime());
    networks.firewalls().setBypass(config.firewallBypass());
    tunnelCapability =
        new TunnelCapability(
            networks.tunnelCapability(),
            () -> networks.tunnelCapabilityNow(wireGuard),
            () -> !tunnel.isOff());
    migrator =
        new QemuMigrator(
            new QemuMigrator.Parts(
                runtimes.machines(),
                networks,
                transfers,
                config.hostname(),
                config.clock(),
                id -> agent.future().join().task(id) != null,
                this::isConnected),
            config.directory().resolve("migrations"));
    volumes = new NodeVolumes(config, transfers, runtimes, migrator, leader);
    var mesh = NodeMesh.open(config, networks, blocking);
    ingress =
        new NodeIngress(
            mesh,
            address,
            tunnel,
            networks,
            routingStore,
            agent,
            blocking,
            config.nanoTime(),
            this::noteUnserved);
    portKeeper = new HostPortKeeper(config, hostPorts, ingress, agent, this::surveyed);
    floating =
        new NodeFloatingAddress(
            Namespace.HOST,
            config.directory().resolve(FLOATING),
            floatingObstacle(config),
            config.nanoTime(),
            this::describeOnceTakenOver);
    describer =
        new NodeDescriber(
            config.version(),
            config.hostname(),
            config.labels(),
            config.genericResources(),
            runtimes.all());
    engine =
        new DockerEngineServices(
            config.directory().resolve("one-off"),
            runtimes.containers(),
            runtimes.all(),
            new ContainerNetworks(networks, this::describeAnew),
            config.dockerSocket(),
            config.clock());
    logs =
        new LogStore(
            config.directory().resolve(KEPT_LOGS), this::tasks, runtimes.all(), config.clock());
    var proxyFiles = NodeMesh.proxyDirectory(config.directory());
    requestExpiry =
        new PeriodicWork(
            "request-log-expiry",
            RequestLogExpiry.PERIOD::toNanos,
            () -> RequestLogExpiry.run(proxyFiles.requestLog(), transfer.wallClock().instant()));
    forwarder =
        new LogForwarder(
            logs,
            proxyFiles,
            config.hostname(),
            config.nodeId(),
            SystemAuthorities.bundle(System.getenv()),
            transfer.wallClock(),
            config.nanoTime());
    takeover =
        Thread.ofPlatform()
            .name("worker-takeover")
            .unstarted(() -> takeOver(config, connector, listener));
    runtimes.machines().onChange(this::describeOnceTakenOver);
    networks.tunnelPort(tunnel::port);
    networks.onChange(this::describeOnceTakenOver);
    tunnel.onChange(() -> {
      describeOnceTakenOver();
      tunnelKey.update();
    });
    volumes.onChange(this::describeOnceTakenOver);
    // Ports are tried again, and the HTTP proxy fails and recovers, between two tables.
    meter =
        new NodeMeter(
            config,
            transfer.wallClock(),
            runtimes,
            mesh,
            forwarder,
            agent,
            this::prunableImages,
            networks.firewalls()::blockedConnections,
            this::noteUnserved);
    checker =
        new NodeChecker(
            config,
            runtimes.containers(),
            volumes::secondDisks,
            ingress,
            networks,
            agent,
            blocking,
            this::describeAnew);
    watcher = new PeriodicWork("node-description", DESCRIBE_PERIOD::toNanos, this::describeAnew);
    images = new ImageService(runtimes.containers(), new ImageQueries(leader), config.clock());
    imageCache = new ImageCache(images, runtimes.containers(), config.clock());
    imageCollector =
        new PeriodicWork("image-collector", DISK_CHECK_PERIOD::toNanos, this::tendDisk);
    var services = new ArrayList<>(engine.services());
    services.add(new JoinedNetworksService(networks));
    services.add(new VolumeService(runtimes.volumes(), volumes::users));
    services.add(images);
    services.add(new NetworkDoctorService(networks));
    local = new InProcessGrpcServer(services);
  }

  private static String floatingObstacle(WorkerConfig config) {
    if (!config.everyAddress()) {
      return "it listens only on a loopback address";
    }
    return System.getProperty("user.name", "").equals("root")
        ? ""
        : "its daemon does not run as root";
  }

  /// The cluster's floating address, which is not one of this node's own; empty if there is none.
  public Optional<InetAddress> floatingAddress() {
    return floating.report().map(NodeFloating::getAddress).flatMap(NumericAddress::parse);
  }

  private void tendDisk() {
    engine.retrySettlements();
    logs.prune();
    transfers.tend();
    images.followRetention();
    images.relieveDisk();
    imageCache.measure();
  }

  private DiskCaches.Amount prunableImages(Path path) {
    return imageCache.prunable(path);
  }

  /// This node's exchange of blobs with the others.
  public NodeTransfers transfers() {
    return transfers;
  }

  /// The way for images into and out of this node.
  public NodeImages packedImages() {
    return new ImageArchives(runtimes.containers());
  }

  public RegistryConfig registries() {
    return runtimes.containers().registries();
  }

  /// The way to this node's own services: its containers, images and volumes.
  public Channel local() {
    return local.channel();
  }

  /// Makes and starts the agent, which takes over the tasks of an earlier one.
  private void takeOver(WorkerConfig config, ManagerConnector connector, AgentListener listener) {
    try {
      networks.serveNames();
      portKeeper.prepare();
      networks.firewalls().readHostFirewall();
      engine.load(FileJournal.savedManagers(config.directory().resolve(JOURNAL)).getTaskFirewall());
      ingress.restoreRoutes();
      var made =
          new Agent(
              new AgentConfig(
                  config.nodeId(),
                  config.address().getHostAddress(),
                  config.managers(),
                  config.clock(),
                  config.nanoTime(),
                  config.random(),
                  Thread.ofPlatform().name("agent-", 0).factory()),
              connector,
              runtimes.byName(),
              networks,
              migrator,
              ingress.tables(),
              FileJournal.open(config.directory().resolve(JOURNAL)),
              description(),
              listener);
      migrator.recover();
      hostPorts.guardWith(tunnel);
      networks.start();
      agent.future().complete(made);
      engine.attach(made);
      volumes.attach(made, this::describeAnew);
      made.hooks().onMessage(this::received);
      var guests = new GuestWatcher(runtimes.machines(), networks, config.clock(), made::guestSeen);
      made.hooks().onGuest(guests::watch);
      made.hooks().confirmRoutingAfter(ingress::served);
      made.hooks().keepLogsIn(logs, this::configureLogs);
      var requests = NodeMesh.proxyDirectory(config.directory()).requestLog();
      made.hooks().searchRequestsIn(new RequestSearcher(requests));
      made.hooks().checkDiskWith(checker::diskFails);
      made.hooks().whenAlone(() -> blocking.execute(tunnelKey::restore));
      made.start();
      portKeeper.start();
    } catch (IOException e) {
      agent.future().completeExceptionally(e);
      // A daemon that ends and is restarted is better than tasks without one.
      throw new UncheckedIOException("the tasks of this node can't be taken over", e);
    } catch (RuntimeException e) {
      agent.future().completeExceptionally(e);
      throw e;
    }
  }

  private void configureLogs(LogSettings settings) {
    logs.configure(settings);
    forwarder.configure(settings);
  }

  private void received(DispatcherMessage message) {
    if (message.hasTunnel()) {
      tunnel.update(tunnelCapability.feasible(message.getTunnel()));
      blocking.execute(tunnelKey::update);
    }
    if (message.hasFloating() && !leaving) {
      floating.follow(message.getFloating());
    }
    if (message.hasNode()) {
      portKeeper.release(message.getNode().getSpec().getReleasedPortsList());
    }
    ingress.received(message);
    volumes.received(message);
    if (message.hasAccepted()) {
      transfers.sessionBegan();
      meter.sessionBegan();
    }
    if (message.hasReboot()) {
      reboot.follow(message.getReboot());
    }
    if (message.hasHoldingsChanged()) {
      transfers.holdings().check();
    }
  }

  /// Tells the managers at once when the set of unserved ports changes.
  private synchronized void noteUnserved() {
    if (ingress.refreshOutages()) {
      describeAnew();
    }
  }

  private void surveyed(boolean changed) {
    if (tunnelCapability.refresh() || changed) {
      describeAnew();
    }
  }

  private boolean isMeshPort(int port) {
    return ingress.isMeshPort(port) || port == HostTaskNetwork.PROBED_PORT;
  }

  /// Under a lock, so that an older description can't overtake a newer one.
  private synchronized void describeAnew() {
    agent.tell(now -> now.describe(description()));
  }

  private void describeOnceTakenOver() {
    var _ = agent.future().thenAccept(_ -> describeAnew());
  }

  /// Takes over an earlier worker's tasks, then connects to the managers and runs tasks. Returns at
  /// once.
  public void start() {
    floating.start();
    takeover.start();
    watcher.start();
    requestExpiry.start();
    meter.start();
    checker.start();
    imageCollector.start();
    DiskCaches.register(imageCache);
  }

  /// See [ImageService#diskPercent].
  public OptionalDouble imageDiskPercent() throws IOException {
    return images.diskPercent();
  }

  /// Tells the managers which root certificates this node trusts, PEM.
  public void trusts(String roots) {
    describer.trusts(roots);
    describeOnceTakenOver();
  }

  /// Tells the managers to place no tasks here, and why; an empty reason ends that.
  public void refuseTasks(String reason) {
    describer.refuseTasks(reason);
    describeOnceTakenOver();
  }

  /// See [Agent#stopAddressedTasks]; false until the tasks are taken over.
  public boolean stopAddressedTasks() {
    var present = agent.present();
    return present != null && present.stopAddressedTasks();
  }

  /// This node's description for the managers.
  public NodeDescription description() {
    var description = describer.describe().toBuilder().addAllFormerNodeIds(formerNodeIds);
    networks.describe(description);
    description.addCapabilities(tunnelCapability.get());
    tunnel.report().ifPresent(description::setTunnel);
    floating.report().ifPresent(description::setFloating);
    engine.describe(description);
    volumes.describe(description);
    description.setBoot(reboot.describe());
    ingress.describe(description);
    checker.describe(description);
    description.setHost(portKeeper.describe());
    return description.build();
  }

  /// See [NodeNetworks#probeFirewall].
  public List<Finding> probeFirewall() throws IOException {
    return networks.probeFirewall();
  }

  /// The node's tasks by id; empty until they are taken over.
  public Map<String, WorkerTask> tasks() {
    return agent.tasks();
  }

  /// The warnings about tasks, each with the names of the tasks and one-off containers that have
  /// it.
  public Map<String, List<String>> taskWarnings() throws IOException {
    var tasks = tasks();
    var names = new TreeMap<String, List<String>>();
    var sources = new ArrayList<Map<String, List<String>>>();
    for (var runtime : runtimes.all()) {
      sources.add(runtime.warnings());
    }
    agent.tell(present ->
        present
            .waitingForLeader()
            .forEach(
                (id, why) -> sources.add(Map.of(id, List.of("it waits for a leader: " + why)))));
    for (var warnings : sources) {
      for (var warned : warnings.entrySet()) {
        var task = tasks.get(warned.getKey());
        var name =
            Networks.shortId(warned.getKey())
                + (task == null ? "" : " of " + task.assignment().getServiceName());
        for (var text : warned.getValue()) {
          names.computeIfAbsent(text, _ -> new ArrayList<>()).add(name);
        }
      }
    }
    return names;
  }

  /// What to do about each volume that is sealed by a job of which the leader says nothing.
  public List<String> straySeals() throws IOException {
    return volumes.straySeals();
  }

  /// Whether this node has a session with the leader.
  public boolean isConnected() {
    var present = agent.present();
    return present != null && present.isConnected();
  }

  /// Whether the mesh serves a table, from the leader or from the journal.
  public boolean servesMesh() {
    return ingress.servesMesh();
  }

  /// See [Agent#busyFor]; zero until the tasks are taken over.
  public Duration busyFor() {
    var present = agent.present();
    return present == null ? Duration.ZERO : present.busyFor();
  }

  /// Reports the agent, the tasks and the mesh. Blocks while it reads the kernel's counters.
  public void report(Metrics metrics) {
    agent.tell(present -> present.metrics().report(metrics));
    transfers.report(metrics);
    meter.report(metrics);
    ingress.report(metrics);
  }

  /// Makes the next worker in a directory contact only the managers of its [WorkerConfig]. No
  /// worker may run there now.
  public static void forgetManagers(Path directory) throws IOException {
    FileJournal.forgetManagers(directory.resolve(JOURNAL));
  }

  /// Stops every task because the node leaves the cluster. Bound the wait: the managers may be
  /// unreachable.
  public CompletableFuture<Void> stopAllTasks() {
    leaving = true;
    floating.follow(FloatingOrder.getDefaultInstance());
    return agent.future().thenCompose(Agent::stopAllTasks);
  }

  /// Stops every task and one-off container, each by its own signal and grace period, because the
  /// machine shuts down. Blocks until they have ended.
  ///
  /// @param managesSingletons whether this node has a manager that knows of singleton leases
  /// @return false if some are left
  public boolean shutDown(BooleanSupplier managesSingletons) throws InterruptedException {
    // The whole cluster may shut down, and a task must not be frozen while it stops.
    volumes.leases().prepareStop();
    var present = takeover.join(TAKEOVER_PATIENCE) ? agent.present() : null;
    var ended = present != null && endTasks(present);
    // Tasks on other nodes may have no other source of leases while this machine is off.
    volumes.leases().awaitLongGrants();
    if (managesSingletons.getAsBoolean()) {
      volumes.prepareManagerStop();
    }
    return ended;
  }

  private boolean endTasks(Agent present) throws InterruptedException {
    var oneOffs = Thread.ofVirtual().name("one-off-stop").start(engine::stopAll);
    var ended = present.shutDown();
    oneOffs.join();
    volumes.awaitHandOver(present::isConnected);
    // Nothing is left to serve, and the HTTP proxy must not outlive this daemon.
    leaving = true;
    return ended;
  }

  /// See [Agent#announceRestart]; does nothing until the tasks are taken over.
  ///
  /// @param managesSingletons see [#shutDown]
  public void announceRestart(BooleanSupplier managesSingletons) throws InterruptedException {
    var present = agent.present();
    if (present != null && !leaving) {
      volumes.leases().prepareStop();
      present.announceRestart();
      // After the announcement, or managers that stop together would each count on the other.
      if (managesSingletons.getAsBoolean()) {
        volumes.prepareManagerStop();
      }
      volumes.leases().awaitLongLeases();
    }
  }

  /// Ends the session in order and stops the mesh. Tasks keep running.
  @Override
  public void close() {
    ingress.stopApplying();
    watcher.stop();
    requestExpiry.stop();
    portKeeper.stop();
    meter.stop();
    checker.stop();
    imageCollector.stop();
    DiskCaches.unregister(imageCache);
    floating.close(!leaving);
    local.close();
    volumes.close();
    if (leaving) {
      migrator.removeIncoming();
    }
    migrator.close();
    transfers.close();
    engine.close();
    Threads.join(takeover);
    agent.tell(Agent::close);
    portKeeper.close();
    tunnelKey.close();
    ingress.stopProbing();
    forwarder.close();
    ingress.close(leaving);
    networks.close();
    runtimes.close();
    blocking.shutdown();
  }
}
