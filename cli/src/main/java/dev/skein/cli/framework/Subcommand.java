package dev.skein.cli.framework;

import java.io.IOException;
import java.util.List;

/// Runs a command as a step of another.
public final class Subcommand {
  private Subcommand() {}

  /// Runs the command at `path` below a group, and returns its exit code.
  public static int run(CommandContext context, Command group, String path, List<String> words)
      throws IOException {
    var command = group;
    for (var name : path.split(" ", -1)) {
      var entries = ((Command.Group) command).entries().stream();
      command =
          entries.filter(it -> it.name().equals(name)).findAny().orElseThrow().command().get();
    }
    var leaf = (Command.Leaf) command;
    var arguments = new ArgumentParser(leaf.flags(), true).parse(words, leaf.argumentsMin());
    var code = leaf.action().run(context, arguments);
    arguments.printWarnings(context);
    context.out().flush();
    context.err().flush();
    return code;
  }
}
