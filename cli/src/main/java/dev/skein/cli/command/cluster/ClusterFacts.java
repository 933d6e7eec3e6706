package dev.skein.cli.command.cluster;

import dev.skein.cli.client.EngineClient;
import dev.skein.model.network.Networks;
import dev.skein.model.node.NodeLabels;
import dev.skein.model.node.NodeStates;
import dev.skein.model.service.RuntimeKind;
import dev.skein.model.tunnel.Tunnels;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.NodeTunnel;
import dev.skein.proto.v1.Reachability;
import dev.skein.proto.v1.TunnelPhase;
import java.io.IOException;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;

/// The cluster that machines are to join.
record ClusterFacts(Cluster cluster, List<Node> nodes) {
  /// A cluster that is not founded yet.
  static final ClusterFacts NONE = new ClusterFacts(Cluster.getDefaultInstance(), List.of());

  static ClusterFacts read(EngineClient client) throws IOException {
    return new ClusterFacts(
        client.get("/swarm", Cluster.getDefaultInstance()),
        client.list("/nodes", Node.getDefaultInstance()));
  }

  boolean exists() {
    return !nodes.isEmpty();
  }

  boolean encrypts() {
    return !exists() || cluster.getSpec().getTunnel().getEnabled();
  }

  int udpPort() {
    return Tunnels.port(cluster.getSpec().getTunnel());
  }

  Optional<Node> node(String id) {
    return nodes.stream().filter(node -> node.getId().equals(id)).findFirst();
  }

  Optional<Node> named(String hostname) {
    return nodes.stream().filter(node -> hostname(node).equals(hostname)).findFirst();
  }

  static String hostname(Node node) {
    return node.getDescription().getHostname();
  }

  /// Returns what a node still lacks; empty once it works.
  String awaited(Node node) {
    var lack = Networks.lack(node.getDescription(), RuntimeKind.CONTAINER.id());
    // An upgraded cluster may prepare a tunnel that no node needs yet.
    var tunnel = encrypts() ? node.getDescription().getTunnel() : NodeTunnel.getDefaultInstance();
    var peers =
        tunnel.getUnreachedNodeIdsList().stream()
            .map(id -> node(id).map(ClusterFacts::hostname).orElse(id));
    if (!tunnel.getError().isEmpty() && tunnel.getPhase() != TunnelPhase.TUNNEL_PHASE_ON) {
      // This comes first, because it causes the other lacks.
      return "encryption: " + tunnel.getError();
    } else if (!NodeStates.isReady(node) && tunnel.getUnreachedNodeIdsCount() == 0) {
      return "its connection to a manager";
    } else if (lack != null) {
      return "containers: " + lack;
    } else if (tunnel.getUnreachedNodeIdsCount() > 0) {
      return "an answer on %d/udp from %s".formatted(udpPort(), String.join(", ", peers.toList()));
    } else if (encrypts() && tunnel.getPhase() != TunnelPhase.TUNNEL_PHASE_ON) {
      return "encryption";
    } else if (isManager(node) && !managerAddresses().contains(node.getManagerStatus().getAddr())) {
      var problem = node.getManagerProblem();
      return "its place among the managers" + (problem.isEmpty() ? "" : ": " + problem);
    }
    return "";
  }

  /// Whether a node that does not work says itself why its tunnel or its containers can't start.
  boolean hasFault(Node node) {
    return awaited(node).matches("(?s)(encryption|containers): .*");
  }

  /// The nodes that are managers, or are to become managers.
  List<Node> managers() {
    return nodes.stream().filter(ClusterFacts::isManager).toList();
  }

  static boolean isManager(Node node) {
    return node.getSpec().getRole() == NodeRole.NODE_ROLE_MANAGER;
  }

  /// `HOST:PORT` of the managers that are up.
  List<String> managerAddresses() {
    return nodes.stream()
        .map(Node::getManagerStatus)
        .filter(status -> status.getReachability() == Reachability.REACHABILITY_REACHABLE)
        .map(status -> status.getAddr())
        .toList();
  }

  List<Node> promotable() {
    return nodes.stream()
        .filter(node -> !isManager(node) && NodeLabels.isPromotable(node))
        .filter(node -> NodeStates.isReady(node) && NodeStates.isActive(node))
        .filter(node -> !node.getSpec().getEphemeral())
        .toList();
  }

  /// The address of a node for each architecture. Nodes behind NAT are left out.
  Collection<String> addressOfEachArchitecture() {
    var addresses = new TreeMap<String, String>();
    for (var node : nodes) {
      if (NodeStates.isReady(node) && node.getStatus().getSeenAddr().isEmpty()) {
        addresses.put(
            node.getDescription().getPlatform().getArchitecture(), node.getStatus().getAddr());
      }
    }
    return addresses.values();
  }

  /// The leader's version of Skein; empty without a leader.
  String version() {
    return nodes.stream()
        .filter(node -> node.getManagerStatus().getLeader())
        .map(node -> node.getDescription().getEngine().getEngineVersion())
        .findFirst()
        .orElse("");
  }
}
