package dev.skein.chaos.gate;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;

/// Judges what the databases hold by what they have acknowledged. Pure.
///
/// @param all in the order of the answers
record Receipts(List<Receipt> all) {

  Receipts {
    all = all.stream().sorted(Comparator.comparingLong(Receipt::answeredNanos)).toList();
  }

  Receipts from(String node) {
    return new Receipts(all.stream().filter(row -> row.node().equals(node)).toList());
  }

  List<Receipt> missing(Set<String> stored) {
    return all.stream().filter(row -> !stored.contains(row.id())).toList();
  }

  /// A sentence if a task has acknowledged a row after its successor had begun to.
  Optional<String> overlap() {
    var seen = new HashSet<String>();
    var current = "";
    for (var row : all) {
      if (!row.task().equals(current) && !seen.add(row.task())) {
        return Optional.of(
            "two copies have served at once: %s came after a row of task %s"
                .formatted(row, current));
      }
      current = row.task();
    }
    return Optional.empty();
  }

  /// Sentences about the rows that must be stored but are not.
  ///
  /// @param instantNanos empty if no row may be missing; otherwise the instant that a failover has
  ///   shown for the rows of the lost node, which these must all be
  List<String> losses(Set<String> stored, OptionalLong instantNanos) {
    var missing = missing(stored);
    var found = new ArrayList<String>();
    if (missing.isEmpty()) {
      return found;
    }
    var first = missing.getFirst();
    var count = "%d of %d rows are missing".formatted(missing.size(), all.size());
    if (instantNanos.isEmpty()) {
      found.add("%s, first %s".formatted(count, first));
      return found;
    }
    var early = instantNanos.getAsLong() - first.answeredNanos();
    if (early > 0) {
      found.add(
          "%s, and %s is %d ms older than the instant".formatted(count, first, early / 1_000_000));
    }
    all.stream()
        .filter(row -> stored.contains(row.id()) && row.sentNanos() > first.answeredNanos())
        .findFirst()
        .map(later -> "the copy is not one instant: it lacks %s but has %s".formatted(first, later))
        .ifPresent(found::add);
    return found;
  }
}
