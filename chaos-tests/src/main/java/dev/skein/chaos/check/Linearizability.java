package dev.skein.chaos.check;

import dev.skein.chaos.check.LinearizationSearch.Result;
import dev.skein.chaos.history.OperationKind;
import dev.skein.chaos.history.OperationOutcome;
import dev.skein.chaos.history.RecordedOperation;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.IntPredicate;
import java.util.stream.Collectors;

/// Checks that each object's operations could have run one after the other, each at some moment
/// between its call and its return. Objects are independent, so each is searched separately.
///
/// Ignores Raft indexes and everything else that the cluster reports about itself.
///
/// 50,000 operations by 8 clients on 50 objects take 0.1 to 0.6 s with 0 to 10 % of unknown
/// outcome; on one object they take 0.2 s (`LinearizabilityTest`, two EPYC cores).
public final class Linearizability {
  /// This check's name in verdicts.
  public static final String CHECK = "linearizable";

  /// Default step limit per object: some seconds, and at most half a gigabyte of memory.
  public static final long STEPS_MAX = 4_000_000;

  private Linearizability() {}

  /// Checks a history that starts without objects.
  public static Verdict check(List<RecordedOperation> history) {
    return check(history, STEPS_MAX);
  }

  /// Checks a history that starts without objects.
  ///
  /// @param stepsMax step limit per object; the verdict is undecided if it is reached
  public static Verdict check(List<RecordedOperation> history, long stepsMax) {
    Map<String, List<RecordedOperation>> byKey =
        history.stream()
            .collect(
                Collectors.groupingBy(RecordedOperation::key, TreeMap::new, Collectors.toList()));
    var undecided = new ArrayList<String>();
    var violated = new ArrayList<String>();
    for (var object : byKey.entrySet()) {
      switch (new LinearizationSearch(object.getValue(), stepsMax).from(RegisterModel.ABSENT)) {
        case LINEARIZABLE -> {}
        case UNDECIDED -> undecided.add(object.getKey());
        case NOT_LINEARIZABLE -> violated.add(object.getKey());
      }
    }
    if (!violated.isEmpty()) {
      var first = violated.getFirst();
      return violation(first, byKey.getOrDefault(first, List.of()), stepsMax, violated.size());
    }
    if (!undecided.isEmpty()) {
      return new Verdict.Undecided(
          CHECK, "%d steps did not suffice for each of %s".formatted(stepsMax, undecided));
    }
    return new Verdict.Held(
        CHECK,
        Map.of(
            "objects", (long) byKey.size(),
            "operations", history.stream().filter(LinearizationSearch::isKnown).count(),
            "unknown", history.stream().filter(RecordedOperation::isPossibleChange).count()));
  }

  /// Describes one object's violation; `count` is the number of violated objects.
  private static Verdict violation(
      String key, List<RecordedOperation> operations, long stepsMax, long count) {
    var prefix = shortestPrefix(operations, stepsMax);
    var window = shortestWindow(prefix, stepsMax);
    var origin = window.stream().mapToLong(RecordedOperation::invokedNanos).min().orElse(0);
    return new Verdict.Violated(
        CHECK,
        "no order of %s's operations explains these, whatever it held before".formatted(key),
        window.stream()
            .sorted(Comparator.comparingLong(RecordedOperation::returnedNanos))
            .map(operation -> operation.line(origin))
            .toList(),
        count);
  }

  private static List<RecordedOperation> byReturn(List<RecordedOperation> operations) {
    return operations.stream()
        .filter(LinearizationSearch::isKnown)
        .sorted(Comparator.comparingLong(RecordedOperation::returnedNanos))
        .toList();
  }

  /// The shortest prefix that is not linearizable. No continuation of such a prefix is
  /// linearizable, so bisection finds it.
  private static List<RecordedOperation> shortestPrefix(
      List<RecordedOperation> operations, long stepsMax) {
    var ends = byReturn(operations);
    var count =
        smallest(
            ends.size(),
            n ->
                new LinearizationSearch(
                            until(operations, ends.get(n - 1).returnedNanos()), stepsMax)
                        .from(RegisterModel.ABSENT)
                    == Result.NOT_LINEARIZABLE);
    return until(operations, ends.get(count - 1).returnedNanos());
  }

  /// The history as known at a time: changes still under way have an unknown outcome.
  private static List<RecordedOperation> until(List<RecordedOperation> operations, long nanos) {
    var seen = new ArrayList<RecordedOperation>();
    for (var operation : operations) {
      if (operation.invokedNanos() <= nanos) {
        seen.add(operation.returnedNanos() <= nanos ? operation : unreturned(operation));
      }
    }
    return seen;
  }

  private static RecordedOperation unreturned(RecordedOperation operation) {
    var mayHaveChanged = operation.isAcknowledgedChange() || operation.isPossibleChange();
    return new RecordedOperation(
        operation.client(),
        operation.key(),
        operation.kind(),
        operation.content(),
        operation.expected(),
        mayHaveChanged ? OperationOutcome.UNKNOWN : OperationOutcome.NOT_DONE,
        operation.reason(),
        operation.index(),
        operation.invokedNanos(),
        operation.returnedNanos(),
        operation.manager());
  }

  /// The shortest end of a prefix that is a violation whatever the object held before. Earlier
  /// operations are dropped, except changes that may have taken effect later.
  private static List<RecordedOperation> shortestWindow(
      List<RecordedOperation> prefix, long stepsMax) {
    var ends = byReturn(prefix);
    var count = smallest(ends.size(), n -> isViolationAnyway(lastOf(prefix, ends, n), stepsMax));
    var window = lastOf(prefix, ends, count);
    return isViolationAnyway(window, stepsMax) ? withoutIdle(window) : prefix;
  }

  private static List<RecordedOperation> lastOf(
      List<RecordedOperation> prefix, List<RecordedOperation> ends, int count) {
    var kept = ends.subList(ends.size() - count, ends.size());
    Set<RecordedOperation> known = new HashSet<>(kept);
    var begin = kept.stream().mapToLong(RecordedOperation::invokedNanos).min().orElse(0);
    var window = new ArrayList<>(kept);
    for (var operation : prefix) {
      if (operation.isPossibleChange()
          || (!known.contains(operation)
              && operation.isAcknowledgedChange()
              && operation.returnedNanos() >= begin)) {
        window.add(operation.isPossibleChange() ? operation : unreturned(operation));
      }
    }
    return window;
  }

  private static boolean isViolationAnyway(List<RecordedOperation> window, long stepsMax) {
    var states = new HashSet<Long>(Set.of(RegisterModel.ABSENT, RegisterModel.OTHER));
    for (var operation : window) {
      states.add(operation.stamp());
      states.add(operation.expected());
    }
    return states.stream()
        .allMatch(state ->
            new LinearizationSearch(window, stepsMax).from(state) == Result.NOT_LINEARIZABLE);
  }

  /// Drops changes of unknown outcome that no other operation in the window refers to.
  private static List<RecordedOperation> withoutIdle(List<RecordedOperation> window) {
    var meant = new HashSet<Long>();
    for (var operation : window) {
      meant.add(operation.expected());
      if (operation.kind() == OperationKind.READ) {
        meant.add(operation.stamp());
      }
    }
    return window.stream()
        .filter(operation -> !operation.isPossibleChange() || meant.contains(operation.stamp()))
        .toList();
  }

  /// The smallest number from 1 to `most` that holds. Assumes that `most` holds, and every number
  /// above one that does.
  private static int smallest(int most, IntPredicate holds) {
    var low = 1;
    var high = 1;
    while (high < most && !holds.test(high)) {
      low = high + 1;
      high = Math.min(most, high * 2);
    }
    while (low < high) {
      var middle = (low + high) >>> 1;
      if (holds.test(middle)) {
        high = middle;
      } else {
        low = middle + 1;
      }
    }
    return low;
  }
}
