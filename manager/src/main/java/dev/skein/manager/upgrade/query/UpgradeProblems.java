package dev.skein.manager.upgrade.query;

import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_UPGRADE_STOPPED;

import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.Problems;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.UpgradeState;
import java.util.List;

/// Finds out whether the last upgrade has stopped before its end. Pure.
public final class UpgradeProblems {
  private UpgradeProblems() {}

  public static List<Problem> of(Observation seen) {
    var cluster = seen.state().cluster();
    if (cluster == null || cluster.getUpgrade().getState() != UpgradeState.UPGRADE_STATE_STOPPED) {
      return List.of();
    }
    var cause = "The upgrade has stopped: " + cluster.getUpgrade().getMessage() + ".";
    var repair =
        "Go on with \"skein swarm upgrade --package FILE\", or go back with \"skein swarm upgrade"
            + " --rollback\".";
    return List.of(
        Problems.degraded(PROBLEM_TYPE_UPGRADE_STOPPED, "cluster", "upgrade", cause, repair)
            .build());
  }
}
