package dev.skein.cli.command;

import dev.skein.cli.framework.Command;
import dev.skein.cli.framework.Command.Group;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.Help;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/// Turns each command's help into a manual page, for the packages.
final class ManPages {
  private ManPages() {}

  /// Writes the pages into the directory that the argument names.
  static void main(String[] arguments) throws IOException {
    write(Path.of(arguments[0]), "skein", "A cluster manager", CommandTree.root());
  }

  private static void write(Path directory, String name, String summary, Command command)
      throws IOException {
    var path = List.of(name.split(" "));
    var help =
        switch (command) {
          case Leaf leaf -> Help.leaf(path, leaf);
          case Group group -> Program.help(path, group);
        };
    var page = String.join("-", path);
    Files.writeString(
        directory.resolve(page + ".1"),
        ".TH %s 1\n.SH NAME\n%s \\- %s\n%s".formatted(page, page, summary, roff(help)));
    if (command instanceof Group group) {
      for (var entry : group.entries()) {
        write(directory, name + " " + entry.name(), entry.summary(), entry.command().get());
      }
    }
  }

  /// Escapes the text, and makes sections of its headings.
  private static String roff(String help) {
    return help.replace("\\", "\\e")
        .replace("-", "\\-")
        .replace("'", "\\(aq")
        .replaceAll("(?m)^\\.", "\\\\&.")
        .replaceFirst("Usage: +(.*)\n\n", ".SH Synopsis\n$1\n.SH Description\n")
        .replaceAll("\n\n([A-Z][a-z ]+):\n", "\n.SH $1\n.nf\n");
  }
}
