package dev.skein.chaos.command;

import com.google.gson.JsonElement;
import dev.skein.chaos.fault.ActiveFault;
import dev.skein.chaos.fault.FaultCatalogue;
import dev.skein.chaos.fault.FaultJob;
import dev.skein.chaos.lab.ChaosCluster;
import dev.skein.cli.format.Json;
import dev.skein.cli.format.Table;
import dev.skein.cli.framework.Command;
import dev.skein.cli.framework.Command.Entry;
import dev.skein.cli.framework.Command.Group;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.CommandProvider;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.UsageException;
import dev.skein.common.text.UserText;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/// `skein chaos …`
public final class ChaosCommands implements CommandProvider {

  private static final Duration UNDO_WITHIN = Duration.ofSeconds(60);

  @Override
  public String name() {
    return "chaos";
  }

  @Override
  public Command command() {
    return new Group(
        "Inject faults into a cluster and check its guarantees.",
        List.of(
            new Entry(
                "doctor",
                "Check which fault-injection features are available",
                DoctorCommand::leaf),
            new Entry("list", "List faults", FaultListing::leaf),
            new Entry("explain", "Explain a fault", ChaosCommands::explain),
            new Entry("drill", "Test which failures a stack survives", DrillCommand::leaf),
            new Entry("lint", "Validate experiment files", ExperimentCommands::lint),
            new Entry("run", "Run an experiment", ExperimentCommands::run),
            new Entry("status", "Show the active faults", ChaosCommands::status),
            new Entry("stop", "Stop the active faults", ChaosCommands::stop),
            new Entry("report", "List runs, or show one", ExperimentCommands::report),
            new Entry("inject", "Inject a fault on this node (internal)", InjectCommand::leaf),
            new Entry("exercise", "Practice repairing a cluster", ExerciseCommands::group)));
  }

  private static Leaf explain() {
    return Leaf.of("FAULT", "Describe a fault, its options and how the cluster should react.")
        .words(FaultListing.names())
        .examples("skein chaos explain partition.in")
        .does((context, arguments) -> {
          var name = arguments.argument(0);
          var fault =
              FaultCatalogue.find(name)
                  .orElseThrow(() ->
                      new UsageException(
                          "unknown fault \"%s\"; possible are %s"
                              .formatted(name, String.join(", ", FaultListing.names()))));
          var out = context.out();
          out.println(fault.name() + ": " + fault.summary());
          out.println();
          out.println(fault.explanation());
          if (!fault.options().isEmpty()) {
            out.println();
            out.println("Options:");
            var lines = new ArrayList<String>();
            for (var option : fault.options()) {
              lines.add(
                  "  %s\t%s%s"
                      .formatted(
                          option.name(),
                          option.says(),
                          option.byDefault().isEmpty()
                              ? ""
                              : " (default %s)".formatted(option.byDefault())));
            }
            out.print(Table.align(lines));
          }
          out.println();
          out.println("In an experiment:");
          out.println(FaultListing.example(fault));
          ClusterSelector.present(context)
              .flatMap(fault::unsupported)
              .ifPresent(why -> out.println("\nNot possible here: " + why));
          return ExitCode.SUCCESS;
        });
  }

  private static Leaf status() {
    return Leaf.of(
            "", "Show the active faults in the local cluster, or in the cluster given by --host.")
        .examples("skein chaos status", "skein --host tcp://10.0.0.1:2376 chaos status")
        .does((context, arguments) -> {
          var lines = new ArrayList<>(List.of("FAULT\tNODE\tOPTIONS\tFOR\tUNDONE AT"));
          var cluster = ClusterSelector.cluster(context);
          ExperimentLock.holder(cluster.directory())
              .ifPresent(pid -> context.println("An experiment runs: process " + pid));
          for (var found : ActiveFault.all(cluster)) {
            var what = found.what();
            lines.add(
                "%s\t%s\t%s\t%ds\t%s"
                    .formatted(
                        what.fault(),
                        what.node(),
                        what.options(),
                        (context.now().toEpochMilli() - what.sinceMillis()) / 1_000,
                        Instant.ofEpochMilli(what.untilMillis())
                            .atZone(context.zone())
                            .toLocalTime()
                            .withNano(0)));
          }
          carried(context, cluster).forEach(lines::add);
          context.out().print(lines.size() == 1 ? "Nothing is in force.\n" : Table.align(lines));
          return ExitCode.SUCCESS;
        });
  }

  /// Services that experiments created in a named cluster, from any machine.
  private static List<JsonElement> made(CommandContext context, ChaosCluster cluster)
      throws IOException {
    return ClusterSelector.isNamed(context) ? cluster.experimentServices("") : List.of();
  }

  /// Describes the faults that jobs inject, and prints the number of other services.
  private static List<String> carried(CommandContext context, ChaosCluster cluster)
      throws IOException {
    var lines = new ArrayList<String>();
    var others = 0;
    for (var service : made(context, cluster)) {
      var labels = Json.object(service, "Spec.Labels");
      if (labels.has(FaultJob.FAULT)) {
        var since = Instant.parse(Json.text(service, "CreatedAt"));
        lines.add(
            "%s\t%s\t%s\t%ds\tby itself"
                .formatted(
                    labels.get(FaultJob.FAULT).getAsString(),
                    labels.get(FaultJob.NODE).getAsString(),
                    labels.get(FaultJob.OPTIONS).getAsString(),
                    Math.max(0, context.now().getEpochSecond() - since.getEpochSecond())));
      } else {
        others++;
      }
    }
    if (others > 0) {
      context.println(
          "An experiment has made %s for its load.".formatted(UserText.count(others, "service")));
    }
    return lines;
  }

  private static Leaf stop() {
    return Leaf.of(
            "--all",
            "Stop all active faults in the local cluster, or in the cluster given by"
                + " --host. Also stop the run that injected them, even from another terminal,"
                + " and remove the objects it created.")
        .flags(Flag.bool("all", "Stop all faults (required)"))
        .examples("skein chaos stop --all", "skein --host tcp://10.0.0.1:2376 chaos stop --all")
        .does((context, arguments) -> {
          if (!arguments.is("all")) {
            throw new UsageException("say --all: everything in force is ended");
          }
          var cluster = ClusterSelector.cluster(context);
          if (ExperimentLock.interrupt(cluster.directory(), UNDO_WITHIN)) {
            context.println("The experiment that ran has been ended.");
          }
          var code = ExitCode.SUCCESS;
          var ended = 0;
          for (var found : ActiveFault.all(cluster)) {
            var label = found.what().fault() + " at " + found.what().node();
            if (found.end(UNDO_WITHIN)) {
              ended++;
              context.println("ended " + label);
            } else {
              context.err().println("%s does not end; see its log".formatted(label));
              code = ExitCode.FAILURE;
            }
          }
          var made = made(context, cluster);
          for (var service : made) {
            cluster.remove(Json.text(service, "ID"));
          }
          if (!made.isEmpty()) {
            context.println(
                "removed %s of experiments".formatted(UserText.count(made.size(), "service")));
          }
          if (ended == 0 && made.isEmpty() && code == ExitCode.SUCCESS) {
            context.println("Nothing is in force.");
          }
          return code;
        });
  }
}
