package dev.skein.system.sim;

import dev.skein.manager.problem.ProblemFinder;
import dev.skein.manager.service.query.ServiceExplanation;
import dev.skein.proto.v1.ProblemType;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.time.Instant;

/// In a cluster that has converged, no node is down, and only a service that is not as desired has
/// failing replicas.
final class ProblemInvariant {
  /// After this time without a crash, every crash loop is over.
  private static final Duration CALM = Duration.ofMinutes(11);

  private ProblemInvariant() {}

  static void check(ClusterState state, Instant now) {
    for (var problem : ProblemFinder.ofState(state, now.plus(CALM))) {
      var service = state.serviceByName(problem.getService());
      var isFalseAlarm =
          problem.getType() == ProblemType.PROBLEM_TYPE_REPLICAS_FAILING
              && service != null
              && ServiceExplanation.withoutRefusals(state, service, now).getAsDesired();
      if (isFalseAlarm || problem.getKind().equals("node")) {
        throw new Violation("a problem remains: " + problem.getText());
      }
    }
  }
}
