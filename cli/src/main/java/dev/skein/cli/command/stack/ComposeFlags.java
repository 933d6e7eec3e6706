package dev.skein.cli.command.stack;

import dev.skein.cli.compose.model.Diagnostics;
import dev.skein.cli.compose.read.ComposeOptions;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.UsageException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/// The flags of the commands that read a Compose project, and their report of its problems.
final class ComposeFlags {
  static final List<Flag> FLAGS =
      List.of(
          Flag.list("compose-file", 'c', "list", "Compose file, or - for standard input")
              .byDefault("the usual names"),
          Flag.list("file", 'f', "list", "Alias for --compose-file"),
          Flag.list("env-file", "list", "Read environment variables from a file").byDefault(".env"),
          Flag.list("profile", "list", "Enable a Compose profile"),
          Flag.string("project-directory", "path", "Base directory for relative paths and .env")
              .byDefault("that of the first file"));

  /// Maximum number of errors, and of warnings, that are printed.
  private static final int SHOWN_MAX = 100;

  private ComposeFlags() {}

  /// @param name the stack's name; "" if the command line has none
  /// @param services the services on the command line
  static ComposeOptions options(
      CommandContext context, Arguments arguments, String name, List<String> services) {
    if (arguments.has("file") && arguments.has("compose-file")) {
      throw new UsageException("the order of the files counts: give all with -c, or all with -f");
    }
    var files = new ArrayList<>(arguments.texts("file"));
    for (var value : arguments.texts("compose-file")) {
      // As with Docker's client, commas separate files too.
      files.addAll(List.of(value.split(",", -1)));
    }
    return new ComposeOptions(
        Path.of("").toAbsolutePath(),
        files,
        arguments.texts("env-file"),
        arguments.texts("profile"),
        arguments.text("project-directory", ""),
        name,
        context.environment(),
        services,
        arguments.is("skip-interpolation"),
        Map.of());
  }

  /// Prints the warnings, and then the errors.
  ///
  /// @throws FailureException if there are errors
  static void report(CommandContext context, Diagnostics problems) throws FailureException {
    var errors = problems.errors();
    shown(problems.warnings()).forEach(context::warn);
    shown(errors).forEach(context::printError);
    context.err().flush();
    if (!errors.isEmpty()) {
      throw new FailureException(
          "The project has " + HumanUnits.count(errors.size(), "error") + ".");
    }
  }

  static List<String> shown(List<String> all) {
    if (all.size() <= SHOWN_MAX) {
      return all;
    }
    var shown = new ArrayList<>(all.subList(0, SHOWN_MAX));
    shown.add("and " + (all.size() - SHOWN_MAX) + " more");
    return shown;
  }
}
