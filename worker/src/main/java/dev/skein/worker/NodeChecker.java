package dev.skein.worker;

import dev.skein.common.net.NumericAddress;
import dev.skein.model.node.NodeConditions;
import dev.skein.model.task.TaskStates;
import dev.skein.overlay.HostTaskNetwork;
import dev.skein.overlay.NodeNetworks;
import dev.skein.proto.v1.NodeAilment;
import dev.skein.proto.v1.NodeChecks;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.NodePart;
import dev.skein.worker.agent.task.WorkerTask;
import dev.skein.worker.check.DiskCheck;
import dev.skein.worker.check.PeerProber;
import dev.skein.worker.check.SecondDiskChecks;
import dev.skein.worker.runtime.container.ContainerRuntime;
import dev.skein.worker.transfer.TransferConfig;
import java.net.InetAddress;
import java.nio.file.Path;
import java.util.Collections;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/// Checks the node's disk, containerd, log relay and peers, and makes the data path avoid the peers
/// that fail. Thread-safe.
final class NodeChecker {
  static final String DISK_FILE = "disk-check";

  /// The disk and the runtime are checked in every second round of the peers' probes.
  private static final int ROUNDS_PER_CHECK = 2;

  private final ContainerRuntime containers;
  private final NodeIngress ingress;
  private final NodeNetworks networks;
  private final AgentHandle agent;
  private final Executor blocking;
  private final Runnable changed;
  private final DiskCheck disk;
  private final SecondDiskChecks otherDisks;
  private final PeerProber peers;
  private final PeriodicWork work;
  private final AtomicBoolean asksContainerd = new AtomicBoolean();
  private final AtomicBoolean tendsRelay = new AtomicBoolean();
  private Set<String> waiting = Set.of();
  private long round;
  private boolean stopped;

  /// @param changed describes the node anew; may block
  NodeChecker(
      WorkerConfig config,
      ContainerRuntime containers,
      Supplier<Set<Path>> secondDisks,
      NodeIngress ingress,
      NodeNetworks networks,
      AgentHandle agent,
      Executor blocking,
      Runnable changed) {
    this.containers = containers;
    this.ingress = ingress;
    this.networks = networks;
    this.agent = agent;
    this.blocking = blocking;
    this.changed = changed;
    Runnable soon = () -> Thread.ofVirtual().name("node-description").start(changed);
    disk = new DiskCheck(config.directory().resolve(DISK_FILE), config.nanoTime(), soon);
    otherDisks = new SecondDiskChecks(secondDisks, config.nanoTime(), soon);
    peers =
        new PeerProber(
            config.address(), HostTaskNetwork.PROBED_PORT, this::openPort, this::avoid, soon);
    work = new PeriodicWork("node-check", this::pauseNanos, this::check);
  }

  void start() {
    work.start();
  }

  private synchronized long pauseNanos() {
    return PeerProber.PERIOD.toNanos() * (peers.isBusy() ? 1 : ROUNDS_PER_CHECK);
  }

  private synchronized void check() {
    if (stopped) {
      return;
    }
    peers.round(nodes(), ingress.takeConnectResults());
    if (!peers.isBusy() || round++ % ROUNDS_PER_CHECK == 0) {
      disk.check();
      otherDisks.check();
      checkRuntime();
    }
  }

  /// The addresses of the nodes; none while nothing is served.
  private Set<InetAddress> nodes() {
    var addresses = new HashSet<>(ingress.endpointAddresses());
    var table = networks.table();
    if (!addresses.isEmpty() || !table.networks().isEmpty()) {
      table.peers().values().forEach(peer -> addresses.add(peer.getAdvertiseAddr()));
    }
    return addresses.stream()
        .flatMap(address -> NumericAddress.parse(address).stream())
        .collect(Collectors.toSet());
  }

  /// Proxies reach replicas at the ports below the probed one. While there are endpoints, a
  /// firewall that closes that whole range is a fault, even if it leaves the transfer port open.
  private int openPort() {
    return ingress.endpointAddresses().isEmpty()
        ? TransferConfig.DEFAULT_PORT
        : HostTaskNetwork.PROBED_PORT - 1;
  }

  private void avoid(Set<InetAddress> nodes) {
    ingress.avoid(nodes);
    networks.avoidPeers(nodes);
  }

  /// Asks containerd only while a task waits for it, or while it does not answer. Otherwise the
  /// node's description asks often enough.
  private void checkRuntime() {
    var before = waiting;
    waiting =
        agent.tasks().values().stream()
            .filter(task -> !TaskStates.isTerminal(task.state()))
            .filter(task -> TaskStates.isBefore(task.state(), task.desired()))
            .map(WorkerTask::id)
            .collect(Collectors.toSet());
    var known = containers.lastMissing();
    if ((!Collections.disjoint(before, waiting) || !known.isEmpty())
        && containers.isInUse()
        && asksContainerd.compareAndSet(false, true)) {
      blocking.execute(() -> askContainerd(known));
    }
    var mayKill = disk.condition().isEmpty();
    if (containers.isInUse() && tendsRelay.compareAndSet(false, true)) {
      // The relay's socket is on the disk, which may hang.
      blocking.execute(() -> {
        try {
          containers.tendLogRelay(mayKill);
        } finally {
          tendsRelay.set(false);
        }
      });
    }
  }

  private void askContainerd(String known) {
    try {
      var _ = containers.describe();
      if (!containers.lastMissing().equals(known)) {
        changed.run();
      }
    } finally {
      asksContainerd.set(false);
    }
  }

  /// See [DiskCheck#failsNow].
  boolean diskFails() {
    return disk.failsNow();
  }

  /// Adds what is wrong. Call it after the runtimes have described themselves.
  void describe(NodeDescription.Builder description) {
    var checks = peers.report().toBuilder();
    disk.condition().or(otherDisks::condition).ifPresent(checks::addConditions);
    if (containers.isInUse() && !containers.lastMissing().isEmpty()) {
      checks.addConditions(
          NodeConditions.of(
              NodePart.NODE_PART_RUNTIME,
              NodeAilment.NODE_AILMENT_FAILS,
              "its containerd does not answer"));
    }
    if (!checks.build().equals(NodeChecks.getDefaultInstance())) {
      description.setChecks(checks);
    }
  }

  synchronized void stop() {
    stopped = true;
    work.stop();
    peers.close();
  }
}
