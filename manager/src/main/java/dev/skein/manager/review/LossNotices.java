package dev.skein.manager.review;

import dev.skein.common.time.Times;
import dev.skein.manager.alert.state.AlertMutes;
import dev.skein.manager.problem.state.Problems;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/// Keeps the lost guards, standbys and backups in the cluster's object until the channels have
/// heard of them. They are no entries of the list of problems, because somebody has asked for them.
/// Pure.
public final class LossNotices {
  /// A new leader has this long to tell the channels.
  static final Duration KEPT = Duration.ofHours(1);

  private static final int KEPT_MAX = 30;
  private static final Set<LossType> OF_ROUTES =
      EnumSet.range(LossType.LOSS_TYPE_PASSWORD, LossType.LOSS_TYPE_TLS);

  private LossNotices() {}

  /// Returns the change that records the notices for a change's losses, if any are due.
  public static List<Change> recording(
      ClusterState state, List<Loss> losses, String user, Instant now) {
    var cluster = state.cluster();
    var bySubject =
        losses.stream()
            .filter(LossNotices::isTold)
            .collect(Collectors.groupingBy(Loss::getSubject));
    if (bySubject.isEmpty() || cluster == null || state.objects(Kinds.ALERT_CHANNEL).size() == 0) {
      return List.of();
    }
    var notices = new ArrayList<>(recent(state, now));
    for (var each : new TreeMap<>(bySubject).values()) {
      // A later notice of the same subject must not take the place of one that has yet to be sent.
      var notice = notice(each, user, now);
      notices.add(notice.setId(notice.getId() + "/" + state.index()).build());
    }
    var kept = notices.subList(Math.max(0, notices.size() - KEPT_MAX), notices.size());
    var recorded = cluster.toBuilder().clearLossNotices().addAllLossNotices(kept);
    return List.of(ChangeSets.update(Kinds.CLUSTER, recorded.build()));
  }

  private static boolean isTold(Loss loss) {
    return OF_ROUTES.contains(loss.getType())
        || loss.getType() == LossType.LOSS_TYPE_STANDBY
        || loss.getType() == LossType.LOSS_TYPE_BACKUP;
  }

  private static Problem.Builder notice(List<Loss> losses, String user, Instant now) {
    var first = losses.getFirst();
    return Problems.degraded(
            ProblemType.PROBLEM_TYPE_PROTECTION_REMOVED,
            OF_ROUTES.contains(first.getType()) ? "route" : "service",
            first.getSubject(),
            "Changed by %s at %s: %s."
                .formatted(
                    user,
                    Instant.ofEpochSecond(now.getEpochSecond()),
                    String.join(", and ", Losses.texts(losses))),
            "If that was not meant, see \"skein audit\", and undo the change.")
        .setSince(Times.timestamp(now));
  }

  /// Returns the notices that the channels are to know.
  public static List<Problem> due(ClusterState state, Instant now) {
    var mutes = AlertMutes.active(state, now);
    return recent(state, now).stream()
        .filter(notice -> mutes.stream().noneMatch(mute -> AlertMutes.matches(mute, notice)))
        .toList();
  }

  private static List<Problem> recent(ClusterState state, Instant now) {
    return state.clusterOrEmpty().getLossNoticesList().stream()
        .filter(notice -> Times.instant(notice.getSince()).plus(KEPT).isAfter(now))
        .toList();
  }
}
