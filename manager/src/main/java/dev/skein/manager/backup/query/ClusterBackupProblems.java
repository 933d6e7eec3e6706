package dev.skein.manager.backup.query;

import dev.skein.common.time.Times;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.Problems;
import dev.skein.model.cluster.ClusterCopy;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.List;

/// Finds out whether the scheduled backup of the cluster's state has failed or is overdue, or is
/// off because the cluster is a copy. Pure.
public final class ClusterBackupProblems {
  /// No service can have this name.
  private static final String NAME = "cluster/state";

  private static final Duration LATE = Duration.ofMinutes(15);

  private ClusterBackupProblems() {}

  public static List<Problem> of(Observation seen) {
    var cluster = seen.state().clusterOrEmpty();
    if (ClusterCopy.is(cluster)) {
      var type = ProblemType.PROBLEM_TYPE_CLUSTER_COPY;
      return List.of(
          Problems.degraded(type, "cluster", "copy", ClusterCopy.DESCRIPTION, ClusterCopy.ADVICE)
              .build());
    }
    if (!cluster.getSpec().hasBackup()) {
      return List.of();
    }
    var status = cluster.getBackupStatus();
    var isOverdue =
        status.hasNextAt() && seen.now().isAfter(Times.instant(status.getNextAt()).plus(LATE));
    if (status.getError().isEmpty() && !isOverdue) {
      return List.of();
    }
    var cause =
        "The backup of the cluster's state %s. %s."
            .formatted(
                status.getError().isEmpty() ? "is overdue" : "failed: " + status.getError(),
                status.hasLastSuccessAt()
                    ? "The last good one is from "
                        + Times.instant(status.getLastSuccessAt()).truncatedTo(ChronoUnit.SECONDS)
                    : "None has succeeded yet");
    var repair =
        "Read the leader's log, and make one now with \"skein swarm backup FILE\". The next"
            + " scheduled backup that succeeds ends this problem.";
    return List.of(
        Problems.degraded(ProblemType.PROBLEM_TYPE_BACKUP_FAILED, "cluster", NAME, cause, repair)
            .build());
  }
}
