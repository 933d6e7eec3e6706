package dev.skein.chaos.gate;

import dev.skein.chaos.check.Verdict;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/// The gate's findings so far. Used by one thread.
final class Matrix {
  private static final int NAME_WIDTH_MIN = 32;

  /// The totals and worst values of one kind of fault.
  private static final class Line {
    private int count;
    private Duration gap = Duration.ZERO;
    private Duration convergence = Duration.ZERO;
    private long calls;
    private long lost;
    private int broken;
    private String told = "";
  }

  private final Map<String, Line> lines = new LinkedHashMap<>();
  private final Map<String, String> skipped = new LinkedHashMap<>();
  private final List<String> problems = new ArrayList<>();
  private final List<String> overBudget = new ArrayList<>();
  private long calls;
  private long lost;
  private int faults;
  private Duration worstGap = Duration.ZERO;

  /// Records a fault that has ended, once the cluster has recovered.
  ///
  /// @param gap longest time without an acknowledged change since the fault began
  /// @param convergence time from the fault's end until all nodes were ready and all tasks ran
  /// @param requests calls made from the fault's beginning until then
  void add(Row row, Duration gap, Duration convergence, Requests requests) {
    add(row, row.holdMax(), gap, convergence, requests);
  }

  /// Records a fault that may have been held for longer than its row says.
  void add(Row row, Duration held, Duration gap, Duration convergence, Requests requests) {
    var kept = requests.lostKept();
    var newMax = row.lostMax() * row.budgets(held);
    var keptMax = row.lostKeptMax() * row.budgets(held);
    if (requests.lost().size() - kept > newMax || kept > keptMax) {
      var what =
          "%d of %d calls were lost, %d of them over kept connections; it may"
              .concat(" be %d over new and %d over kept ones")
              .formatted(requests.lost().size(), requests.calls(), kept, newMax, keptMax);
      problem(row, what);
      overBudget.add(row.name() + ": " + what);
    }
    var line = lines.computeIfAbsent(row.name(), name -> new Line());
    line.calls += requests.calls();
    line.lost += requests.lost().size();
    calls += requests.calls();
    lost += requests.lost().size();
    line.count++;
    faults++;
    line.gap = max(line.gap, gap);
    line.convergence = max(line.convergence, convergence);
    worstGap = max(worstGap, gap);
  }

  private static Duration max(Duration one, Duration other) {
    return one.compareTo(other) >= 0 ? one : other;
  }

  /// Records a fault that can't be injected here. It is reported but does not count.
  void skip(Row row, String why) {
    skipped.put(row.name(), why);
  }

  /// Records something wrong that was seen during or after a fault.
  void problem(Row row, String what) {
    lines.computeIfAbsent(row.name(), name -> new Line()).broken++;
    problems.add(row.name() + ": " + what);
  }

  /// Records what a channel was told of a fault.
  void told(Row row, String what) {
    lines.computeIfAbsent(row.name(), name -> new Line()).told = what;
  }

  /// The number of injected faults.
  int faults() {
    return faults;
  }

  /// The longest time without an acknowledged change.
  Duration worstGap() {
    return worstGap;
  }

  /// The problems so far, the oldest first. Each begins with its row's name.
  List<String> problems() {
    return List.copyOf(problems);
  }

  /// Whether there were no problems so far.
  boolean isClean() {
    return problems.isEmpty();
  }

  /// Checks that no fault cost more calls than its row allows.
  Verdict requests() {
    if (!overBudget.isEmpty()) {
      return new Verdict.Violated(
          Requests.CHECK, "faults cost more calls than they may", overBudget, overBudget.size());
    }
    return calls == 0
        ? new Verdict.Undecided(Requests.CHECK, "no call was made")
        : new Verdict.Held(Requests.CHECK, Map.of("calls", calls, "lost", lost));
  }

  /// The skipped rows without any injected fault.
  List<String> skipped() {
    return skipped.keySet().stream().filter(name -> !wasInjected(name)).toList();
  }

  private boolean wasInjected(String name) {
    var line = lines.get(name);
    return line != null && line.count > 0;
  }

  /// The matrix, with the verdicts on the whole run. These can't be traced to a single fault, so no
  /// row counts as held unless all of them held.
  String text(List<Verdict> verdicts) {
    var unclear =
        verdicts.stream()
            .filter(verdict -> !verdict.check().equals(Requests.CHECK))
            .filter(verdict -> !(verdict instanceof Verdict.Held))
            .map(Verdict::check)
            .toList();
    var names = Stream.concat(lines.keySet().stream(), skipped.keySet().stream());
    var column = "%-" + names.map(String::length).reduce(NAME_WIDTH_MIN, Math::max) + "s";
    var text = new StringBuilder();
    text.append(
        "%s %5s  %-10s %14s %18s %14s  %s%n"
            .formatted(
                column.formatted("FAULT"),
                "COUNT",
                "INVARIANTS",
                "WORST GAP ms",
                "CONVERGED IN ms",
                "LOST CALLS",
                "PROBLEM"));
    lines.forEach((name, line) ->
        text.append(
            "%s %5d  %-10s %14d %18d %14s  %s%n"
                .formatted(
                    column.formatted(name),
                    line.count,
                    line.broken > 0 ? line.broken + " BROKEN" : unclear.isEmpty() ? "held" : "?",
                    line.gap.toMillis(),
                    line.convergence.toMillis(),
                    line.lost + "/" + line.calls,
                    line.told)));
    skipped.forEach(
        (name, why) -> text.append("%s skipped: %s%n".formatted(column.formatted(name), why)));
    if (!unclear.isEmpty()) {
      text.append(
          "?: not known to have held, as something of the whole run did not: %s%n"
              .formatted(String.join(", ", unclear)));
    }
    text.append(System.lineSeparator());
    verdicts.forEach(verdict -> text.append(verdict).append(System.lineSeparator()));
    problems.forEach(problem -> text.append("BROKEN ").append(problem).append("\n"));
    return text.toString();
  }
}
