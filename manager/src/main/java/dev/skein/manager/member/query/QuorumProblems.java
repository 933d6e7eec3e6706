package dev.skein.manager.member.query;

import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_MANAGER_UNREACHABLE;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_NODE_DOWN;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_QUORUM_LOST;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_QUORUM_WITHOUT_RESERVE;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_SLOW_WRITES;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_TWO_MANAGERS;

import dev.skein.common.time.Times;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.node.state.Autopilot;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.Problems;
import dev.skein.model.node.NodeStates;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Problem;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.List;
import java.util.stream.Collectors;

/// Finds the problems of the managers' quorum. A single manager is a choice, and no problem. Pure.
public final class QuorumProblems {
  private QuorumProblems() {}

  public static List<Problem> of(Observation seen) {
    var managers = seen.state().managers();
    var silent = managers.stream().filter(seen::isUnreachable).toList();
    var answering = managers.size() - silent.size();
    if (!silent.isEmpty() && answering <= managers.size() / 2 + 1) {
      var cause =
          "%d of %d managers answer, so the next failure loses the quorum."
              .formatted(answering, managers.size());
      var repair =
          "Bring back %s before you restart another; see \"skein node ls\"."
                  .formatted(names(silent))
              + Autopilot.advice(seen.state());
      var first = silent.getFirst();
      var type =
          NodeStates.isDown(first) ? PROBLEM_TYPE_NODE_DOWN : PROBLEM_TYPE_MANAGER_UNREACHABLE;
      return List.of(
          Problems.degraded(PROBLEM_TYPE_QUORUM_WITHOUT_RESERVE, "cluster", "quorum", cause, repair)
              .setCausedBy(Problems.id(type, NodeNames.of(first)))
              .build());
    }
    if (managers.size() != 2) {
      return List.of();
    }
    var cause = "The cluster has two managers, so the failure of either loses the quorum.";
    var repair =
        "Add a third with \"skein node promote NODE\", or keep one with \"skein node demote"
            + " NODE\".";
    return List.of(
        Problems.degraded(PROBLEM_TYPE_TWO_MANAGERS, "cluster", "quorum", cause, repair).build());
  }

  /// Describes the loss of the quorum as one manager sees it, which can't tell who else is left.
  public static Problem lost(ClusterState state, String nodeId, Instant since) {
    var managers = state.managers();
    var others = managers.stream().filter(node -> !node.getId().equals(nodeId)).toList();
    var cause =
        "Manager %s finds no leader, which needs %d of the %d managers. Tasks keep running, but nothing is changed or replaced."
            .formatted(NodeNames.ofId(state, nodeId), managers.size() / 2 + 1, managers.size());
    var repair =
        others.isEmpty()
            ? "Run \"skein doctor\" there, and read the daemon's log."
            : "Start, unlock or reconnect the other managers (%s); \"skein doctor\" shows which ones answer. Only if they are lost for good, run \"skein swarm init --force-new-cluster\" on the manager that the doctor lists first."
                .formatted(names(others));
    return Problems.failing(PROBLEM_TYPE_QUORUM_LOST, "cluster", "quorum", cause, repair)
        .setSince(Times.timestamp(since))
        .build();
  }

  /// Describes a leader whose commits are slow again and again.
  public static Problem slow(Observation seen) {
    var leader = names(seen.state().managers().stream().filter(seen::leads).toList());
    return Problems.degraded(
            PROBLEM_TYPE_SLOW_WRITES,
            "cluster",
            "quorum",
            "Writes are slow at the leader %s: its disk, processors or network can't keep up."
                .formatted(leader),
            "Run \"skein doctor\" to find the slow part, and let another manager lead with"
                + " \"skein node lead NODE\".")
        .build();
  }

  private static String names(List<Node> nodes) {
    return nodes.stream().map(NodeNames::of).sorted().collect(Collectors.joining(", "));
  }
}
