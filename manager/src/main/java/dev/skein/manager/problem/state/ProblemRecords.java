package dev.skein.manager.problem.state;

import dev.skein.common.time.Times;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemRecord;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Reads and writes the stored list of problems. Pure.
public final class ProblemRecords {
  /// A problem is stored when it has lasted this long.
  static final Duration LASTING = Duration.ofSeconds(5);

  /// The least time between two writes.
  static final Duration PAUSE = Duration.ofSeconds(10);

  /// The list is cut at this size. Causes come first, so they are the last to be left out.
  static final int BYTES_MAX = 128 << 10;

  private static final String ID = "problems";

  private ProblemRecords() {}

  /// Returns the list that a leader has last stored. Its texts are those of that time.
  public static List<Problem> stored(ClusterState state) {
    var record = state.objects(Kinds.PROBLEM_RECORD).get(ID);
    return record == null ? List.of() : record.getProblemsList();
  }

  /// Returns the stored problems that the state alone can neither confirm nor end.
  public static List<Problem> reported(ClusterState state) {
    return stored(state).stream()
        .filter(ProblemRecords::needsReports)
        .filter(
            each -> each.getService().isEmpty() || state.serviceByName(each.getService()) != null)
        .toList();
  }

  private static boolean needsReports(Problem problem) {
    return switch (problem.getType()) {
      case PROBLEM_TYPE_TWO_MANAGERS,
          PROBLEM_TYPE_UPGRADE_STOPPED,
          PROBLEM_TYPE_REBOOT_FAILED,
          PROBLEM_TYPE_TOKENS_UNCONFIRMED,
          PROBLEM_TYPE_TOKEN_EXPIRING,
          PROBLEM_TYPE_EXCEPTIONS_UNCONFIRMED,
          PROBLEM_TYPE_NODE_DOWN,
          PROBLEM_TYPE_LAN_DOWN,
          PROBLEM_TYPE_PORT_RESERVED,
          PROBLEM_TYPE_ENCRYPTION_FAILING,
          PROBLEM_TYPE_ENCRYPTION_UNDECIDED,
          PROBLEM_TYPE_PEERS_UNREACHED,
          PROBLEM_TYPE_NODE_SICK,
          PROBLEM_TYPE_MANAGER_REPLACED,
          PROBLEM_TYPE_SPREAD_LOST,
          PROBLEM_TYPE_REPLICAS_FAILING,
          PROBLEM_TYPE_UPDATE_FAILED,
          PROBLEM_TYPE_DEPLOYMENT_FAILED,
          PROBLEM_TYPE_JOB_FAILED,
          PROBLEM_TYPE_JOB_STUCK,
          PROBLEM_TYPE_BACKUP_FAILED,
          PROBLEM_TYPE_BACKUP_MISSING,
          PROBLEM_TYPE_REPOSITORY_FAILING,
          PROBLEM_TYPE_REPOSITORY_PASSWORD,
          PROBLEM_TYPE_CLUSTER_COPY,
          PROBLEM_TYPE_VOLUME_JOB_STUCK,
          PROBLEM_TYPE_VOLUME_SPLIT,
          PROBLEM_TYPE_FAILED_OVER,
          PROBLEM_TYPE_IMAGE_COPIES,
          PROBLEM_TYPE_CHANNEL_FAILING ->
          false;
      default -> true;
    };
  }

  /// Returns the change that stores the lasting problems, or null if no write is due. A new text or
  /// condition alone causes no write.
  public static @Nullable Change change(ClusterState state, List<Problem> problems, Instant now) {
    var level = FeatureLevels.level(state.cluster());
    var lasting = new ArrayList<Problem>();
    var bytes = 0;
    // A cause may be younger than a problem that follows from it.
    var causes =
        problems.stream()
            .filter(each -> hasLasted(each, now))
            .map(Problem::getCausedBy)
            .collect(Collectors.toSet());
    for (var problem : problems) {
      var isKnown = FeatureLevels.needs(problem.getType().getValueDescriptor()) <= level;
      if (isKnown && (hasLasted(problem, now) || causes.contains(problem.getId()))) {
        bytes += problem.getSerializedSize();
        if (bytes <= BYTES_MAX) {
          lasting.add(problem.toBuilder().clearMutedUntil().build());
        }
      }
    }
    if (outline(lasting).equals(outline(stored(state)))) {
      return null;
    }
    var record = state.objects(Kinds.PROBLEM_RECORD).get(ID);
    if (record == null) {
      var first = ProblemRecord.newBuilder().setId(ID).addAllProblems(lasting);
      return ChangeSets.create(Kinds.PROBLEM_RECORD, first.build());
    }
    return isWithin(PAUSE, Times.instant(record.getUpdatedAt()), now)
        ? null
        : ChangeSets.update(
            Kinds.PROBLEM_RECORD,
            record.toBuilder().clearProblems().addAllProblems(lasting).build());
  }

  private static boolean hasLasted(Problem problem, Instant now) {
    return !isWithin(LASTING, Times.instant(problem.getSince()), now);
  }

  /// A time that is far ahead comes from a wrong clock, and delays nothing.
  private static boolean isWithin(Duration length, Instant then, Instant now) {
    return Duration.between(then, now).abs().compareTo(length) < 0;
  }

  private static Set<List<?>> outline(List<Problem> problems) {
    return problems.stream()
        .map(each -> List.of(each.getId(), each.getCausedBy(), each.getSince()))
        .collect(Collectors.toSet());
  }
}
