package dev.skein.manager.node.query;

import dev.skein.common.time.Times;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.node.state.Autopilot;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.Problems;
import dev.skein.model.node.NodeStates;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import java.time.Duration;
import java.util.List;

/// Tells of a manager that the autopilot has replaced, or could not replace. Pure.
public final class ReplacementProblems {
  /// Long enough for every channel to be told. The dead node keeps a problem of its own.
  private static final Duration SHOWN = Duration.ofHours(1);

  private ReplacementProblems() {}

  public static List<Problem> of(Observation seen) {
    var state = seen.state();
    var replacement = state.clusterOrEmpty().getManagerReplacement();
    var former = state.node(replacement.getFormerNodeId());
    var endedAt = Times.instant(replacement.getEndedAt());
    if (former == null
        || !replacement.hasEndedAt()
        || Autopilot.failedSince(former).filter(since -> !since.isAfter(endedAt)).isEmpty()
        || endedAt.plus(SHOWN).isBefore(seen.now())) {
      return List.of();
    }
    var name = NodeNames.of(former);
    var successor = NodeNames.ofId(state, replacement.getSuccessorNodeId());
    var hasFailed = !replacement.getError().isEmpty();
    var cause =
        hasFailed
            ? "The autopilot could not replace the manager %s with %s: %s."
                .formatted(name, successor, replacement.getError())
            : "The autopilot has promoted %s, and has demoted the manager %s, %s."
                .formatted(
                    successor,
                    name,
                    NodeStates.isDown(former) ? "which is down" : "whose disk takes no writes");
    var repair =
        hasFailed
            ? "Run \"skein doctor\" on %s. The autopilot tries again.".formatted(successor)
            : "If %s returns, it is a worker. If it is gone for good, run \"skein node rm %s\"."
                .formatted(name, NodeNames.inCommands(state, former));
    var type = ProblemType.PROBLEM_TYPE_MANAGER_REPLACED;
    return List.of(Problems.degraded(type, "cluster", name, cause, repair).build());
  }
}
