package dev.skein.system.released;

import dev.skein.cli.command.Program;
import dev.skein.cli.framework.Command;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.Flag;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;

/// Lists commands, flags, their defaults and exit codes. The flags of `skein daemon` are also its
/// settings.
final class CommandSurface {
  /// Numbers of arguments above this one are listed only as "any number".
  private static final int ARGUMENTS_MAX = 3;

  private static final Pattern STATED_DEFAULT =
      Pattern.compile("(?:\\(|; )(?:by )?default:? ([^)]+)");

  private final List<String> entries = new ArrayList<>();
  private final List<String> defaults = new ArrayList<>();

  /// Uses reflection, because the tree of commands is not public.
  CommandSurface() throws ReflectiveOperationException {
    var root = Class.forName("dev.skein.cli.command.CommandTree").getDeclaredMethod("root");
    var global = Program.class.getDeclaredField("GLOBAL");
    root.setAccessible(true);
    global.setAccessible(true);
    add("skein", (Command) root.invoke(null));
    ((List<?>) global.get(null)).forEach(flag -> add("skein", (Flag) flag));
    for (var code : ExitCode.class.getFields()) {
      entries.add("exit code %s: %s".formatted(code.get(null), code.getName()));
    }
  }

  List<String> entries() {
    return entries;
  }

  /// The defaults of flags, as the help states them.
  List<String> defaults() {
    return defaults;
  }

  private void add(String name, Command command) {
    switch (command) {
      case Command.Group group -> {
        for (var entry : group.entries()) {
          add(name + " " + entry.name(), entry.command().get());
          entry.aliases().forEach(alias -> entries.add(name + " " + alias + ": " + entry.name()));
        }
      }
      case Command.Leaf leaf -> {
        for (var n = leaf.argumentsMin(); n <= Math.min(leaf.argumentsMax(), ARGUMENTS_MAX); n++) {
          entries.add(name + ", arguments: " + n);
        }
        if (leaf.argumentsMax() == Integer.MAX_VALUE) {
          entries.add(name + ", arguments: any number");
        }
        leaf.words().forEach(word -> entries.add(name + " " + word));
        leaf.flags().forEach(flag -> add(name, flag));
      }
    }
  }

  private void add(String command, Flag flag) {
    var name = command + " --" + flag.name();
    var type = flag.isSwitch() ? "switch" : flag.type();
    entries.add(name + ": " + type + (flag.repeatable() ? ", repeatable" : ""));
    flag.choices().forEach(choice -> entries.add(name + "=" + choice));
    if (flag.shorthand() != 0) {
      entries.add(command + " -" + flag.shorthand() + ": --" + flag.name());
    }
    var stated = STATED_DEFAULT.matcher(flag.description());
    var value = stated.find() ? stated.group(1) : flag.fallback();
    if (!value.isEmpty()) {
      defaults.add(name + ": " + value);
    }
  }
}
