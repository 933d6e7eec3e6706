package dev.skein.worker.neighbour;

import dev.skein.common.net.Cidr;
import dev.skein.host.net.HostRoutes;
import dev.skein.host.net.ListeningSockets;
import dev.skein.host.net.Namespace;
import dev.skein.host.net.NetworkChanges;
import dev.skein.model.node.NodePorts;
import dev.skein.proto.v1.NodeHost;
import dev.skein.proto.v1.NodePort;
import dev.skein.worker.runtime.DockerSocket;
import java.io.IOException;
import java.net.InetAddress;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Finds what the host's other programs use, and which ports are reserved for them. Thread-safe.
public final class HostSurvey implements AutoCloseable {
  /// The pause between two calls of [#refresh].
  public static final Duration PERIOD = Duration.ofSeconds(10);

  private static final Logger LOG = LoggerFactory.getLogger(HostSurvey.class);

  /// From here on the kernel gives ports to clients, whose sockets come and go.
  private static final int EPHEMERAL_MIN = 32_768;

  private final List<NodePort> setting;
  private final @Nullable InetAddress onlyAddress;
  private final DockerSocket dockerSocket;
  private final LongSupplier nanoTime;
  private volatile NodeHost host = NodeHost.getDefaultInstance();

  // All guarded by this.
  private final SshdPorts sshd = SshdPorts.ofThisHost();
  private final NetworkChanges changes = new NetworkChanges(Namespace.HOST, NetworkChanges.ROUTING);
  private List<String> networks = List.of();
  private boolean closed;

  /// Knows nothing until the first [#refresh].
  ///
  /// @param setting the ports of the setting `reserved-port`
  /// @param onlyAddress the node's address if other nodes share the machine, and otherwise null
  public HostSurvey(
      List<NodePort> setting,
      @Nullable InetAddress onlyAddress,
      DockerSocket dockerSocket,
      LongSupplier nanoTime) {
    this.setting = setting;
    this.onlyAddress = onlyAddress;
    this.dockerSocket = dockerSocket;
    this.nanoTime = nanoTime;
  }

  /// The result of the last [#refresh].
  public NodeHost host() {
    return host;
  }

  public List<NodePort> reserved() {
    return host.getReservedPortsList();
  }

  /// Looks at the host again, and returns whether anything has changed. Blocks.
  ///
  /// @param ofTasks the ports that the node's tasks have, as [NodePorts#text] writes them
  /// @param ofMesh the same for its mesh
  /// @param proxies the HTTP proxy's processes, which hold their sockets before a new mesh does
  public synchronized boolean refresh(
      Supplier<Set<String>> ofTasks, Supplier<Set<String>> ofMesh, List<Long> proxies) {
    if (closed) {
      return false;
    }
    // Skein may open or close a port while the kernel lists them.
    var tasks = new HashSet<>(ofTasks.get());
    var mesh = new HashSet<>(ofMesh.get());
    var all = ListeningSockets.all();
    tasks.addAll(ofTasks.get());
    mesh.addAll(ofMesh.get());
    proxies.forEach(pid -> ListeningSockets.heldBy(pid, all).forEach(each -> mesh.add(text(each))));
    // A task may be an sshd, and the host's may share a port's number with the mesh.
    var beside =
        all.stream().filter(this::matters).filter(each -> !tasks.contains(text(each))).toList();
    var others = beside.stream().filter(each -> !mesh.contains(text(each))).toList();
    var listening = sshd.among(beside).stream().map(PortReservations::toPort).toList();
    var ofSshd = sshd.reserved(listening, nanoTime.getAsLong()).stream().filter(this::isHere);
    var before = host;
    host =
        NodeHost.newBuilder()
            .addAllReservedPorts(NodePorts.listed(Stream.concat(setting.stream(), ofSshd)))
            .addAllBusyPorts(NodePorts.listed(others.stream().map(PortReservations::toPort)))
            .addAllNetworks(networks())
            .setOtherDockerSocket(dockerSocket.isAnothers())
            .build();
    return !host.equals(before);
  }

  /// The managers store each change, so ports that the kernel has probably chosen are left out.
  private boolean matters(ListeningSockets.Listener listener) {
    var isServer = onlyAddress == null && listener.protocol().equals(NodePorts.TCP);
    return (isServer || listener.address().getPort() < EPHEMERAL_MIN)
        && isHere(PortReservations.toPort(listener));
  }

  private boolean isHere(NodePort port) {
    return onlyAddress == null || NodePorts.covers(port, onlyAddress);
  }

  private static String text(ListeningSockets.Listener listener) {
    return NodePorts.text(PortReservations.toPort(listener));
  }

  private List<String> networks() {
    try {
      if (changes.any()) {
        networks =
            HostRoutes.networks(Namespace.HOST).stream()
                .limit(NodePorts.LISTED_MAX)
                .map(Cidr::toString)
                .toList();
      }
    } catch (IOException e) {
      // A node without `ip` has no overlay networks either.
      LOG.debug("the host's networks can't be listed", e);
    }
    return networks;
  }

  @Override
  public synchronized void close() {
    closed = true;
    try {
      changes.close();
    } catch (IOException e) {
      LOG.debug("a netlink socket can't be closed", e);
    }
  }
}
