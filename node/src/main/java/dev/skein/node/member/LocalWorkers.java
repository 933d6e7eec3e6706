package dev.skein.node.member;

import dev.skein.common.net.NumericAddress;
import dev.skein.model.route.RouteCheck;
import dev.skein.node.directory.DaemonFiles;
import dev.skein.node.process.DaemonOptions;
import dev.skein.node.process.OpenFiles;
import dev.skein.node.process.SystemClock;
import dev.skein.node.upgrade.UpgradeInstaller;
import dev.skein.overlay.StartupDns;
import dev.skein.overlay.tunnel.Tunnel;
import dev.skein.overlay.tunnel.TunnelCapability;
import dev.skein.overlay.wiring.KernelSupport;
import dev.skein.overlay.wiring.Underlay;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.NodeRecord;
import dev.skein.state.ratis.RaftDialer;
import dev.skein.worker.NodeDescriber;
import dev.skein.worker.StandaloneWorker;
import dev.skein.worker.WorkerConfig;
import dev.skein.worker.WorkerNode;
import dev.skein.worker.agent.AgentListener;
import dev.skein.worker.agent.session.ManagerConnector;
import dev.skein.worker.runtime.DockerSocket;
import dev.skein.worker.transfer.PeerTls;
import dev.skein.worker.transfer.TransferConfig;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.regex.Pattern;

/// Creates this machine's workers and describes the machine.
public final class LocalWorkers {
  private static final Pattern HOST_PORT = Pattern.compile("\\[?(.*?)]?:(\\d{1,5})");

  private final DaemonOptions options;
  private final DaemonFiles files;
  private final OpenFiles openFiles;
  private final String version;
  private final CompletableFuture<Path> socket = new CompletableFuture<>();
  private final NodeDescriber describer;
  private final String wireGuard = System.getenv().getOrDefault("SKEIN_WIREGUARD", "");
  private final StartupDns names = new StartupDns();

  public LocalWorkers(
      DaemonOptions options, DaemonFiles files, OpenFiles openFiles, String version) {
    this.options = options;
    this.files = files;
    this.openFiles = openFiles;
    this.version = version;
    this.describer =
        new NodeDescriber(
            version, options.hostname(), options.labels(), options.genericResources(), List.of());
  }

  /// Tells workers that the daemon's socket exists, so that containers can mount it.
  public void listening() {
    socket.complete(options.socket());
  }

  /// This machine without its runtimes, for when no worker runs.
  public NodeDescription description() {
    return describer.describe();
  }

  /// Like [#description], with the capability `tunnel` of a member at an address. Blocks.
  public NodeDescription description(String address) {
    var own = InetAddress.ofLiteral(address);
    var node = Underlay.of("trial", own, own, false);
    return description().toBuilder()
        .addCapabilities(TunnelCapability.of(KernelSupport.of(node, wireGuard).tunnel(node)))
        .build();
  }

  /// Creates a member's end of the tunnel, which has no effect yet.
  Tunnel tunnel(Supplier<NodeRecord> member) {
    var record = member.get();
    return new Tunnel(
        Underlay.of(
            record.getNodeId(),
            InetAddress.ofLiteral(record.getAdvertiseHost()),
            InetAddress.ofLiteral(dataHost(record)),
            true),
        files.tunnel(),
        wireGuard,
        () -> rpcPorts(member.get()),
        RaftDialer::useRpcPorts,
        SystemClock.NANOS);
  }

  private static Tunnel.RpcPorts rpcPorts(NodeRecord record) {
    var ports = new HashSet<>(Set.of(record.getPort()));
    var managers = new HashSet<InetSocketAddress>();
    for (var address : record.getManagersList()) {
      var parts = HOST_PORT.matcher(address);
      if (parts.matches()) {
        var port = Integer.parseInt(parts.group(2));
        ports.add(port);
        NumericAddress.parse(parts.group(1))
            .filter(_ -> port <= RouteCheck.PORT_MAX)
            .ifPresent(host -> managers.add(new InetSocketAddress(host, port)));
      }
    }
    return new Tunnel.RpcPorts(
        record.getRaftId().isEmpty() ? 0 : record.getPort(), ports, managers);
  }

  private static String dataHost(NodeRecord record) {
    return record.getDataPathAddr().isEmpty()
        ? record.getAdvertiseHost()
        : record.getDataPathAddr();
  }

  /// Answers the running tasks' names until a worker is created.
  public StartupDns names() {
    return names;
  }

  /// Creates what replaces this machine's program in an upgrade.
  UpgradeInstaller installer() {
    return new UpgradeInstaller(files.root().resolve("upgrade"), version, options.remoteUpgrade());
  }

  /// Creates a worker, not yet started, that takes over the tasks running here.
  WorkerNode create(
      NodeRecord record,
      PeerTls tls,
      Tunnel tunnel,
      ManagerConnector managers,
      AgentListener listener)
      throws IOException {
    var config = config(record, files.daemonId(record));
    var host =
        config.everyAddress() ? InetAddress.getByName(record.getListenAddr()) : config.address();
    var transfer =
        new TransferConfig(
            new InetSocketAddress(host, options.transferPort()),
            options.transferRate(),
            tls,
            SystemClock.WALL,
            SystemClock.NANOS);
    var worker =
        new WorkerNode(
            config,
            transfer,
            files.identityStore().routing(),
            tunnel,
            files.identityStore().tunnelKey(),
            managers,
            listener);
    names.close();
    return worker;
  }

  /// Starts the worker of a node outside a swarm.
  StandaloneWorker startAlone(String daemonId) throws IOException {
    var alone =
        NodeRecord.newBuilder()
            .setNodeId(daemonId)
            .setAdvertiseHost("127.0.0.1")
            .setListenAddr("0.0.0.0");
    return new StandaloneWorker(config(alone.build(), daemonId));
  }

  private WorkerConfig config(NodeRecord record, String daemonId) throws IOException {
    return new WorkerConfig(
        record.getNodeId(),
        daemonId,
        InetAddress.getByName(record.getAdvertiseHost()),
        InetAddress.getByName(dataHost(record)),
        // A node that listens only on a loopback address leaves the machine's other addresses to
        // others.
        !InetAddress.getByName(record.getListenAddr()).isLoopbackAddress(),
        openFiles.mesh(),
        files.worker(),
        record.getManagersList(),
        options.hostname(),
        version,
        options.labels(),
        options.genericResources(),
        options.programs(),
        options.reservedPorts(),
        new DockerSocket(options.dockerSocket(), socket),
        options.allowPrivileged(),
        options.allowEmulation(),
        options.firewallBypass(),
        SystemClock.STEADY,
        SystemClock.NANOS,
        new SecureRandom());
  }
}
