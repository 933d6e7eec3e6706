package dev.skein.manager.tunnel.state;

import dev.skein.common.net.NumericAddress;
import dev.skein.manager.network.NetworkCatalog;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.service.state.ServicePorts;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.network.Networks;
import dev.skein.model.network.Ports;
import dev.skein.model.node.NodePorts;
import dev.skein.model.node.NodeStates;
import dev.skein.model.service.RuntimeKind;
import dev.skein.model.task.TaskStates;
import dev.skein.model.tunnel.Tunnels;
import dev.skein.model.volume.Mounts;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodePort;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.TunnelPhase;
import dev.skein.state.ClusterState;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.TreeSet;
import java.util.stream.Stream;

/// Decides whether a cluster from before encryption was the default may switch it on without an
/// admin. The state can't show who uses a port, so a plausible use counts. Pure.
public final class AutomaticEncryption {
  /// The ports that nodes assign to tasks. All traffic between nodes on them enters the tunnel.
  private static final int FIRST_ASSIGNED = 20_000;

  private static final int LAST_ASSIGNED = 29_998;

  /// Skein has the TCP port of this number, and Docker's swarm mode also the UDP port.
  private static final int GOSSIP_PORT = 7946;

  private AutomaticEncryption() {}

  /// Whether a cluster that is raised to a level gets the mark `encryption_undecided`.
  ///
  /// Earlier releases stored `--encrypt=false` as empty settings. With `--encrypt-port`, the only
  /// evidence of it is that the phase has changed at some time.
  public static boolean isUndecidedAt(int level, Cluster old) {
    var settings = old.getSpec().getTunnel();
    var chosen =
        old.getSpec().hasTunnel()
            && (settings.hasEnabled() || settings.getPort() == 0 || old.hasTunnelSince());
    return FeatureLevels.level(old) < Feature.FEATURE_SAFE_DEFAULTS_VALUE
        ? level >= Feature.FEATURE_SAFE_DEFAULTS_VALUE && !chosen
        : old.getEncryptionUndecided();
  }

  /// Whether the cluster is to encrypt as soon as that is safe. A local cluster never can.
  public static boolean isWanted(ClusterState state) {
    return state.clusterOrEmpty().getEncryptionUndecided()
        && !ClusterTunnel.settings(state).hasEnabled()
        && !ClusterTunnel.isLocal(state);
  }

  /// Why not even the preparation may run, as clauses.
  public static List<String> risks(ClusterState state) {
    var risks = new TreeSet<String>();
    var obstacles = TunnelProgress.obstacles(state);
    for (var node : state.nodes().values()) {
      var name = NodeNames.of(node);
      if (NodeStates.isDown(node)) {
        risks.add("node %s is down, and might not be able to return".formatted(name));
      } else if (obstacles.containsKey(node.getId())) {
        risks.add("node %s can't encrypt: %s".formatted(name, obstacles.get(node.getId())));
      } else {
        otherPrograms(state, node).forEach(risks::add);
      }
    }
    var port = Tunnels.port(ClusterTunnel.settings(state));
    var dataPathPort = NetworkCatalog.dataPathPort(state);
    if (port == dataPathPort || port == dataPathPort + 1) {
      risks.add("overlay networks use %d/udp: choose another --encrypt-port".formatted(port));
    }
    var isDiscoverable = servesApiToOutsiders(state);
    for (var service : state.services().values()) {
      ServicePorts.askedAndHeld(service)
          .filter(each -> Ports.protocol(each) == Protocol.PROTOCOL_UDP)
          .map(PortConfig::getPublishedPort)
          .filter(number -> number == port || number == Tunnels.PROBE_PORT)
          .forEach(number ->
              risks.add(
                  "service %s publishes %d/udp, which encryption needs"
                      .formatted(service.getSpec().getName(), number)));
      closedPorts(state, service, isDiscoverable).forEach(risks::add);
    }
    return List.copyOf(risks);
  }

  /// What the preparation has not proven yet. It is stricter than an admin's switch: every node is
  /// ready, and no traffic takes a detour.
  public static List<String> waits(ClusterState state) {
    var waits = new ArrayList<>(TunnelProgress.waits(state));
    for (var node : state.nodes().values()) {
      var name = NodeNames.of(node);
      if (!NodeStates.isReady(node)) {
        waits.add("node %s is not ready".formatted(name));
      }
      node.getDescription().getTunnel().getRelayedNodeIdsList().stream()
          .map(state::node)
          .filter(Objects::nonNull)
          .forEach(peer ->
              waits.add(
                  "%s reaches %s only through a manager: allow %s"
                      .formatted(
                          name, NodeNames.of(peer), TunnelProgress.rule(state, node, peer))));
    }
    return waits;
  }

  private static Stream<String> otherPrograms(ClusterState state, Node node) {
    return node.getDescription().getHost().getBusyPortsList().stream()
        .filter(port -> isTakenOver(state, port))
        .map(port ->
            "another program on %s listens on %s, which encryption would take over"
                .formatted(NodeNames.of(node), NodePorts.text(port)));
  }

  /// A firewall may treat another program's traffic differently once it arrives through the tunnel.
  private static boolean isTakenOver(ClusterState state, NodePort port) {
    var isUdp = port.getProtocol().equals(NodePorts.UDP);
    if (isUdp && port.getPort() == Tunnels.port(ClusterTunnel.settings(state))) {
      // During the preparation, the listener is WireGuard.
      return ClusterTunnel.phase(state) == TunnelPhase.TUNNEL_PHASE_OFF;
    }
    return state.nodes().size() > 1
        && (isAssignable(port.getPort()) || (isUdp && port.getPort() == GOSSIP_PORT))
        && NumericAddress.parse(port.getAddress()).filter(InetAddress::isLoopbackAddress).isEmpty();
  }

  /// Encryption closes the ports through which the mesh reaches tasks. Outsiders know such a port
  /// if a container on the host network has kept its own, or if they discover it through the API.
  private static Stream<String> closedPorts(
      ClusterState state, Service service, boolean isDiscoverable) {
    var name = service.getSpec().getName();
    var isListed =
        isDiscoverable
            && service.getEndpoint().getPortsCount() > 0
            && service.getEndpoint().getVirtualIpsCount() == 0;
    var reported =
        state.tasksOfService(service.getId()).stream()
            .filter(task -> !TaskStates.isTerminal(task.getStatus().getState()))
            .flatMap(task -> task.getStatus().getPortsList().stream())
            .toList();
    return (reported.isEmpty() ? expectedPorts(service) : reported.stream())
        .filter(port -> !ServicePorts.isHostMode(port) && port.getHostAddr().isEmpty())
        .filter(port -> isListed || hasKeptItsNumber(port))
        .map(port ->
            hasKeptItsNumber(port)
                ? "port %s of service %s, on the host network, would close to other machines"
                    .formatted(Ports.text(port.getProtocol(), port.getPublishedPort()), name)
                : "a Prometheus outside the cluster could no longer scrape the tasks of service "
                    + name);
  }

  /// Returns the ports that the next task would report, with 0 for a number that its node assigns.
  private static Stream<PortConfig> expectedPorts(Service service) {
    var task = service.getSpec().getTaskTemplate();
    var keepsNumbers = RuntimeKind.of(task).hasImage() && Networks.isOnHost(task);
    return service.getSpec().getEndpointSpec().getPortsList().stream()
        .map(ServicePorts::forTask)
        .map(port ->
            port.toBuilder().setPublishedPort(keepsNumbers ? port.getTargetPort() : 0).build());
  }

  private static boolean hasKeptItsNumber(PortConfig port) {
    return port.getPublishedPort() == port.getTargetPort();
  }

  private static boolean isAssignable(int port) {
    return port >= FIRST_ASSIGNED && port <= LAST_ASSIGNED;
  }

  /// Through the API port, or through a service that may be a proxy for the daemon's socket.
  private static boolean servesApiToOutsiders(ClusterState state) {
    return state.clusterOrEmpty().getSpec().getApi().getPort() != 0
        || state.services().values().stream()
            .filter(ServiceStates::hasVisitors)
            .flatMap(service ->
                service.getSpec().getTaskTemplate().getContainerSpec().getMountsList().stream())
            .map(MountSpec::getSource)
            .anyMatch(path -> Mounts.DOCKER_SOCKETS.contains(path) || path.endsWith("/skein.sock"));
  }
}
