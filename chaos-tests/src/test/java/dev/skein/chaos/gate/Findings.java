package dev.skein.chaos.gate;

import dev.skein.chaos.check.Verdict;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;

/// Runs the stages of a gate, and keeps their verdicts. An exception fails its stage, and leaves
/// the verdicts of the other stages as they are. Used by one thread.
final class Findings {

  /// A stage of the run.
  interface Stage {
    void run() throws IOException, InterruptedException;
  }

  private final Matrix matrix = new Matrix();
  private final List<Verdict> verdicts = new ArrayList<>();
  private final Consumer<String> says;

  Findings(Consumer<String> says) {
    this.says = says;
  }

  Matrix matrix() {
    return matrix;
  }

  /// Runs one injection, and writes its verdict at once.
  ///
  /// @return false after an exception: the fault may still be in force, so no row should follow
  boolean runRow(Row row, Stage injection) throws InterruptedException {
    var known = matrix.problems().size();
    var injected = matrix.faults();
    var failure = attempt(injection);
    failure.ifPresent(why -> matrix.problem(row, "no further row ran after " + why));
    var problems = matrix.problems().stream().skip(known).toList();
    problems.forEach(problem -> says.accept("verdict: BROKEN " + problem));
    if (problems.isEmpty()) {
      says.accept("verdict: " + (matrix.faults() > injected ? "held " : "skipped ") + row.name());
    }
    return failure.isEmpty();
  }

  /// Runs a stage that is no row. An exception becomes an undecided verdict with the stage's name.
  void run(String name, Stage stage) throws InterruptedException {
    attempt(stage).ifPresent(why -> add(new Verdict.Undecided(name, why)));
  }

  void add(Verdict verdict) {
    verdicts.add(verdict);
  }

  /// All findings so far.
  Gate.Result result(long acknowledged) {
    var all = new ArrayList<>(verdicts);
    all.add(matrix.requests());
    return new Gate.Result(matrix, all, acknowledged);
  }

  private Optional<String> attempt(Stage stage) throws InterruptedException {
    try {
      stage.run();
      return Optional.empty();
    } catch (IOException | RuntimeException | Error e) {
      var trace = new StringWriter();
      e.printStackTrace(new PrintWriter(trace));
      says.accept(trace.toString().stripTrailing());
      return Optional.of(e.toString());
    }
  }
}
