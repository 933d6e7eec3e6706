package dev.skein.system.sim;

import dev.skein.chaos.month.Budgets;
import dev.skein.chaos.month.EventKind;
import dev.skein.chaos.month.Finding;
import dev.skein.chaos.month.KnownFailures;
import dev.skein.chaos.month.MonthPlan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.loop.Planners;
import dev.skein.state.IdSource;
import dev.skein.system.docs.Checkout;
import java.io.IOException;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.LongStream;

/// Runs simulated months on all processors, and counts how often each check fails. A month fails if
/// it breaks an invariant, or misses a check that is not a known failure.
record SimulateMonths(
    Budgets budgets, KnownFailures known, Function<IdSource, List<Planner>> planners) {
  private static final int MONTHS_PER_BATCH = 100;
  private static final int PRINTED_MAX = 20;

  /// @param findings the failed checks, known or not
  /// @param failures what makes the month fail
  record Result(MonthPlan plan, List<Finding> findings, List<String> failures) {
    /// The failures, and the command that replays them.
    String text() {
      return "month %d: %s%n  replay: ./system-tests/simulate --trace-month %d"
          .formatted(plan.seed(), String.join("\n  ", failures), plan.seed());
    }
  }

  /// With the real planners, and this checkout's budgets and known failures.
  static SimulateMonths ofCheckout() {
    try {
      var top = Checkout.root();
      return new SimulateMonths(Budgets.read(top), KnownFailures.read(top), Planners::create);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  Result live(MonthPlan plan, Consumer<SimulatedMonth> prepare) {
    try {
      var month = new SimulatedMonth(plan, budgets, known, planners);
      prepare.accept(month);
      var findings = month.run();
      var unknown = findings.stream().filter(finding -> !known.has(finding));
      return new Result(plan, findings, unknown.map(Finding::toString).toList());
    } catch (Violation broken) {
      return new Result(plan, List.of(), List.of(String.valueOf(broken.getMessage())));
    } catch (RuntimeException bug) {
      return new Result(plan, List.of(), List.of(bug + Simulate.at(bug)));
    }
  }

  /// Returns the exit code.
  int trace(long seed, PrintStream out) {
    var result = live(MonthPlan.of(seed), month -> month.trace(out::println));
    result.findings().stream().filter(known::has).forEach(it -> out.println("known: " + it));
    result.failures().forEach(out::println);
    return result.failures().isEmpty() ? 0 : 1;
  }

  /// Returns the exit code.
  int run(long from, long count, PrintStream out) {
    var results = new ArrayList<Result>();
    var failed = 0;
    while (results.size() < count) {
      var first = from + results.size();
      var batch =
          LongStream.range(first, first + Math.min(MONTHS_PER_BATCH, count - results.size()))
              .parallel()
              .mapToObj(seed -> live(MonthPlan.of(seed), _ -> {}));
      for (var result : batch.toList()) {
        results.add(result);
        if (!result.failures().isEmpty() && ++failed <= PRINTED_MAX) {
          out.println(result.text());
        }
      }
      var used = ProcessHandle.current().info().totalCpuDuration().orElse(Duration.ZERO);
      out.printf(
          "%d of %d months in %d processor seconds%n", results.size(), count, used.toSeconds());
    }
    table(results).forEach(out::println);
    out.println(
        failed == 0
            ? "%d months from %d: only known failures occurred".formatted(count, from)
            : "%d of %d months from %d failed".formatted(failed, count, from));
    return failed == 0 ? 0 : 1;
  }

  /// One row for each kind of event and each check that it has failed. A check of the whole month
  /// counts months instead of days.
  List<String> table(List<Result> results) {
    var days = new TreeMap<String, Integer>(Map.of("month", results.size()));
    var rows = new TreeMap<String, List<Finding>>();
    for (var result : results) {
      result.plan().days().forEach(day -> days.merge(day.first().kind().label(), 1, Integer::sum));
      for (var finding : result.findings()) {
        var row = "%-16s %-9s".formatted(event(finding), finding.check().label());
        rows.computeIfAbsent(row, _ -> new ArrayList<>()).add(finding);
      }
    }
    var lines = new ArrayList<>(List.of("EVENT            CHECK      FAILED  OF DAYS  KNOWN"));
    rows.forEach((row, findings) -> {
      var first = findings.getFirst();
      var isKnown = known.has(first) ? "yes" : "no";
      lines.add("%s %7d %8d  %s".formatted(row, findings.size(), days.get(event(first)), isKnown));
    });
    return lines;
  }

  private static String event(Finding finding) {
    return finding.kind().map(EventKind::label).orElse("month");
  }
}
