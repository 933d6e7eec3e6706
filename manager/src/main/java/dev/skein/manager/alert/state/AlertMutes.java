package dev.skein.manager.alert.state;

import dev.skein.common.time.Times;
import dev.skein.manager.problem.state.Problems;
import dev.skein.proto.v1.AlertMute;
import dev.skein.proto.v1.Problem;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;

/// The mutes of a cluster, and the problems that they match.
public final class AlertMutes {
  private AlertMutes() {}

  /// Returns the mutes that have not expired.
  public static List<AlertMute> active(ClusterState state, Instant now) {
    return state.clusterOrEmpty().getAlertMutesList().stream()
        .filter(mute -> Times.instant(mute.getUntil()).isAfter(now))
        .toList();
  }

  /// A subject is a problem's id, its type, its object or its service.
  public static boolean matches(AlertMute mute, Problem problem) {
    var type = Problems.word(problem.getType());
    return mute.getSubject().isEmpty()
        || Stream.of(problem.getId(), type, problem.getName(), problem.getService())
            .anyMatch(mute.getSubject()::equalsIgnoreCase);
  }
}
