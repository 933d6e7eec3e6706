package dev.skein.manager.alert.notify;

import dev.skein.common.time.Times;
import dev.skein.manager.volume.query.StandbyProblems;
import dev.skein.proto.v1.AlertChannelStatus;
import dev.skein.proto.v1.AlertMessage;
import dev.skein.proto.v1.Condition;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import dev.skein.proto.v1.ToldProblem;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// Decides what one channel is told, and when. It has no effects. Owned by one thread.
final class AlertPolicy {
  /// The most problems, and the most recoveries, that a message lists. It counts the others.
  static final int LISTED_MAX = 30;

  /// Each return of a problem multiplies the time for which it must be gone to count as ended.
  private static final int RETURN_FACTOR = 4;

  private static final Duration GONE_MAX = Duration.ofHours(1);

  /// A problem that comes back later than this is a new one.
  private static final Duration REMEMBERED = Duration.ofHours(6);

  /// A problem that lasts is told again after this time.
  static final Duration REMINDER = Duration.ofDays(1);

  /// Only this many entries keep their causes, which a recovery repeats.
  private static final int CAUSES_MAX = 50;

  /// Keeps the channel within an object's size. It has room for more than 1,000 problems.
  private static final int TOLD_BYTES_MAX = 160 << 10;

  private final Duration after;
  private final ProblemSightings sightings;

  /// @param after how long a problem must last
  AlertPolicy(Duration after) {
    this.after = after;
    this.sightings = new ProblemSightings(after);
  }

  /// Looks at the list, and returns the status with all that is due added to its pending message.
  /// The status is unchanged if nothing is due, and the caller may discard the result.
  ///
  /// @param problems with their causes first; a cause follows from no other problem
  /// @param blank makes an empty message with a new id
  AlertChannelStatus next(
      AlertChannelStatus status,
      List<Problem> problems,
      Instant steady,
      Instant wall,
      Supplier<AlertMessage.Builder> blank) {
    var told = new LinkedHashMap<String, ToldProblem>();
    var present = ids(problems);
    status.getToldList().stream()
        .filter(it -> !it.hasEndedAt() || !isForgotten(it, wall))
        .filter(it -> !isPastEvent(it.getProblem(), present, wall))
        .forEach(it -> told.put(it.getProblem().getId(), it));
    var causes = problems.stream().filter(it -> !present.contains(it.getCausedBy())).toList();
    var missed = new HashSet<>(told.keySet());
    missed.removeAll(present);
    sightings.see(causes, missed, steady, wall);

    var unmuted =
        problems.stream().filter(it -> !Times.instant(it.getMutedUntil()).isAfter(wall)).toList();
    // A degraded service fails once its route gives no answer.
    var failing =
        unmuted.stream()
            .filter(it -> it.getCondition() == Condition.CONDITION_FAILING)
            .map(it -> present.contains(it.getCausedBy()) ? it.getCausedBy() : it.getId())
            .collect(Collectors.toSet());
    var unknown =
        unmuted.stream()
            .filter(it -> !present.contains(it.getCausedBy()) && isNews(it, told, failing, wall))
            .toList();
    var ended = findEnded(told);
    if (ended.isEmpty() && unknown.stream().noneMatch(it -> hasLasted(it, after))) {
      return status;
    }
    var recovered = ended.stream().map(it -> end(it, told, wall)).toList();
    // Problems that have begun at about the same time share a message.
    var begun =
        remember(
            unknown.stream().filter(it -> hasLasted(it, after.dividedBy(2))).toList(),
            told,
            failing,
            wall);
    if (begun.isEmpty() && recovered.isEmpty()) {
      return status;
    }
    var begunIds = ids(begun);
    var followers = unmuted.stream().filter(it -> begunIds.contains(it.getCausedBy()));
    var listed = Stream.concat(begun.stream(), followers).toList();
    rememberDependents(listed.stream().limit(LISTED_MAX).skip(begun.size()).toList(), told);
    var message = merged(blank.get(), status.getPending(), listed, recovered);
    return status.toBuilder().clearTold().addAllTold(told.values()).setPending(message).build();
  }

  /// A failover and a removed protection are told at once, and have no end that could be told.
  private static boolean isEvent(Problem problem) {
    return problem.getType() == ProblemType.PROBLEM_TYPE_FAILED_OVER
        || problem.getType() == ProblemType.PROBLEM_TYPE_PROTECTION_REMOVED;
  }

  /// A recent failover can return to the list, for example with a new volume of the same name.
  private static boolean isPastEvent(Problem problem, Set<String> present, Instant wall) {
    var mayReturn =
        problem.getType() == ProblemType.PROBLEM_TYPE_FAILED_OVER
            && wall.isBefore(
                Times.instant(problem.getSince()).plus(StandbyProblems.FAILOVER_SHOWN));
    return isEvent(problem) && !present.contains(problem.getId()) && !mayReturn;
  }

  private boolean hasLasted(Problem problem, Duration length) {
    return isEvent(problem) || sightings.hasLasted(problem.getId(), length);
  }

  private static boolean isForgotten(ToldProblem entry, Instant wall) {
    return Times.instant(entry.getEndedAt()).plus(REMEMBERED).isBefore(wall);
  }

  /// A problem that the channel knows is news again only if it has become a failure, if it is
  /// another event, if it has outlasted its cause, or if a reminder is due.
  private static boolean isNews(
      Problem problem, Map<String, ToldProblem> told, Set<String> failing, Instant wall) {
    var entry = told.get(problem.getId());
    return entry == null
        || entry.hasEndedAt()
        || isDependent(entry)
        || (!isEvent(problem) && isReminderDue(entry.getProblem(), wall))
        || (isEvent(problem) && !problem.getCause().equals(entry.getProblem().getCause()))
        || (failing.contains(problem.getId())
            && entry.getProblem().getCondition() != Condition.CONDITION_FAILING);
  }

  /// An entry's `muted_until` is the time of its next reminder. An earlier release has left it
  /// unset.
  private static boolean isReminderDue(Problem told, Instant wall) {
    return told.hasMutedUntil()
        ? !wall.isBefore(Times.instant(told.getMutedUntil()))
        : told.hasSince() && !wall.isBefore(Times.instant(told.getSince()).plus(REMINDER));
  }

  /// Whether the channel knows the problem only as the effect of another.
  private static boolean isDependent(ToldProblem entry) {
    return !entry.getProblem().getCausedBy().isEmpty();
  }

  /// Returns the entries whose recovery is due, with the causes first. A dependent problem doesn't
  /// recover before its cause, because no message would report its return.
  private List<ToldProblem> findEnded(Map<String, ToldProblem> told) {
    var causes = told.values().stream().filter(it -> !isDependent(it) && hasEnded(it));
    var dependents =
        told.values().stream()
            .filter(it -> isDependent(it) && sightings.goneFor(it.getProblem().getId()) != null)
            .filter(it -> {
              var cause = told.get(it.getProblem().getCausedBy());
              if (cause == null || cause.hasEndedAt() || isEvent(cause.getProblem())) {
                return hasEnded(it);
              }
              return hasEnded(cause);
            });
    return Stream.concat(causes, dependents).toList();
  }

  private boolean hasEnded(ToldProblem entry) {
    var gone = sightings.goneFor(entry.getProblem().getId());
    var needed = after;
    for (var i = 0; i < entry.getReturns() && needed.compareTo(GONE_MAX) < 0; i++) {
      needed = needed.plusSeconds(1).multipliedBy(RETURN_FACTOR);
    }
    return !entry.hasEndedAt()
        && !isEvent(entry.getProblem())
        && gone != null
        && (gone.compareTo(needed) >= 0 || gone.compareTo(GONE_MAX) >= 0);
  }

  /// Records the end of a problem, and returns the problem as a recovery shows it.
  private Problem end(ToldProblem entry, Map<String, ToldProblem> told, Instant wall) {
    var id = entry.getProblem().getId();
    if (isDependent(entry)) {
      // Only a problem that was reported on its own counts as flapping when it returns.
      told.remove(id);
    } else {
      told.put(
          id,
          entry.toBuilder()
              .setProblem(Problem.newBuilder().setId(id))
              .setEndedAt(Times.timestamp(wall))
              .build());
    }
    var gone = sightings.goneFor(id);
    var until = gone == null ? wall : wall.minus(gone);
    return entry.getProblem().toBuilder()
        .clearMutedUntil()
        .setUntil(Times.timestamp(until))
        .build();
  }

  /// Records the problems as told, and returns those that had room. The others wait for room.
  private static List<Problem> remember(
      List<Problem> problems, Map<String, ToldProblem> told, Set<String> failing, Instant wall) {
    var bytes = told.values().stream().mapToInt(ToldProblem::getSerializedSize).sum();
    var remembered = new ArrayList<Problem>();
    for (var problem : problems) {
      var brief = problem.toBuilder().clearText().clearRepair().clearCausedBy();
      brief.setMutedUntil(Times.timestamp(wall.plus(REMINDER)));
      if (told.size() >= CAUSES_MAX && !isEvent(problem)) {
        brief.clearCause();
      }
      if (failing.contains(problem.getId())) {
        brief.setCondition(Condition.CONDITION_FAILING);
      }
      var entry = ToldProblem.newBuilder().setProblem(brief);
      var earlier = told.get(problem.getId());
      if (earlier != null) {
        entry.setReturns(earlier.getReturns() + (earlier.hasEndedAt() ? 1 : 0));
      }
      bytes += entry.build().getSerializedSize();
      if (bytes <= TOLD_BYTES_MAX) {
        told.put(problem.getId(), entry.build());
        remembered.add(problem);
      }
    }
    return remembered;
  }

  /// Records the dependent problems that a message lists, so that a later one lists their recovery.
  private static void rememberDependents(List<Problem> problems, Map<String, ToldProblem> told) {
    var bytes = told.values().stream().mapToInt(ToldProblem::getSerializedSize).sum();
    for (var problem : problems) {
      var earlier = told.get(problem.getId());
      if (isEvent(problem) || (earlier != null && !earlier.hasEndedAt() && !isDependent(earlier))) {
        continue;
      }
      var brief = problem.toBuilder().clearText().clearRepair();
      if (told.size() >= CAUSES_MAX) {
        brief.clearCause();
      }
      var entry = ToldProblem.newBuilder().setProblem(brief).build();
      bytes += entry.getSerializedSize();
      if (bytes <= TOLD_BYTES_MAX) {
        told.put(problem.getId(), entry);
      }
    }
  }

  /// A message that could not be sent takes up the news, so an outage of a receiver loses nothing.
  private static AlertMessage.Builder merged(
      AlertMessage.Builder message,
      AlertMessage unsent,
      List<Problem> begun,
      List<Problem> recovered) {
    var problems = joined(begun, unsent.getProblemsList(), ids(begun));
    var superseded = ids(Stream.concat(begun.stream(), recovered.stream()).toList());
    var recoveries = joined(recovered, unsent.getRecoveredList(), superseded);
    message.addAllProblems(problems.stream().limit(LISTED_MAX).toList());
    message.addAllRecovered(recoveries.stream().limit(LISTED_MAX).toList());
    message.addAllDeployments(unsent.getDeploymentsList());
    if (unsent.hasOutdatedImages()) {
      message.setOutdatedImages(unsent.getOutdatedImages());
    }
    var listed = message.getProblemsCount() + message.getRecoveredCount();
    return message.setOmitted(unsent.getOmitted() + problems.size() + recoveries.size() - listed);
  }

  private static List<Problem> joined(List<Problem> news, List<Problem> older, Set<String> left) {
    var kept = older.stream().filter(it -> !left.contains(it.getId()));
    return Stream.concat(news.stream(), kept).toList();
  }

  private static Set<String> ids(List<Problem> problems) {
    return problems.stream().map(Problem::getId).collect(Collectors.toSet());
  }
}
