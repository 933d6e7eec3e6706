package dev.skein.cli.framework;

import dev.skein.cli.client.EngineClient;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// A command of the program: a group of commands, or an executable one.
public sealed interface Command {
  /// A named command, created only when needed: each class that isn't loaded speeds up the start.
  ///
  /// @param name as the user types it
  /// @param aliases alternative names
  /// @param summary one line for the group's help
  /// @param command creates the command
  record Entry(String name, List<String> aliases, String summary, Supplier<Command> command) {
    /// An entry without aliases.
    public Entry(String name, String summary, Supplier<Command> command) {
      this(name, List.of(), summary, command);
    }

    /// Returns the entry `ls`, which is also called `list`.
    public static Entry ls(String summary, Supplier<Command> command) {
      return new Entry("ls", List.of("list"), summary, command);
    }

    /// Returns the entry `rm`, which is also called `remove`.
    public static Entry rm(String summary, Supplier<Command> command) {
      return new Entry("rm", List.of("remove"), summary, command);
    }
  }

  /// Commands that a help lists under one heading.
  record Section(String heading, List<Entry> entries) {
    public Section(String heading, Entry... entries) {
      this(heading, List.of(entries));
    }
  }

  /// A group of commands.
  ///
  /// @param description one sentence for the group's help
  /// @param entries its commands, in the order of the help
  record Group(String description, List<Entry> entries) implements Command {
    public Group(String description, Entry... entries) {
      this(description, List.of(entries));
    }
  }

  /// An [Action] with a client of the daemon, which is closed afterwards.
  @FunctionalInterface
  interface ClientAction {
    int run(CommandContext context, Arguments arguments, EngineClient client) throws IOException;
  }

  /// Executes a command.
  @FunctionalInterface
  interface Action {
    /// Runs the command.
    ///
    /// @return the exit code, see [dev.skein.cli.framework.ExitCode]
    /// @throws UsageException if the options and arguments conflict
    int run(CommandContext context, Arguments arguments) throws IOException;
  }

  /// The kind of object that a command's arguments name, for completion.
  ///
  /// @param route lists the objects
  /// @param field the path to an object's name, or to its list of names
  record Naming(String route, String field) {
    /// Without a route, because the client keeps them.
    public static final Naming CONTEXTS = new Naming("", "");

    /// The services of the project in the working directory, or else the stacks.
    public static final Naming PROJECT = new Naming("", "project");

    public static final Naming NODES = new Naming("/nodes", "Description.Hostname");
    public static final Naming NETWORKS = new Naming("/networks", "Name");
    public static final Naming SERVICES = new Naming("/services", "Spec.Name");
    public static final Naming VOLUMES = new Naming("/volumes", "Name");
    public static final Naming IMAGES = new Naming("/images/json", "RepoTags");
    public static final Naming CONFIGS = new Naming("/configs", "Spec.Name");
    public static final Naming SECRETS = new Naming("/secrets", "Spec.Name");
  }

  /// What a command does, which decides whether the resident client may run it.
  enum Kind {
    /// See [Builder#readOnly].
    READ_ONLY,
    /// See [Builder#simpleChange].
    SIMPLE_CHANGE,
    OTHER
  }

  /// An executable command.
  ///
  /// @param usage the help's text after the command's name: `[OPTIONS] NODE [NODE...]`
  /// @param description its purpose, in full sentences
  /// @param flags its options
  /// @param flagGroups the headings of its options in the help; empty for a single list
  /// @param interspersed whether options may follow arguments
  /// @param argumentsMin minimum number of arguments
  /// @param argumentsMax maximum number of arguments
  /// @param examples command lines for the help
  /// @param naming the kind of object that its arguments name, if any
  /// @param words the fixed words that its arguments can be
  record Leaf(
      String usage,
      String description,
      List<Flag> flags,
      List<FlagGroup> flagGroups,
      boolean interspersed,
      int argumentsMin,
      int argumentsMax,
      List<String> examples,
      @Nullable Naming naming,
      List<String> words,
      Kind kind,
      Action action)
      implements Command {
    /// Starts the description of a command. It takes as many arguments as `usage` shows.
    public static Builder of(String usage, String description) {
      return new Builder(usage, description);
    }
  }

  /// Builds a command's description.
  final class Builder {
    private final String usage;
    private final String description;
    private final List<Flag> flags = new ArrayList<>();
    private final List<String> examples = new ArrayList<>();
    private List<FlagGroup> flagGroups = List.of();
    private boolean interspersed = true;
    private Kind kind = Kind.OTHER;
    private int min;
    private int max;
    private @Nullable Naming naming;
    private List<String> words = List.of();

    private Builder(String usage, String description) {
      this.usage = usage;
      this.description = description;
      for (String word : usage.split(" ", -1)) {
        if (!word.isEmpty() && !word.equals("[OPTIONS]") && !word.startsWith("--")) {
          min += min == max && !word.startsWith("[") ? 1 : 0;
          max++;
        }
      }
      max = usage.contains("...") ? Integer.MAX_VALUE : max;
    }

    /// Adds options.
    public Builder flags(Flag... more) {
      flags.addAll(List.of(more));
      return this;
    }

    /// Adds options.
    public Builder flags(List<Flag> more) {
      flags.addAll(more);
      return this;
    }

    /// Lists the options under headings in the help.
    public Builder flagGroups(List<FlagGroup> groups) {
      flagGroups = groups;
      return this;
    }

    /// Sets another number of arguments than the usage shows.
    public Builder arguments(int least, int most) {
      min = least;
      max = most;
      return this;
    }

    /// Takes everything after the first argument as arguments too.
    public Builder optionsFirst() {
      interspersed = false;
      return this;
    }

    /// Sets the kind of object that the arguments name.
    public Builder naming(Naming what) {
      naming = what;
      return this;
    }

    /// Sets the fixed words that the arguments can be.
    public Builder words(String... all) {
      words = List.of(all);
      return this;
    }

    /// Adds command lines to the help.
    public Builder examples(String... lines) {
      examples.addAll(List.of(lines));
      return this;
    }

    /// Lets the resident client run the command. With any options, the command must only read from
    /// the daemon and print text: it changes nothing, waits for nothing, prints no secret, and uses
    /// neither files nor standard input. It may run twice.
    public Builder readOnly() {
      kind = Kind.READ_ONLY;
      return this;
    }

    /// As [#readOnly], for a command that also sends one change for each argument, within the usual
    /// time limit. Before that it may call [Confirmation#warnFirst], and afterwards wait if it has
    /// `--detach` and that is not given: it then gets its own process. All that precedes its first
    /// change may run twice.
    public Builder simpleChange() {
      kind = Kind.SIMPLE_CHANGE;
      return this;
    }

    /// Completes the command with an action that calls the daemon.
    public Leaf calls(ClientAction action) {
      return calls(EngineClient.ANSWER_TIMEOUT_SECONDS, action);
    }

    /// As [#calls(ClientAction)], with another time limit for each answer.
    public Leaf calls(int timeoutSeconds, ClientAction action) {
      return does((context, arguments) -> {
        try (EngineClient client = context.client(timeoutSeconds)) {
          if (flags.contains(Confirmation.ACCEPT_LOSSES)) {
            Confirmation.ofLosses(context, arguments, flags, client);
          }
          return action.run(context, arguments, client);
        }
      });
    }

    /// Sets the action and completes the command.
    public Leaf does(Action action) {
      return new Leaf(
          usage,
          description,
          flags,
          flagGroups,
          interspersed,
          min,
          max,
          examples,
          naming,
          words,
          kind,
          action);
    }
  }
}
