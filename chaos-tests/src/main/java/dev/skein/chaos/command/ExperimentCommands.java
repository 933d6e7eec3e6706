package dev.skein.chaos.command;

import dev.skein.chaos.experiment.Experiment;
import dev.skein.chaos.experiment.ExperimentPlan;
import dev.skein.chaos.experiment.ExperimentReader;
import dev.skein.chaos.experiment.ExperimentReader.Bad;
import dev.skein.chaos.experiment.ExperimentReader.Good;
import dev.skein.chaos.experiment.ExperimentRecord;
import dev.skein.chaos.experiment.ExperimentRun;
import dev.skein.chaos.experiment.ExperimentStore;
import dev.skein.chaos.experiment.ReportPage;
import dev.skein.chaos.experiment.TimeFormat;
import dev.skein.cli.format.Listing;
import dev.skein.cli.format.Table;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ListingFlags;
import dev.skein.cli.framework.UsageException;
import dev.skein.common.file.TextFile;
import dev.skein.common.text.UserText;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Commands that check, run and show experiments.
final class ExperimentCommands {

  private ExperimentCommands() {}

  static Leaf lint() {
    return Leaf.of("FILE [FILE...]", "Validate experiment files. No cluster is needed.")
        .arguments(1, 100)
        .examples("skein chaos lint leader-dies.yaml")
        .does((context, arguments) -> {
          var code = ExitCode.SUCCESS;
          for (var file : arguments.positional()) {
            var experiment = read(context, file);
            if (experiment == null) {
              code = ExitCode.FAILURE;
            } else {
              context.println(
                  "%s: good: \"%s\", %s in %s"
                      .formatted(
                          file,
                          experiment.title(),
                          UserText.count(experiment.method().size(), "step"),
                          TimeFormat.of(experiment.length())));
            }
          }
          return code;
        });
  }

  /// Reads an experiment. Returns null after printing the file's problems.
  private static @Nullable Experiment read(CommandContext context, String file) throws IOException {
    return switch (ExperimentReader.read(text(file))) {
      case Good good -> good.experiment();
      case Bad bad -> {
        bad.problems().forEach(problem -> context.err().println(problem.in(file)));
        yield null;
      }
    };
  }

  static String text(String file) throws IOException {
    var path = Path.of(file);
    if (Files.isDirectory(path)) {
      throw new FailureException(file + " is a directory; give the file of an experiment");
    }
    return TextFile.read(path);
  }

  static Leaf run() {
    return Leaf.of(
            "[OPTIONS] FILE",
            "Run an experiment against the local cluster, or the cluster given by"
                + " --host. With --host, faults are injected only on nodes labeled"
                + " chaos.allowed. The exit code is 0 only if all checks pass. Ctrl-C stops"
                + " all faults.")
        .flags(
            Flag.bool("dry-run", "Show the plan without running it"),
            Flag.uint("seed", "Override the random seed in the file"),
            Flag.list("via", "host", "Additional manager to contact besides --host"),
            Flag.string("report", "file", "Write an HTML report to this file"))
        .examples(
            "skein chaos run leader-dies.yaml",
            "skein chaos run --dry-run leader-dies.yaml",
            "skein chaos run --seed 7 --report report.html leader-dies.yaml",
            "skein --host tcp://10.0.0.1:2376 chaos run --via tcp://10.0.0.2:2376 worker-dies.yaml")
        .does(ExperimentCommands::run);
  }

  private static int run(CommandContext context, Arguments arguments) throws IOException {
    var report = RunCommands.reportFile(arguments.text("report"));
    var read = read(context, arguments.argument(0));
    if (read == null) {
      return ExitCode.FAILURE;
    }
    var experiment = read.withSeed(arguments.number("seed", read.seed()));
    var cluster =
        ClusterSelector.cluster(context, experiment.guard().requireLabel(), arguments.texts("via"));
    var members = ExperimentPlan.members(cluster, context::nanoTime);
    var plan =
        ExperimentPlan.of(experiment, members, fault -> fault.unsupported(cluster))
            .checkingNames(experiment, cluster);
    if (arguments.is("dry-run")) {
      show(context, experiment, plan);
      return plan.refusals().isEmpty() ? ExitCode.SUCCESS : ExitCode.FAILURE;
    }
    // Check this first: another run's faults may be the reason for the refusals.
    RunCommands.requireAlone(context, cluster);
    if (!plan.refusals().isEmpty()) {
      throw new FailureException(String.join("\n", plan.refusals()));
    }
    var run =
        RunCommands.record(
            context,
            experiment.title(),
            (id, directory, screen) ->
                new ExperimentRun(
                        cluster,
                        experiment,
                        plan,
                        directory,
                        screen,
                        context.interrupts(),
                        context::nanoTime)
                    .execute(id, context.now().toEpochMilli()));
    return RunCommands.finish(context, run, report);
  }

  private static void show(CommandContext context, Experiment experiment, ExperimentPlan plan) {
    context.println("%s (seed %d)".formatted(experiment.title(), experiment.seed()));
    var lines = new ArrayList<>(List.of("AT\tSTEP\tWHAT\tFAULT\tTARGET\tOPTIONS"));
    for (var event : plan.events()) {
      var step = event.entry().step();
      lines.add(
          "%s\t%d\t%s\t%s\t%s\t%s"
              .formatted(
                  TimeFormat.of(event.at()),
                  event.entry().number(),
                  event.begins() ? "begin" : "end",
                  step.fault().name(),
                  step.target(),
                  step.options().isEmpty() ? "" : step.options()));
    }
    context.out().print(Table.align(lines));
    for (var entry : plan.entries()) {
      if (entry.skipped().isPresent()) {
        context.println(
            "step %d (%s) would be skipped: %s"
                .formatted(entry.number(), entry.step().fault().name(), entry.skipped().get()));
      }
    }
    plan.refusals().forEach(context.err()::println);
  }

  static Leaf report() {
    return Leaf.of(
            "[OPTIONS] [RUN]",
            "List the experiment runs on the local cluster, oldest first. With --host,"
                + " list the runs on all other clusters. With RUN, show one run in the"
                + " terminal or as a self-contained HTML file.")
        .flags(
            Flag.string("html", "file", "Write an HTML report to this file"),
            Flag.string("format", "string", "Output format: table, json, raw or a template"),
            Flag.bool("quiet", 'q', "Print only IDs"))
        .examples(
            "skein chaos report",
            "skein chaos report 20260102-150405-leader-dies",
            "skein chaos report --html report.html 20260102-150405-leader-dies")
        .does((context, arguments) -> {
          var store = new ExperimentStore(ClusterSelector.directory(context));
          var file = RunCommands.reportFile(arguments.text("html"));
          if (arguments.positional().isEmpty()) {
            if (file != null) {
              throw new UsageException("--html shows one run: name it");
            }
            return list(context, arguments, store);
          }
          var run = store.read(arguments.argument(0));
          if (file != null) {
            Files.writeString(file, ReportPage.of(run));
            context.println("The report: " + file);
            return ExitCode.SUCCESS;
          }
          context.println("%s (seed %d)".formatted(run.title(), run.seed()));
          for (var line : run.lines()) {
            context.println("%8s  %s".formatted(TimeFormat.since(line.atMillis()), line.text()));
          }
          RunCommands.conclude(context, run);
          return ExitCode.SUCCESS;
        });
  }

  private static int list(CommandContext context, Arguments arguments, ExperimentStore store)
      throws IOException {
    var listing =
        new Listing<ExperimentRecord>(
                "{{.ID}}\t{{.Outcome}}\t{{.WriteGap}}\t{{.Recovered}}\t{{.Title}}", "ID")
            .field("ID", "RUN", ExperimentRecord::id)
            .field("Outcome", run -> run.outcome().name())
            .field(
                "WriteGap", "WRITE GAP", run -> run.isDrill() ? "-" : run.writeGapMillis() + "ms")
            .field(
                "Recovered",
                "WELL AGAIN",
                run ->
                    run.isDrill()
                        ? "-"
                        : run.recoveredMillis() < 0 ? "never" : run.recoveredMillis() + "ms")
            .field("Seed", ExperimentRecord::seed)
            .field("Title", ExperimentRecord::title);
    for (var id : store.ids()) {
      listing.addRow(listing.row(store.read(id)));
    }
    return ListingFlags.print(context, arguments, listing);
  }
}
