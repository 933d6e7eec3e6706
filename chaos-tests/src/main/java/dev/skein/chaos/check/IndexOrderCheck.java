package dev.skein.chaos.check;

import dev.skein.chaos.check.Verdict.Violated;
import dev.skein.chaos.history.OperationOutcome;
import dev.skein.chaos.history.RecordedOperation;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Checks that Raft indexes agree with real time and with the values read. Takes O(n log n), so it
/// also covers histories that are too large for [Linearizability].
///
/// - An operation called after another returned never has a lower index; a change has a higher one.
/// - Two changes of one object never share an index.
/// - A read at an index sees the object's latest acknowledged change up to that index, or a change
///   of unknown outcome. So does a comparing change that took effect.
public final class IndexOrderCheck {
  /// This check's name in verdicts.
  public static final String CHECK = "index-order";

  private IndexOrderCheck() {}

  /// Checks a history that starts without objects.
  public static Verdict check(List<RecordedOperation> history) {
    var indexed =
        history.stream()
            .filter(
                operation -> operation.outcome() == OperationOutcome.DONE && operation.index() > 0)
            .toList();
    var missing =
        history.stream()
            .filter(RecordedOperation::isAcknowledgedChange)
            .filter(operation -> operation.index() == 0)
            .findFirst();
    if (missing.isPresent()) {
      return new Verdict.Undecided(
          CHECK,
          "an acknowledged change has no index: "
              + missing.get().line(missing.get().invokedNanos()));
    }
    var violated = new ArrayList<Violated>();
    realTime(indexed).ifPresent(violated::add);
    for (var operations :
        history.stream().collect(Collectors.groupingBy(RecordedOperation::key)).values()) {
      object(operations).ifPresent(violated::add);
    }
    if (!violated.isEmpty()) {
      var first = violated.getFirst();
      return new Violated(CHECK, first.what(), first.witness(), violated.size());
    }
    return new Verdict.Held(CHECK, Map.of("operations", (long) indexed.size()));
  }

  private static Optional<Violated> realTime(List<RecordedOperation> indexed) {
    var calls =
        indexed.stream().sorted(Comparator.comparingLong(RecordedOperation::invokedNanos)).toList();
    var returns =
        indexed.stream()
            .sorted(Comparator.comparingLong(RecordedOperation::returnedNanos))
            .toList();
    @Nullable RecordedOperation latest = null;
    var returned = 0;
    for (var call : calls) {
      while (returns.get(returned).returnedNanos() < call.invokedNanos()) {
        var candidate = returns.get(returned++);
        if (latest == null || candidate.index() > latest.index()) {
          latest = candidate;
        }
      }
      if (latest != null
          && (call.index() < latest.index()
              || (call.kind().mutates() && call.index() == latest.index()))) {
        return violated("the second was called after the first had returned", latest, call);
      }
    }
    return Optional.empty();
  }

  /// Checks one object's operations in index order, each change before the reads at its index.
  private static Optional<Violated> object(List<RecordedOperation> operations) {
    Map<Long, RecordedOperation> unknown = new HashMap<>();
    var ordered = new ArrayList<RecordedOperation>();
    for (var operation : operations) {
      if (operation.isPossibleChange()) {
        // Removals share a stamp. Keep the first called: it may have taken effect earliest.
        unknown.merge(
            operation.stamp(),
            operation,
            (one, other) -> one.invokedNanos() <= other.invokedNanos() ? one : other);
      } else if (operation.outcome() == OperationOutcome.DONE && operation.index() > 0) {
        ordered.add(operation);
      }
    }
    ordered.sort(
        Comparator.comparingLong(RecordedOperation::index)
            .thenComparingInt(operation -> operation.kind().mutates() ? 0 : 1));
    @Nullable RecordedOperation last = null;
    for (var operation : ordered) {
      var needed = operation.kind().mutates() ? operation.expected() : operation.stamp();
      var depends = operation.kind().compares() || !operation.kind().mutates();
      if (depends && needed != stamp(last) && !mayBe(unknown.get(needed), operation)) {
        var seen = written(operations, needed);
        return violated(
            "the last is true at index %d, where the object held %d, not %d"
                .formatted(operation.index(), stamp(last), needed),
            seen,
            last,
            operation);
      }
      if (operation.kind().mutates()) {
        if (last != null && last.index() == operation.index()) {
          return violated("two changes of one object have one index", last, operation);
        }
        last = operation;
      }
    }
    return Optional.empty();
  }

  private static boolean mayBe(@Nullable RecordedOperation unknown, RecordedOperation seenBy) {
    return unknown != null && unknown.invokedNanos() <= seenBy.returnedNanos();
  }

  private static long stamp(@Nullable RecordedOperation change) {
    return change == null ? RegisterModel.ABSENT : change.stamp();
  }

  private static @Nullable RecordedOperation written(
      List<RecordedOperation> operations, long stamp) {
    return operations.stream()
        .filter(operation -> operation.kind().mutates() && operation.stamp() == stamp)
        .findFirst()
        .orElse(null);
  }

  private static Optional<Violated> violated(
      String what, @Nullable RecordedOperation... operations) {
    var present = Stream.of(operations).filter(Objects::nonNull).toList();
    var origin = present.stream().mapToLong(RecordedOperation::invokedNanos).min().orElse(0);
    var witness = present.stream().map(operation -> operation.line(origin)).toList();
    return Optional.of(new Violated(CHECK, what, witness));
  }
}
