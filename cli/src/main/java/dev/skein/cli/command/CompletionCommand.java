package dev.skein.cli.command;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import dev.skein.cli.client.ContextStore;
import dev.skein.cli.client.DaemonAddress;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.command.stack.StackArgument;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.ArgumentParser;
import dev.skein.cli.framework.Command;
import dev.skein.cli.framework.Command.Entry;
import dev.skein.cli.framework.Command.Group;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.Command.Naming;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.UsageException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.OptionSpec;

/// `skein completion SHELL`, and the hidden command that its scripts call for candidates.
final class CompletionCommand {
  /// The hidden command's name. Its arguments are the line's words; the last is being completed.
  static final String CANDIDATES = "__complete";

  private static final int ANSWER_SECONDS = 1;
  private static final int SSH_ANSWER_SECONDS = 3;

  private static final String BASH =
      """
      # Completion for skein in bash. Load it: eval "$(skein completion bash)"
      _skein() {
        # The bash of macOS would join these words if IFS were set first.
        local words=("${COMP_WORDS[@]:1:COMP_CWORD}")
        local IFS=$'\\n'
        COMPREPLY=($(skein __complete "${words[@]}" 2>/dev/null))
      }
      complete -o default -F _skein skein
      """;
  private static final String ZSH =
      """
      #compdef skein
      # Completion for skein in zsh. Load it: source <(skein completion zsh)
      _skein() {
        local -a candidates
        candidates=("${(@f)$(skein __complete "${(@)words[2,$CURRENT]}" 2>/dev/null)}")
        compadd -a candidates
      }
      compdef _skein skein
      """;
  private static final String FISH =
      """
      # Completion for skein in fish. Load it: skein completion fish | source
      function __skein_complete
        set -l words (commandline -opc) (commandline -ct)
        skein __complete $words[2..-1] 2>/dev/null
      end
      complete -c skein -f -a '(__skein_complete)'
      """;

  /// The lists that are a field of an object.
  private static final Map<String, String> WRAPPED_LISTS =
      Map.of(
          "/volumes",
          "Volumes",
          "/skein/v1/stacks",
          "Stacks",
          "/skein/v1/volumes",
          "Volumes",
          "/skein/v1/volume-jobs",
          "Jobs");

  private CompletionCommand() {}

  static Leaf leaf() {
    return Leaf.of("bash|zsh|fish", "Generate a shell completion script.")
        .words("bash", "zsh", "fish")
        .examples(
            "eval \"$(skein completion bash)\"",
            "source <(skein completion zsh)",
            "skein completion fish | source")
        .readOnly()
        .does((context, arguments) -> {
          context.out().print(script(arguments.argument(0)));
          return ExitCode.SUCCESS;
        });
  }

  private static String script(String shell) {
    return switch (shell) {
      case "bash" -> BASH;
      case "zsh" -> ZSH;
      case "fish" -> FISH;
      default -> throw new UsageException("unknown shell \"" + shell + "\": bash, zsh or fish");
    };
  }

  /// Prints the candidates for the last word, one per line.
  static int candidates(CommandContext context, Group root, List<String> words) {
    String last = words.isEmpty() ? "" : words.getLast();
    for (String candidate : all(context, root, words)) {
      if (candidate.startsWith(last)) {
        context.println(candidate);
      }
    }
    return ExitCode.SUCCESS;
  }

  private static Iterable<String> all(CommandContext context, Group root, List<String> words) {
    Command command = root;
    int at = 0;
    int end = words.size() - 1;
    if (end > 0 && words.getFirst().startsWith("-") && !connect(context, words.subList(0, end))) {
      boolean namesContext = List.of("--context", "-c").contains(words.get(end - 1));
      return namesContext ? contexts(context) : List.of();
    }
    while (at < end && command instanceof Group group) {
      String word = words.get(at++);
      if (word.startsWith("-")) {
        at += valueOption(Program.GLOBAL, word) == null ? 0 : 1;
        continue;
      }
      Entry entry = Program.find(group, word);
      if (entry == null) {
        return List.of();
      }
      command = entry.command().get();
    }
    String last = words.isEmpty() ? "" : words.getLast();
    return switch (command) {
      case Group group ->
          last.startsWith("-") && group.equals(root)
              ? names(Program.GLOBAL)
              : group.entries().stream().map(Entry::name).toList();
      case Leaf leaf -> leafCandidates(context, leaf, words.subList(Math.min(at, end), end), last);
    };
  }

  private static Iterable<String> leafCandidates(
      CommandContext context, Leaf leaf, List<String> before, String last) {
    OptionSpec option = before.isEmpty() ? null : valueOption(leaf.flags(), before.getLast());
    if (option != null) {
      return option.completionCandidates();
    }
    if (last.startsWith("-")) {
      return names(leaf.flags());
    }
    Naming naming = leaf.naming();
    if (Naming.PROJECT.equals(naming)) {
      var services = StackArgument.servicesHere(context).keySet();
      return services.isEmpty() ? fromDaemon(context, "/skein/v1/stacks", "Name") : services;
    }
    if (naming != null && naming.route().isEmpty()) {
      return contexts(context);
    }
    return naming == null ? leaf.words() : fromDaemon(context, naming.route(), naming.field());
  }

  /// Follows the line's options before the command; false if they are incomplete or wrong.
  private static boolean connect(CommandContext context, List<String> words) {
    try {
      Program.connect(context, new ArgumentParser(Program.GLOBAL, false).parse(words));
      return true;
    } catch (UsageException e) {
      return false;
    }
  }

  private static List<String> contexts(CommandContext context) {
    List<String> names = new ArrayList<>(context.contexts().names());
    names.add(ContextStore.DEFAULT);
    return names;
  }

  private static EngineClient client(CommandContext context) {
    if (context.endpoint() instanceof DaemonAddress.Ssh ssh) {
      context.requireOwnProcess();
      return new EngineClient(ssh.withoutPrompts(), null, SSH_ANSWER_SECONDS).with(context.login());
    }
    return context.client(ANSWER_SECONDS);
  }

  private static List<String> names(List<Flag> flags) {
    List<String> names = new ArrayList<>();
    flags.forEach(flag -> names.add("--" + flag.name()));
    names.add("--help");
    return names;
  }

  private static Iterable<String> fromDaemon(CommandContext context, String target, String path) {
    TreeSet<String> names = new TreeSet<>();
    try (EngineClient client = client(context)) {
      String wrapper = WRAPPED_LISTS.get(target);
      for (JsonElement object :
          wrapper == null ? client.list(target) : Json.array(client.object(target), wrapper)) {

        if (Json.at(object, path) instanceof JsonArray several) {
          several.forEach(name -> names.add(name.getAsString()));
        } else {
          names.add(Json.text(object, path));
        }
      }
    } catch (IOException noDaemon) {
      // Offer nothing; a message would spoil the line being typed.
      return List.of();
    }
    return names;
  }

  /// The option that a word names, if it takes a value.
  private static @Nullable OptionSpec valueOption(List<Flag> flags, String word) {
    OptionSpec option = new ArgumentParser(flags, true).spec().optionsMap().get(word);
    return option != null && option.arity().min() > 0 ? option : null;
  }
}
