package dev.skein.cli.command.stack;

import dev.skein.cli.compose.convert.ConvertedStack;
import dev.skein.cli.compose.model.ComposeProject;
import dev.skein.cli.compose.model.ComposeValue;
import dev.skein.cli.compose.model.Diagnostics;
import dev.skein.cli.compose.read.ComposeFiles;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ForEachArgument;
import dev.skein.cli.framework.UsageException;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// The stack that a command means, and the words that follow its name. The first word is a service
/// if the project in the working directory has one of that name, and otherwise a stack.
///
/// @param project the name of the project in the working directory; "" if there is none
public record StackArgument(String stack, List<String> words, String project) {
  static final Flag FLAG = Flag.string("stack", "name", "Stack name").byDefault("the project's");

  static StackArgument of(CommandContext context, Arguments arguments) throws IOException {
    var words = arguments.positional();
    var problems = new Diagnostics();
    var project = load(context, arguments, problems);
    var name = project == null ? "" : project.name();
    if (arguments.has("stack")) {
      return new StackArgument(
          ForEachArgument.requireName(arguments.text("stack", "")), words, name);
    }
    if (!name.isEmpty() && (words.isEmpty() || services(project).contains(words.getFirst()))) {
      return new StackArgument(name, words, name);
    }
    if (words.isEmpty()) {
      throw new UsageException(
          "name a stack, or go to its project's folder: " + problems.errors().getFirst());
    }
    return new StackArgument(
        ForEachArgument.requireName(words.getFirst()), words.subList(1, words.size()), name);
  }

  /// The first word after the stack.
  String service() {
    if (words.isEmpty()) {
      throw new UsageException(
          "%s is no service of a project here: name a stack and its service".formatted(stack));
    }
    return words.getFirst();
  }

  /// The words after the [#service].
  List<String> command() {
    return words.subList(words.size() > 1 && words.get(1).equals("--") ? 2 : 1, words.size());
  }

  /// The cluster's names of the services of the project in the working directory, by the file's
  /// names. Empty if there is no project.
  public static Map<String, String> servicesHere(CommandContext context) {
    var project = load(context, new Arguments(), new Diagnostics());
    var names = new TreeMap<String, String>();
    if (project != null && !project.name().isEmpty()) {
      services(project)
          .forEach(each -> names.put(each, ConvertedStack.serviceName(project.name(), each)));
    }
    return names;
  }

  /// The cluster's name for `SERVICE` or `SERVICE.SLOT` if the project in the working directory has
  /// that service, and otherwise the text as it is.
  public static String resolve(CommandContext context, String given) {
    var names = servicesHere(context);
    var service = names.containsKey(given) ? given : given.split("\\.", 2)[0];
    return names.getOrDefault(service, service) + given.substring(service.length());
  }

  /// Reads the services of all profiles. Errors matter only if they hide the project's name.
  private static @Nullable ComposeProject load(
      CommandContext context, Arguments arguments, Diagnostics problems) {
    context.requireOwnProcess();
    return ComposeFiles.load(
        ComposeFlags.options(context, arguments, "", List.of()).withAllProfiles(), problems);
  }

  private static Set<String> services(@Nullable ComposeProject project) {
    return project != null
            && project.root().entries().get("services") instanceof ComposeValue.Mapping all
        ? all.entries().keySet()
        : Set.of();
  }
}
