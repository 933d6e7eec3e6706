package dev.skein.manager.alert.state;

import dev.skein.manager.problem.state.Problems;
import dev.skein.model.Times;
import dev.skein.proto.v1.AlertMute;
import dev.skein.proto.v1.Problem;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.List;

/// The mutes of a cluster, and the problems that they match.
public final class AlertMutes {
  private AlertMutes() {}

  /// Returns the mutes that have not expired.
  public static List<AlertMute> active(ClusterState state, Instant now) {
    var cluster = state.cluster();
    return cluster == null
        ? List.of()
        : cluster.getAlertMutesList().stream()
            .filter(mute -> Times.instant(mute.getUntil()).isAfter(now))
            .toList();
  }

  public static boolean matches(AlertMute mute, Problem problem) {
    return mute.getSubject().isEmpty()
        || subjects(problem).stream().anyMatch(mute.getSubject()::equalsIgnoreCase);
  }

  /// Returns the subjects that match a problem: its id, its type, its object and its service.
  public static List<String> subjects(Problem problem) {
    return List.of(
        problem.getId(), Problems.word(problem.getType()), problem.getName(), problem.getService());
  }
}
