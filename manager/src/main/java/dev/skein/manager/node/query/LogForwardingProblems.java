package dev.skein.manager.node.query;

import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_LOG_FORWARDING;

import dev.skein.manager.node.NodeNames;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.Problems;
import dev.skein.model.cluster.ClusterCopy;
import dev.skein.proto.v1.Problem;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;

/// Finds the nodes that do not forward their logs. A receiver that is down is one problem, however
/// many nodes miss it. Pure.
public final class LogForwardingProblems {
  private LogForwardingProblems() {}

  public static List<Problem> of(Observation seen) {
    var receiver = seen.state().clusterOrEmpty().getSpec().getLogs().getForward();
    if (receiver.isEmpty() || ClusterCopy.is(seen.state().cluster())) {
      return List.of();
    }
    var problems = new ArrayList<Problem>();
    var errors = new TreeMap<String, String>();
    for (var node : seen.state().nodes().values()) {
      var stats = seen.stats().get(node.getId());
      var name = NodeNames.of(node);
      if (stats != null && !stats.getLogForwardingError().isEmpty()) {
        errors.put(name, stats.getLogForwardingError());
      }
    }
    if (!errors.isEmpty()) {
      var first = errors.firstEntry();
      var others = errors.size() == 1 ? "" : " and %d more".formatted(errors.size() - 1);
      var cause =
          "Node %s%s can't forward logs to %s: %s."
              .formatted(first.getKey(), others, receiver, first.getValue());
      var repair =
          "Check the receiver, or name another with \"skein swarm update --log-forward URL\"."
              + " The nodes then send the lines that their logs still have.";
      problems.add(
          Problems.degraded(PROBLEM_TYPE_LOG_FORWARDING, "cluster", "logs", cause, repair).build());
    }
    return problems;
  }
}
