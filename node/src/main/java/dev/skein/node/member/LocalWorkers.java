package dev.skein.node.member;

import dev.skein.node.directory.DaemonFiles;
import dev.skein.node.process.DaemonOptions;
import dev.skein.node.process.OpenFiles;
import dev.skein.node.process.SystemClock;
import dev.skein.node.upgrade.UpgradeInstaller;
import dev.skein.overlay.StartupDns;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.NodeRecord;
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
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// Creates this machine's workers and describes the machine.
public final class LocalWorkers {

  private final DaemonOptions options;
  private final DaemonFiles files;
  private final OpenFiles openFiles;
  private final String version;
  private final CompletableFuture<Path> socket = new CompletableFuture<>();
  private final NodeDescriber describer;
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
      NodeRecord record, PeerTls tls, ManagerConnector managers, AgentListener listener)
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
        new WorkerNode(config, transfer, files.identityStore().routing(), managers, listener);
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
        InetAddress.getByName(
            record.getDataPathAddr().isEmpty()
                ? record.getAdvertiseHost()
                : record.getDataPathAddr()),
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
        new DockerSocket(options.dockerSocket(), socket),
        options.allowPrivileged(),
        options.allowEmulation(),
        SystemClock.STEADY,
        SystemClock.NANOS,
        new SecureRandom());
  }
}
