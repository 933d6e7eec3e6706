package dev.skein.chaos.probe;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/// What the visitors of one probe missed within a period. Pure.
///
/// @param probe the probe's label
/// @param gaps the times in which visitors arrived and none got a good answer, in order
/// @param requests number of visits that began in the period
/// @param failed number of those without a good answer
/// @param why what was wrong with the first of them; empty if none failed
/// @param precision the longest time in which no request with a known result was sent
/// @param unobserved the longest time that the results of commands say nothing about; zero if it is
///   about as short as the time between two commands
public record Outage(
    String probe,
    List<Gap> gaps,
    int requests,
    int failed,
    String why,
    Duration precision,
    Duration unobserved) {

  /// A shorter time without an answer is no outage.
  public static final Duration GAP_MIN = Duration.ofSeconds(1);

  /// How much the run times of a command may differ.
  private static final Duration COMMAND_JITTER = Duration.ofSeconds(2);

  /// From the arrival of a visitor until anybody's next good answer, by the monotonic clock.
  public record Gap(long fromNanos, long untilNanos) {

    /// The gap's length.
    public Duration length() {
      return Duration.ofNanos(untilNanos - fromNanos);
    }
  }

  /// Measures a period.
  ///
  /// @param visits in any order; those around the period tell how far a gap reaches into it
  /// @param interval between two arrivals; a gap spans at least two, unless one error counts
  /// @param countsOneError whether one failed request is a gap if the interval is [#GAP_MIN] or
  ///   more
  public static Outage of(
      String probe,
      List<RequestResult> visits,
      Duration interval,
      boolean countsOneError,
      long fromNanos,
      long untilNanos) {
    var arrivals =
        visits.stream().sorted(Comparator.comparingLong(RequestResult::beginNanos)).toList();
    var shortest = Math.max(GAP_MIN.toNanos(), interval.toNanos() * 3 / 2);
    var gaps = new ArrayList<Gap>();
    var isSparse = countsOneError && interval.compareTo(GAP_MIN) >= 0;
    for (var found : gaps(arrivals, untilNanos)) {
      var hasError = isSparse && known(arrivals, found).anyMatch(RequestResult::failed);
      // At an interval of one second, jitter must not decide whether the error is an outage.
      var gap =
          hasError && found.length().compareTo(GAP_MIN) < 0
              ? new Gap(found.untilNanos - GAP_MIN.toNanos(), found.untilNanos)
              : found;
      var within =
          new Gap(Math.max(gap.fromNanos, fromNanos), Math.min(gap.untilNanos, untilNanos));
      if (within.length().isPositive()
          && (hasError || (gap.length().toNanos() >= shortest && hasTwo(arrivals, gap)))) {
        gaps.add(within);
      }
    }
    var begun =
        arrivals.stream()
            .filter(visit -> visit.beginNanos() >= fromNanos && visit.beginNanos() < untilNanos)
            .filter(visit -> visit.kind() != Reply.Kind.UNSEEN)
            .toList();
    var failed = begun.stream().filter(RequestResult::failed).toList();
    var why = failed.isEmpty() ? "" : describe(failed.getFirst());
    var precision = interval.toNanos();
    var previous =
        arrivals.isEmpty() ? untilNanos : Math.max(fromNanos, arrivals.getFirst().beginNanos());
    for (var visit : begun) {
      precision = Math.max(precision, visit.beginNanos() - previous);
      previous = visit.beginNanos();
    }
    precision = Math.max(precision, untilNanos - previous);
    return new Outage(
        probe,
        List.copyOf(gaps),
        begun.size(),
        failed.size(),
        why,
        Duration.ofNanos(precision),
        Duration.ZERO);
  }

  /// Like [#of], for commands. Their time is mostly that of the managers and of starting a process,
  /// so a slow one is no outage. But it may have run only at the end of that time.
  static Outage ofCommands(
      String probe,
      List<RequestResult> visits,
      Duration interval,
      boolean countsOneError,
      long fromNanos,
      long untilNanos) {
    var instant = visits.stream().map(RequestResult::withoutWait).toList();
    var it = of(probe, instant, interval, countsOneError, fromNanos, untilNanos);
    var observed = fromNanos;
    var longest = 0L;
    for (var visit : visits.stream().sorted(Comparator.comparingLong(Outage::knownFrom)).toList()) {
      if (visit.kind() != Reply.Kind.UNSEEN) {
        longest = Math.max(longest, Math.min(knownFrom(visit), untilNanos) - observed);
        observed = Math.max(observed, visit.endNanos());
      }
    }
    var unobserved = Duration.ofNanos(Math.max(longest, untilNanos - observed));
    return new Outage(
        probe,
        it.gaps,
        it.requests,
        it.failed,
        it.why,
        it.precision,
        unobserved.compareTo(interval.plus(COMMAND_JITTER)) > 0 ? unobserved : Duration.ZERO);
  }

  private static long knownFrom(RequestResult command) {
    return command.failed() ? command.beginNanos() : command.endNanos();
  }

  /// One failure, after which nothing could be observed, is no outage.
  private static boolean hasTwo(List<RequestResult> arrivals, Gap gap) {
    return known(arrivals, gap).skip(1).findAny().isPresent();
  }

  /// The visits that began within a gap and have a result.
  private static Stream<RequestResult> known(List<RequestResult> arrivals, Gap gap) {
    return arrivals.stream()
        .filter(visit -> visit.kind() != Reply.Kind.UNSEEN)
        .filter(
            visit -> visit.beginNanos() >= gap.fromNanos && visit.beginNanos() < gap.untilNanos);
  }

  private static String describe(RequestResult visit) {
    return visit.node().isEmpty() ? visit.why() : visit.why() + " through " + visit.node();
  }

  /// All gaps, however short. A visit that could not be observed begins none.
  private static List<Gap> gaps(List<RequestResult> arrivals, long untilNanos) {
    var answers =
        arrivals.stream()
            .filter(visit -> visit.kind() == Reply.Kind.GOOD)
            .mapToLong(RequestResult::endNanos)
            .sorted()
            .toArray();
    var gaps = new ArrayList<Gap>();
    var next = 0;
    for (var visit : arrivals) {
      var begin = visit.beginNanos();
      if (visit.kind() == Reply.Kind.UNSEEN
          || (!gaps.isEmpty() && begin < gaps.getLast().untilNanos)) {
        continue;
      }
      while (next < answers.length && answers[next] < begin) {
        next++;
      }
      gaps.add(new Gap(begin, next < answers.length ? answers[next] : Math.max(begin, untilNanos)));
    }
    return gaps;
  }

  /// The whole time without an answer.
  public Duration total() {
    return gaps.stream().map(Gap::length).reduce(Duration.ZERO, Duration::plus);
  }

  /// The longest time without an answer.
  public Duration longest() {
    return gaps.stream().map(Gap::length).max(Duration::compareTo).orElse(Duration.ZERO);
  }
}
