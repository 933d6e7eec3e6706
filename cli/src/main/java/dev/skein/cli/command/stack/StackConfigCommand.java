package dev.skein.cli.command.stack;

import dev.skein.cli.compose.model.ComposeProject;
import dev.skein.cli.compose.model.ComposeValue;
import dev.skein.cli.compose.model.Diagnostics;
import dev.skein.cli.compose.read.ComposeFiles;
import dev.skein.cli.compose.read.JobSection;
import dev.skein.cli.compose.read.ProjectPrinter;
import dev.skein.cli.compose.read.ServiceSelection;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import java.util.List;
import java.util.Objects;
import java.util.TreeSet;

/// `skein stack config`
final class StackConfigCommand {
  private static final List<String> SECTIONS = List.of("services", "networks", "volumes");

  private StackConfigCommand() {}

  static Leaf leaf() {
    return Leaf.of(
            "[OPTIONS] [SERVICE...]",
            "Print a Compose project after merging its files and interpolating"
                + " variables. With SERVICE, print only those services and their dependencies."
                + " No daemon is needed.")
        .flags(ComposeFlags.FLAGS)
        .flags(
            Flag.string("name", "string", "Stack name").byDefault("the project's name"),
            Flag.choice("format", "Output format", "yaml", "json").byDefault("yaml"),
            Flag.bool("skip-interpolation", "Do not interpolate variables or resolve env_file"),
            Flag.bool("services", "Print only service names"),
            Flag.bool("networks", "Print only network names"),
            Flag.bool("volumes", "Print only volume names"),
            Flag.bool("quiet", 'q', "Only validate the files"))
        .examples(
            "skein stack config",
            "skein stack config -c compose.yaml -c production.yaml --format json")
        .does(StackConfigCommand::run);
  }

  private static int run(CommandContext context, Arguments arguments) throws FailureException {
    var options =
        ComposeFlags.options(
            context, arguments, arguments.text("name", ""), arguments.positional());
    var problems = new Diagnostics();
    var loaded = ComposeFiles.load(options, problems);
    ComposeFlags.report(context, problems);
    if (!arguments.is("quiet")) {
      print(
          context,
          arguments,
          ServiceSelection.of(Objects.requireNonNull(loaded), options.services()));
    }
    return ExitCode.SUCCESS;
  }

  private static void print(CommandContext context, Arguments arguments, ComposeProject project) {
    var sections = SECTIONS.stream().filter(arguments::is).toList();
    for (var section : sections) {
      if (JobSection.separated(project.root()).entries().get(section)
          instanceof ComposeValue.Mapping named) {
        new TreeSet<>(named.entries().keySet()).forEach(context::println);
      }
    }
    if (sections.isEmpty()) {
      var interpolated = !arguments.is("skip-interpolation");
      context
          .out()
          .print(
              arguments.text("format", "").equals("json")
                  ? ProjectPrinter.json(project, interpolated)
                  : ProjectPrinter.yaml(project, interpolated));
    }
  }
}
