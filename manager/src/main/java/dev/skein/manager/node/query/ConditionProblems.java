package dev.skein.manager.node.query;

import dev.skein.manager.node.NodeNames;
import dev.skein.manager.node.state.BadLinks;
import dev.skein.manager.node.state.SickNodes;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.Problems;
import dev.skein.manager.tunnel.state.ClusterTunnel;
import dev.skein.manager.tunnel.state.TunnelProgress;
import dev.skein.model.node.NodeConditions;
import dev.skein.proto.v1.Condition;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAilment;
import dev.skein.proto.v1.NodeCondition;
import dev.skein.proto.v1.NodePart;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/// Finds the sick nodes, and the pairs of nodes that don't reach each other. A full disk,
/// containerd, the proxy and a node that goes down have finders of their own, which know more.
/// Pure.
public final class ConditionProblems {
  private ConditionProblems() {}

  public static List<Problem> of(Observation seen) {
    var state = seen.state();
    var problems = new ArrayList<Problem>();
    if (SickNodes.areMost(state)
        && SickNodes.of(state).stream().anyMatch(NodeConditions::failsStarts)) {
      var cause =
          "Most nodes look sick (%s), so no replica moves away from them."
              .formatted(names(SickNodes.of(state)));
      var repair = "Look for a cause that they share; \"skein node ls\" has their conditions.";
      problems.add(
          Problems.failing(ProblemType.PROBLEM_TYPE_NODE_SICK, "cluster", "nodes", cause, repair)
              .build());
    }
    for (var node : SickNodes.of(state)) {
      var unexplained =
          NodeConditions.acute(node).stream().filter(ConditionProblems::hasNoFinder).toList();
      if (!unexplained.isEmpty()) {
        problems.add(sick(node, unexplained));
      }
    }
    problems.addAll(links(state, new BadLinks(state, seen.now())));
    return problems;
  }

  private static boolean hasNoFinder(NodeCondition condition) {
    return switch (condition.getType()) {
      case NODE_PART_DISK -> condition.getReason() != NodeAilment.NODE_AILMENT_FULL;
      case NODE_PART_REACH -> condition.getReason() == NodeAilment.NODE_AILMENT_LOSES_PACKETS;
      case NODE_PART_SESSION,
          NODE_PART_RUNTIME,
          NODE_PART_PROXY,
          NODE_PART_UNSPECIFIED,
          UNRECOGNIZED ->
          false;
    };
  }

  private static Problem sick(Node node, List<NodeCondition> conditions) {
    var name = NodeNames.of(node);
    var cause = "Node %s is sick: %s.".formatted(name, NodeConditions.text(conditions));
    var repair =
        "Run \"skein doctor\" and \"dmesg\" there. \"skein node update --availability drain %s\" moves its remaining replicas, but not their local data; \"skein service explain\" says why a replica stays."
            .formatted(name);
    var problem =
        Problems.degraded(ProblemType.PROBLEM_TYPE_NODE_SICK, "node", name, cause, repair);
    return NodeConditions.failsReplicas(node)
        ? problem.setCondition(Condition.CONDITION_FAILING).build()
        : problem.build();
  }

  /// Each bad link counts once, for the end that has more of them.
  private static List<Problem> links(ClusterState state, BadLinks links) {
    var suspects = new ArrayList<>(state.nodes().values().stream().toList());
    suspects.removeIf(node -> links.cutFrom(node).isEmpty() && links.lossyTo(node).isEmpty());
    suspects.sort(
        Comparator.comparingInt((Node it) -> -links.cutFrom(it).size() - links.lossyTo(it).size())
            .thenComparing(Node::hasManagerStatus));
    var blamed = new HashSet<String>();
    var problems = new ArrayList<Problem>();
    for (var node : suspects) {
      Predicate<Node> isOpen = peer -> !blamed.contains(peer.getId());
      var cut = links.cutFrom(node).stream().filter(isOpen).toList();
      var lossy = links.lossyTo(node).stream().filter(isOpen).toList();
      blamed.add(node.getId());
      if (cut.stream().anyMatch(peer -> !tunnelReports(state, node, peer))) {
        problems.add(link(node, "gets no answer from", cut, Condition.CONDITION_FAILING));
      } else if (cut.isEmpty() && !lossy.isEmpty() && !hasCondition(node, lossy)) {
        problems.add(link(node, "loses packets with", lossy, Condition.CONDITION_DEGRADED));
      }
    }
    return problems;
  }

  /// Whether the losses are explained, also while the reports of their end come in one by one.
  private static boolean hasCondition(Node node, List<Node> peers) {
    Predicate<Node> losesPackets =
        end ->
            end.getConditionsList().stream()
                .anyMatch(each -> each.getType() == NodePart.NODE_PART_REACH);
    return losesPackets.test(node) || peers.stream().allMatch(losesPackets);
  }

  private static boolean tunnelReports(ClusterState state, Node one, Node other) {
    return ClusterTunnel.isRequired(state)
        && (TunnelProgress.unreached(state, one).contains(other)
            || TunnelProgress.unreached(state, other).contains(one));
  }

  private static Problem link(Node node, String verb, List<Node> peers, Condition condition) {
    var name = NodeNames.of(node);
    var cause = "Node %s %s %s.".formatted(name, verb, names(peers));
    var repair =
        "Check the network and the firewalls between %s and %s, and run \"skein doctor\" on %s. Without encryption, nodes need the ports 20000-29999 for probes and replicas."
            .formatted(node.getStatus().getAddr(), peers.getFirst().getStatus().getAddr(), name);
    return Problems.degraded(ProblemType.PROBLEM_TYPE_PEERS_UNREACHED, "node", name, cause, repair)
        .setCondition(condition)
        .build();
  }

  private static String names(List<Node> nodes) {
    return nodes.stream().map(NodeNames::of).sorted().collect(Collectors.joining(", "));
  }
}
