package dev.skein.manager.tunnel.query;

import dev.skein.common.time.Times;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.Problems;
import dev.skein.manager.tunnel.state.AutomaticEncryption;
import dev.skein.manager.tunnel.state.ClusterTunnel;
import dev.skein.manager.tunnel.state.TunnelProgress;
import dev.skein.model.tunnel.Tunnels;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import dev.skein.proto.v1.TunnelPhase;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// Finds the nodes that can't encrypt or don't reach their peers through the tunnel, and what keeps
/// an upgraded cluster from encrypting. Pure.
public final class TunnelProblems {
  /// The time that nodes get to connect, after they have come or the phase has changed.
  private static final Duration SETTLING = Duration.ofSeconds(20);

  private static final int REASONS_SHOWN = 3;

  private TunnelProblems() {}

  public static List<Problem> of(Observation seen) {
    var state = seen.state();
    var cluster = state.clusterOrEmpty();
    var settledAt = seen.now().minus(SETTLING);
    var isSettled = !Times.instant(cluster.getTunnelSince()).isAfter(settledAt);
    if (AutomaticEncryption.isWanted(state)) {
      return undecided(state, isSettled);
    }
    if (cluster.getTunnelPhase() == TunnelPhase.TUNNEL_PHASE_OFF || !isSettled) {
      return List.of();
    }
    var problems = new ArrayList<Problem>();
    var faults = TunnelProgress.faults(state);
    var working = new TreeMap<String, Node>();
    for (var node : ClusterTunnel.liveNodes(state)) {
      if (node.getStatus().getState() == NodeState.NODE_STATE_DISCONNECTED
          || Times.instant(node.getStatus().getSince()).isAfter(settledAt)) {
        continue;
      }
      var fault = faults.get(node.getId());
      if (fault == null) {
        working.put(node.getId(), node);
      } else {
        var cause = "Node %s does not encrypt: %s.".formatted(NodeNames.of(node), fault);
        var repair =
            ClusterTunnel.phase(state) == TunnelPhase.TUNNEL_PHASE_ON
                ? "Run \"skein doctor\" there."
                : "Run \"skein doctor\" there. If the port is in use, choose another with \"skein"
                    + " swarm update --encrypt-port PORT\".";
        problems.add(
            problem(state, ProblemType.PROBLEM_TYPE_ENCRYPTION_FAILING, node, cause, repair));
      }
    }
    problems.addAll(unreached(state, working));
    return problems;
  }

  private static List<Problem> undecided(ClusterState state, boolean isSettled) {
    var reasons = AutomaticEncryption.risks(state);
    if (reasons.isEmpty() && isSettled) {
      reasons = AutomaticEncryption.waits(state);
    }
    if (reasons.isEmpty()) {
      return List.of();
    }
    var cause =
        "Traffic between nodes is unencrypted, and Skein can't safely switch encryption on: %s%s."
            .formatted(
                String.join("; ", reasons.stream().limit(REASONS_SHOWN).toList()),
                reasons.size() > REASONS_SHOWN
                    ? "; and %d more".formatted(reasons.size() - REASONS_SHOWN)
                    : "");
    var repair =
        "Fix that, and encryption switches on automatically. Or choose: \"skein swarm update --encrypt\" accepts the effects, and %s keeps plain text."
            .formatted(Tunnels.OPT_OUT);
    var name = state.clusterOrEmpty().getSpec().getName();
    var type = ProblemType.PROBLEM_TYPE_ENCRYPTION_UNDECIDED;
    return List.of(Problems.degraded(type, "cluster", name, cause, repair).build());
  }

  /// Each broken link counts once, for the end that has more of them: one closed firewall is one
  /// problem.
  private static List<Problem> unreached(ClusterState state, Map<String, Node> working) {
    var links = new HashMap<String, Map<String, Node>>();
    for (var node : working.values()) {
      for (var peer : TunnelProgress.unreached(state, node)) {
        if (working.containsKey(peer.getId())) {
          links.computeIfAbsent(node.getId(), _ -> new TreeMap<>()).put(peer.getId(), peer);
          links.computeIfAbsent(peer.getId(), _ -> new TreeMap<>()).put(node.getId(), node);
        }
      }
    }
    var suspects = new ArrayList<>(working.values());
    suspects.sort(
        Comparator.comparingInt((Node node) -> -links.getOrDefault(node.getId(), Map.of()).size())
            .thenComparing(Node::hasManagerStatus));
    var problems = new ArrayList<Problem>();
    for (var node : suspects) {
      var peers =
          links.getOrDefault(node.getId(), Map.of()).values().stream()
              .filter(peer -> links.containsKey(peer.getId()))
              .toList();
      links.remove(node.getId());
      if (!peers.isEmpty()) {
        var names = peers.stream().map(NodeNames::of).sorted().toList();
        var cause =
            "Node %s exchanges no encrypted packets with %s."
                .formatted(NodeNames.of(node), String.join(", ", names));
        var repair =
            "Allow %s and back in every firewall%s."
                .formatted(
                    TunnelProgress.rule(state, node, peers.getFirst()),
                    peers.size() > 1 ? ", and the same for the other nodes" : "");
        problems.add(problem(state, ProblemType.PROBLEM_TYPE_PEERS_UNREACHED, node, cause, repair));
      }
    }
    return problems;
  }

  private static Problem problem(
      ClusterState state, ProblemType type, Node node, String cause, String repair) {
    var name = NodeNames.of(node);
    if (ClusterTunnel.phase(state) == TunnelPhase.TUNNEL_PHASE_ON) {
      return Problems.failing(type, "node", name, cause, repair).build();
    }
    var stuck = cause + " Until that is repaired, all nodes go on without encryption.";
    return Problems.degraded(type, "node", name, stuck, repair).build();
  }
}
