package dev.skein.manager.plan.schedule;

import java.util.Comparator;
import java.util.EnumMap;
import java.util.Map;
import java.util.stream.Collectors;

/// Counts the nodes that each filter refused.
final class FilterCounts {
  static final String NO_NODE = "no suitable node";

  private final String runtime;
  private final Map<NodeFilter, Integer> counts = new EnumMap<>(NodeFilter.class);

  /// @param runtime the runtime that the tasks ask for
  FilterCounts(String runtime) {
    this.runtime = runtime;
  }

  boolean has(NodeFilter filter) {
    return counts.containsKey(filter);
  }

  void add(NodeFilter refusal) {
    counts.merge(refusal, 1, Integer::sum);
  }

  /// Explains the refusals to users, the most frequent first: `no suitable node (insufficient
  /// resources on 2 nodes; 1 node not ready)`.
  ///
  /// @param outcome the beginning: the result of the refusals
  String text(String outcome) {
    if (counts.isEmpty()) {
      return outcome;
    }
    return counts.entrySet().stream()
        .sorted(
            Map.Entry.<NodeFilter, Integer>comparingByValue(Comparator.reverseOrder())
                .thenComparing(Map.Entry.comparingByKey()))
        .map(entry -> entry.getKey().explain(entry.getValue(), runtime))
        .collect(Collectors.joining("; ", outcome + " (", ")"));
  }
}
