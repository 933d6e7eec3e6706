package dev.skein.chaos.command;

import dev.skein.chaos.experiment.CostTable;
import dev.skein.chaos.experiment.ExperimentRecord;
import dev.skein.chaos.experiment.ExperimentStore;
import dev.skein.chaos.experiment.ReportPage;
import dev.skein.chaos.experiment.RunDisplay;
import dev.skein.chaos.lab.ChaosCluster;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureException;
import dev.skein.common.text.UserText;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// What experiments and drills share around a run: the lock, the record and the report.
final class RunCommands {

  /// Time to undo a fault after ^C, which on another cluster may end only by its node's clock.
  private static final Duration UNDO_WITHIN = Duration.ofMinutes(3);

  private RunCommands() {}

  /// An experiment or a drill.
  @FunctionalInterface
  interface Run {
    ExperimentRecord execute(String id, Path directory, RunDisplay screen)
        throws IOException, InterruptedException;
  }

  /// Checks where to write a report, before the work starts.
  static @Nullable Path reportFile(@Nullable String given) throws FailureException {
    if (given == null) {
      return null;
    }
    var file = Path.of(given).toAbsolutePath();
    var parent = file.getParent();
    if (parent == null || !Files.isDirectory(parent) || Files.isDirectory(file)) {
      throw new FailureException(
          "a report can't be written to %s: give a file in a directory that exists"
              .formatted(given));
    }
    return file;
  }

  /// Fails if a named cluster has services of another run, which this run must not remove.
  static void requireAlone(CommandContext context, ChaosCluster cluster) throws IOException {
    if (ClusterSelector.isNamed(context) && !cluster.experimentServices("").isEmpty()) {
      throw new FailureException(
          "another experiment runs in this cluster, or was cut off; see: skein chaos status, and"
              + " skein chaos stop --all, with the same --host");
    }
  }

  /// Runs alone, and stores the record.
  static ExperimentRecord record(CommandContext context, String title, Run run) throws IOException {
    context.interrupts().arm(UNDO_WITHIN.toNanos());
    var store = new ExperimentStore(ClusterSelector.directory(context));
    try (var _ = ExperimentLock.take(ClusterSelector.directory(context))) {
      var id = store.create(title, context.now().atZone(context.zone()));
      var screen = new RunDisplay(context.out(), context.terminal(), context.columns());
      var record = run.execute(id, store.directory(id), screen);
      store.write(record);
      return record;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new FailureException("interrupted");
    }
  }

  /// Prints a run's result, writes its report, and returns the exit code.
  static int finish(CommandContext context, ExperimentRecord run, @Nullable Path report)
      throws IOException {
    conclude(context, run);
    if (report != null) {
      Files.writeString(report, ReportPage.of(run));
      context.println("The report: " + report);
    }
    return run.outcome() == ExperimentRecord.Outcome.PASSED ? ExitCode.SUCCESS : ExitCode.FAILURE;
  }

  static void conclude(CommandContext context, ExperimentRecord run) {
    var out = context.out();
    out.println();
    if (run.costs().stream().anyMatch(row -> !row.node().isEmpty())) {
      out.println(CostTable.of(run.costs()));
    }
    out.println("%s: %s".formatted(run.outcome(), UserText.lines(run.why())));
    if (!run.isDrill()) {
      out.println(
          "%d operations acknowledged, longest write gap %d ms, %s"
              .formatted(
                  run.acknowledged(),
                  run.writeGapMillis(),
                  run.recoveredMillis() < 0
                      ? "not seen well again"
                      : "well again after %d ms".formatted(run.recoveredMillis())));
    }
    out.println("To see it again: skein chaos report " + run.id());
  }
}
